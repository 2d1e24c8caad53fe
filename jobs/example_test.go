package jobs_test

import (
	"context"
	"database/sql"
	"fmt"
	"log"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/jackc/pgx/v5/stdlib"

	"github.com/semel-go/semel"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/handler/sqltx"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit/exampledb"
	"github.com/semel-go/semel/jobs"
)

// Order is the payload of the examples' jobs.
type Order struct {
	ID int64 `json:"id"`
}

func (o Order) JobID() string { return fmt.Sprint(o.ID) }

var (
	orders = jobs.NewQueue("orders", inbox.Config{})
	expire = jobs.Define(orders, "expire", jobs.Spec[Order]{ID: Order.JobID})
)

// expireOrder checks the status, because the customer may have paid since the job was added.
func expireOrder(ctx context.Context, tx pgx.Tx, o Order, _ *handler.Message) error {
	_, err := tx.Exec(ctx, `UPDATE orders SET status = 'EXPIRED' WHERE id = $1 AND status = 'NEW'`, o.ID)
	return err
}

// An order expires unless it is paid in time.
func Example() {
	pool, done := exampledb.Open()
	defer done()
	ctx := context.Background()

	// Add the job in the transaction that creates the order.
	err := pgx.BeginFunc(ctx, pool, func(tx pgx.Tx) error {
		_, err := expire.After(100*time.Millisecond).Add(ctx, tx, Order{ID: 42})
		return err
	})
	if err != nil {
		log.Fatal(err)
	}

	runUntilExpired(pool, orders.Consumer(expire.Handle(expireOrder)))
	fmt.Println(exampledb.Status(pool, 42))
	// Output: EXPIRED
}

// Add never replaces a job. To give the customer more time, cancel the job and add it again.
func ExampleKind_Cancel() {
	pool, done := exampledb.Open()
	defer done()
	ctx := context.Background()

	tx, err := pool.Begin(ctx)
	if err != nil {
		log.Fatal(err)
	}
	order := Order{ID: 42}
	fmt.Println(expire.After(time.Hour).Add(ctx, tx, order))
	fmt.Println(expire.After(24*time.Hour).Add(ctx, tx, order))

	fmt.Println(expire.Cancel(ctx, tx, order))
	fmt.Println(expire.After(24*time.Hour).Add(ctx, tx, order))
	if err := tx.Commit(ctx); err != nil {
		log.Fatal(err)
	}
	// Output:
	// true <nil>
	// false <nil>
	// true <nil>
	// true <nil>
}

// A program that uses database/sql adds its jobs with AddSQL. Its handlers get a *sql.Tx from sqltx.Func.
func ExampleKind_AddSQL() {
	pool, done := exampledb.Open()
	defer done()
	ctx := context.Background()
	db := stdlib.OpenDBFromPool(pool)
	defer func() { _ = db.Close() }()

	err := sqltx.Run(ctx, db, nil, func(ctx context.Context, tx *sql.Tx) error {
		_, err := expire.AddSQL(ctx, tx, Order{ID: 42})
		return err
	})
	if err != nil {
		log.Fatal(err)
	}

	route := expire.Handle(func(ctx context.Context, tx pgx.Tx, o Order, msg *handler.Message) error {
		return sqltx.Func(func(ctx context.Context, tx *sql.Tx, _ *handler.Message) error {
			_, err := tx.ExecContext(ctx, `UPDATE orders SET status = 'EXPIRED' WHERE id = $1 AND status = 'NEW'`, o.ID)
			return err
		})(ctx, tx, msg)
	})

	runUntilExpired(pool, orders.Consumer(route))
	fmt.Println(exampledb.Status(pool, 42))
	// Output: EXPIRED
}

// Shop holds the jobs of one tenant.
type Shop struct {
	Queue  *jobs.Queue
	Expire jobs.Kind[Order]
}

func NewShop(tenant string, codec handler.Codec) *Shop {
	q := jobs.NewQueue("orders-"+tenant, inbox.Config{Schema: tenant, Codec: codec})

	// Two tenants have the same order numbers, so the id includes the tenant.
	id := func(o Order) string { return fmt.Sprint(tenant, ":", o.ID) }
	return &Shop{Queue: q, Expire: jobs.Define(q, "expire", jobs.Spec[Order]{ID: id})}
}

// If the schema or the codec is known only at the start, create the queue and its kinds in a function.
func ExampleNewQueue_tenants() {
	var codec handler.Codec // load it from your key service

	for _, tenant := range []string{"acme", "globex"} {
		shop := NewShop(tenant, codec)
		consumer := shop.Queue.Consumer(shop.Expire.Handle(expireOrder))
		fmt.Println(consumer.Name, "in schema", consumer.Config.Schema)
	}
	// Output:
	// orders-acme in schema acme
	// orders-globex in schema globex
}

// runUntilExpired runs a service with the consumer until order 42 has expired.
func runUntilExpired(pool *pgxpool.Pool, consumer semel.Consumer) {
	service, err := semel.New(pool, semel.Config{Consumers: []semel.Consumer{consumer}})
	if err != nil {
		log.Fatal(err)
	}
	ctx, stop := context.WithCancel(context.Background())
	go func() {
		defer stop()
		exampledb.Await(pool, 42, "EXPIRED")
	}()
	if err := service.Run(ctx); err != nil {
		log.Fatal(err)
	}
}
