package inboxtest_test

import (
	"context"
	"testing"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox/inboxtest"
	"github.com/semel-go/semel/internal/testkit/services"
)

type order struct {
	ID int64 `json:"id"`
}

func ship(ctx context.Context, tx pgx.Tx, o order, _ *handler.Message) error {
	_, err := tx.Exec(ctx, `INSERT INTO shipments VALUES ($1)`, o.ID)
	return err
}

// The documentation quotes this test. An Example function has no testing.T.
func TestShip(t *testing.T) {
	t.Parallel()
	services.Postgres(t)

	db := inboxtest.Database(t, `CREATE TABLE shipments (order_id bigint)`)
	inboxtest.Check(t, db, handler.JSON(ship),
		inboxtest.Messages(order{ID: 1}, order{ID: 2}),
		inboxtest.Effect(`SELECT * FROM shipments`))
}
