package orm_test

import (
	"context"
	"database/sql"
	_ "embed"
	"errors"
	"log/slog"
	"testing"

	entsql "entgo.io/ent/dialect/sql"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/jackc/pgx/v5/stdlib"
	"github.com/jmoiron/sqlx"
	"github.com/stretchr/testify/require"
	"github.com/uptrace/bun"
	"github.com/uptrace/bun/dialect/pgdialect"

	withbun "github.com/semel-go/semel/examples/integrations/orm/bun"
	withent "github.com/semel-go/semel/examples/integrations/orm/ent"
	withgorm "github.com/semel-go/semel/examples/integrations/orm/gorm"
	"github.com/semel-go/semel/examples/integrations/orm/shipping"
	"github.com/semel-go/semel/examples/integrations/orm/sqlcpgx"
	"github.com/semel-go/semel/examples/integrations/orm/sqlcsql"
	withsqlx "github.com/semel-go/semel/examples/integrations/orm/sqlx"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/handler/sqltx"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/inbox/inboxtest"
	"github.com/semel-go/semel/internal/testkit/exampledb"
	"github.com/semel-go/semel/internal/testkit/services"
)

//go:embed schema.sql
var tables string

type testBundle struct {
	pool *pgxpool.Pool
	db   *sql.DB // the service's own connections
}

func setup(t *testing.T) *testBundle {
	t.Helper()
	services.Postgres(t)
	pool, done := exampledb.Open()
	t.Cleanup(done)
	_, err := pool.Exec(t.Context(), tables)
	require.NoError(t, err)
	db := stdlib.OpenDB(*pool.Config().ConnConfig)
	t.Cleanup(func() { require.NoError(t, db.Close()) })
	return &testBundle{pool: pool, db: db}
}

// process delivers an order whose id is the name of the test.
func (b *testBundle) process(t *testing.T, h handler.Func, want handler.Outcome) {
	t.Helper()
	in, err := inbox.New(b.pool, "shipping", h, inbox.Config{
		QuickAttempts: 1,
		Retry:         inbox.Retry{Attempts: 1},
		Logger:        slog.New(slog.NewTextHandler(t.Output(), nil)),
	})
	require.NoError(t, err)
	outcome, err := in.Process(t.Context(), &handler.Message{ID: t.Name(), Payload: []byte(`{"id": "` + t.Name() + `"}`)})
	require.NoError(t, err)
	require.Equal(t, want, outcome)
}

// failure expects a dead letter from h, and returns its error.
func (b *testBundle) failure(t *testing.T, h handler.Func) (reason string) {
	t.Helper()
	b.process(t, h, handler.Dead)
	require.NoError(t, b.pool.QueryRow(t.Context(), `SELECT errors[1] FROM semel.dead_letters WHERE message_text = $1`, t.Name()).Scan(&reason))
	return reason
}

type effects struct{ shipments, events int }

func (b *testBundle) effects(t *testing.T) (e effects) {
	t.Helper()
	require.NoError(t, b.pool.QueryRow(t.Context(), `SELECT (SELECT count(*) FROM shipments WHERE order_id = $1),
		(SELECT count(*) FROM semel.outbox WHERE aggregateid = $1)`, t.Name()).Scan(&e.shipments, &e.events))
	return e
}

type recipe struct {
	name string
	ship handler.Func
}

func (b *testBundle) recipes(t *testing.T) []recipe {
	t.Helper()
	shipWithGORM, err := withgorm.Ship(openGORM(t, onPool(t, b.pool)))
	require.NoError(t, err)
	return []recipe{
		{"GORM", shipWithGORM},
		{"Sqlx", withsqlx.Ship(sqlx.NewDb(b.db, "pgx"))},
		{"Repository", shipping.Ship(shipping.Shipments{DB: b.db})},
		{"Ent", withent.Ship()},
		{"Bun", withbun.Ship(bun.NewDB(b.db, pgdialect.New()))},
		{"SqlcPgx", sqlcpgx.Ship(b.pool)},
		{"SqlcSQL", sqlcsql.Ship(b.db)},
	}
}

