package watermill_test

import (
	"context"
	"database/sql"
	"errors"
	"testing"

	"github.com/ThreeDotsLabs/watermill/message"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/jackc/pgx/v5/stdlib"

	"github.com/semel-go/semel"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/handler/pgxtx"
	"github.com/semel-go/semel/handler/sqltx"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/inbox/inboxtest"
	"github.com/semel-go/semel/inbox/semelmill"
)

// Run handles the topic "orders" until ctx ends. Both pool and db connect to your database.
func Run(ctx context.Context, pool *pgxpool.Pool, db *sql.DB, subscriber message.Subscriber, cfg semelmill.Config) error {
	bridge := semelmill.New(cfg)
	router := message.NewDefaultRouter(nil)
	router.AddConsumerHandler("shipping", "orders", subscriber, Ship(db)).AddMiddleware(bridge.Middleware)

	inOrder := inbox.Config{Serial: true, Retry: inbox.Retry{Attempts: 10}}
	service, err := semel.New(pool, semel.Config{
		Consumers: []semel.Consumer{{Name: "shipping", Handler: InTransaction(db, bridge), Config: inOrder}},
	})
	if err != nil {
		return err
	}
	route := func(ctx context.Context) error {
		if err := router.Run(ctx); err != nil || ctx.Err() != nil {
			return err
		}
		return errors.New("the router has stopped") // after nil, the service would go on without it
	}
	return service.Run(ctx, route, func(ctx context.Context) error {
		return bridge.Run(ctx, service.Inbox("shipping"))
	})
}

// InTransaction puts Semel's transaction into the context of each Watermill message.
func InTransaction(db *sql.DB, bridge *semelmill.Bridge) handler.Func {
	return sqltx.Func(func(ctx context.Context, tx *sql.Tx, msg *handler.Message) error {
		return bridge.Handle(sqltx.With(ctx, db, tx), msg)
	})
}

// Ship is your Watermill handler.
func Ship(db *sql.DB) message.NoPublishHandlerFunc {
	return func(m *message.Message) error {
		ctx := m.Context()
		_, err := sqltx.From(ctx, db).ExecContext(ctx, `INSERT INTO shipments VALUES ($1)`, string(m.Payload))
		return err
	}
}

func TestGuide_Check(t *testing.T) {
	t.Parallel()

	db := inboxtest.Database(t, `CREATE TABLE shipments (body text)`)
	sqlDB := stdlib.OpenDBFromPool(db.Pool)
	t.Cleanup(func() { _ = sqlDB.Close() })
	bridge := semelmill.New(semelmill.Config{})
	bridge.Middleware(func(m *message.Message) ([]*message.Message, error) { return nil, Ship(sqlDB)(m) })
	inboxtest.Check(t, db, InTransaction(sqlDB, bridge),
		inboxtest.Messages("order 1", "order 2"),
		inboxtest.Effect(`SELECT * FROM shipments`))
}

func TestGuide_CheckWithPgx(t *testing.T) {
	t.Parallel()

	db := inboxtest.Database(t, `CREATE TABLE shipments (body text)`)
	bridge := semelmill.New(semelmill.Config{})
	bridge.Middleware(func(m *message.Message) ([]*message.Message, error) {
		_, err := pgxtx.From(m.Context(), db.Pool).Exec(m.Context(), `INSERT INTO shipments VALUES ($1)`, string(m.Payload))
		return nil, err
	})
	inTransaction := func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		return bridge.Handle(pgxtx.With(ctx, db.Pool, tx), msg)
	}
	inboxtest.Check(t, db, inTransaction, inboxtest.Messages("order 1", "order 2"), inboxtest.Effect(`SELECT * FROM shipments`))
}
