package dedup_test

import (
	"context"
	"fmt"
	"log"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/internal/testkit/exampledb"
)

// The claim and the effect share the caller's transaction. A copy of the
// message arrives after the order was shipped, and changes nothing.
func ExampleClaim() {
	ctx, id, order := context.Background(), "evt_1", 42
	pool, done := exampledb.Open()
	defer done()

	for range 2 {
		err := pgx.BeginFunc(ctx, pool, func(tx pgx.Tx) error {
			claimed, err := dedup.Claim(ctx, tx, "shipping", id)
			if err != nil || !claimed {
				return err // nil: a duplicate, its effect is committed
			}
			tag, err := tx.Exec(ctx, `UPDATE orders SET status = 'PAID' WHERE id = $1`, order)
			if err == nil && tag.RowsAffected() == 0 {
				return fmt.Errorf("there is no order %d", order)
			}
			return err
		})
		if err != nil {
			log.Fatal(err) // in an outage, a consumer holds the message, waits and repeats it
		}
		fmt.Println("order 42 is", exampledb.Status(pool, 42))
		if _, err := pool.Exec(ctx, `UPDATE orders SET status = 'SHIPPED' WHERE id = $1`, order); err != nil {
			log.Fatal(err)
		}
	}
	// Output:
	// order 42 is PAID
	// order 42 is SHIPPED
}