func TestShip(t *testing.T) {
	t.Parallel()
	b := setup(t)

	for _, tt := range b.recipes(t) {
		t.Run(tt.name+"/Duplicate", func(t *testing.T) {
			t.Parallel()

			b.process(t, tt.ship, handler.Processed)
			b.process(t, tt.ship, handler.Duplicate)

			require.Equal(t, effects{shipments: 1, events: 1}, b.effects(t))
			var payload []byte
			require.NoError(t, b.pool.QueryRow(t.Context(), `SELECT payload FROM semel.outbox WHERE aggregateid = $1`, t.Name()).Scan(&payload))
			require.NotEmpty(t, payload, "on Kafka, an event without a payload is a tombstone")
		})
		t.Run(tt.name+"/Failure", func(t *testing.T) {
			t.Parallel()

			shipErr := errors.New("not called")
			b.process(t, func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
				shipErr = tt.ship(ctx, tx, msg)
				return handler.Permanent(errors.New("failure after the writes"))
			}, handler.Dead)

			require.NoError(t, shipErr)
			require.Zero(t, b.effects(t))
		})
	}
}

func TestShip_Check(t *testing.T) {
	t.Parallel()
	db := inboxtest.DatabaseOn(t, services.Postgres(t), tables)
	b := &testBundle{pool: db.Pool, db: stdlib.OpenDBFromPool(db.Pool)}
	t.Cleanup(func() { require.NoError(t, b.db.Close()) })

	for _, recipe := range b.recipes(t) {
		t.Run(recipe.name, func(t *testing.T) { // checks of one database cannot run in parallel
			inboxtest.Check(t, db, recipe.ship,
				inboxtest.Messages(map[string]string{"id": "1"}, map[string]string{"id": "2"}),
				inboxtest.Effect(`SELECT order_id FROM shipments`))
		})
	}
}

// The handler rolls one nested transaction back, and commits another.
func TestEnt_NestedTransactions(t *testing.T) {
	t.Parallel()
	b := setup(t)

	b.process(t, sqltx.Func(func(ctx context.Context, tx *sql.Tx, msg *handler.Message) error {
		client := withent.Client(tx)
		nested, err := client.Tx(ctx)
		if err != nil {
			return err
		}
		defer func() { _ = nested.Rollback() }() // a second end must be harmless
		nested.Shipment.Create().SetOrderID(msg.ID).ExecX(ctx)
		if err := nested.Rollback(); err != nil {
			return err
		}
		return client.Shipment.Create().SetOrderID("").SaveX(ctx).Update().SetOrderID(msg.ID).Exec(ctx)
	}), handler.Processed)

	require.Equal(t, effects{shipments: 1}, b.effects(t))
}

// In a transaction, ent never resets a variable of WithVar, so the next message would get this tenant.
// The attempt fails instead, even if the handler ignores the error.
func TestEnt_WithVar(t *testing.T) {
	t.Parallel()
	b := setup(t)

	for name, statement := range map[string]func(context.Context, *sql.Tx) error{
		"Query": func(ctx context.Context, tx *sql.Tx) error {
			return withent.Client(tx).Shipment.Create().SetOrderID("a").Exec(ctx)
		},
		"Exec": func(ctx context.Context, tx *sql.Tx) error {
			_, err := withent.Client(tx).Shipment.Delete().Exec(ctx)
			return err
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			var ignored error
			b.process(t, sqltx.Func(func(ctx context.Context, tx *sql.Tx, _ *handler.Message) error {
				ignored = statement(entsql.WithVar(ctx, "app.tenant", "ann"), tx)
				return nil
			}), handler.Dead)

			require.ErrorContains(t, ignored, "use SET LOCAL")
		})
	}
}
