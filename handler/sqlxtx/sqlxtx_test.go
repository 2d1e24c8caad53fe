package sqlxtx_test

import (
	"context"
	"database/sql"
	"testing"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/jmoiron/sqlx"
	"github.com/jmoiron/sqlx/reflectx"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/handler/sqltx"
	"github.com/semel-go/semel/handler/sqlxtx"
	"github.com/semel-go/semel/internal/testkit/repotest"
)

type shipment struct {
	OrderID string `db:"order_id" json:"order"`
}

func open(t *testing.T, pool *pgxpool.Pool) repotest.Repository {
	t.Helper()
	db := sqlx.NewDb(repotest.SQL(t, pool), "pgx")
	return repotest.Repository{
		Handler: func(step repotest.Step) handler.Func {
			return sqltx.Func(func(ctx context.Context, tx *sql.Tx, _ *handler.Message) error { return step(sqlxtx.With(ctx, db, tx)) })
		},
		Without: func(ctx context.Context) context.Context { return sqltx.Without(ctx, db.DB) },
		From:    func(ctx context.Context) { sqlxtx.From(ctx, db) },
		Run: func(ctx context.Context, opts sql.TxOptions, work repotest.Step) error {
			return sqlxtx.Run(ctx, db, &opts, func(ctx context.Context, _ *sqlx.Tx) error { return work(ctx) })
		},
		Insert: func(ctx context.Context, orderID string) error {
			s := shipment{OrderID: orderID}
			_, err := sqlxtx.From(ctx, db).NamedExecContext(ctx, `INSERT INTO shipments (order_id) VALUES (:order_id)`, s)
			return err
		},
		Text: func(ctx context.Context, query string) (text string, err error) {
			err = sqlxtx.From(ctx, db).GetContext(ctx, &text, query)
			return text, err
		},
		Open: func(ctx context.Context, query string) (func(), error) {
			rows, err := sqlxtx.From(ctx, db).QueryxContext(ctx, query)
			return func() { _ = rows.Close() }, err
		},
	}
}

func TestRepository(t *testing.T) {
	t.Parallel()

	repotest.Run(t, open, repotest.OpenPgx)
}

// In a handler, the transaction has the placeholders, the Mapper and the Unsafe of the service's db.
func TestRun_KeepsSettings(t *testing.T) {
	t.Parallel()
	s := repotest.New(t, open)
	db := sqlx.NewDb(repotest.SQL(t, s.DB.Pool), "postgres").Unsafe()
	db.Mapper = reflectx.NewMapper("json")

	var got shipment
	h := sqltx.Func(func(ctx context.Context, tx *sql.Tx, _ *handler.Message) error {
		return sqlxtx.Run(sqlxtx.With(ctx, db, tx), db, nil, func(_ context.Context, tx *sqlx.Tx) error {
			insert, err := tx.PrepareNamed(`INSERT INTO shipments (order_id) VALUES (:order || 'b') RETURNING id, order_id AS "order"`)
			if err != nil {
				return err
			}
			defer func() { _ = insert.Close() }()
			return insert.Get(&got, shipment{OrderID: "a"})
		})
	})

	require.Empty(t, s.Handle(t, h))
	require.Equal(t, "ab", got.OrderID)
	require.Equal(t, "ab", s.TakeRows(t))
}

// No method of a refused Querier reaches the pool, and each gives the reason.
func TestFrom_Refusal(t *testing.T) {
	t.Parallel()
	db := sqlx.NewDb(&sql.DB{}, "pgx")
	ctx := sqlxtx.With(t.Context(), db, nil)
	q := sqlxtx.From(ctx, db)
	const query = `SELECT 1`

	errs := []error{
		q.QueryRowContext(ctx, query).Err(), q.QueryRowxContext(ctx, query).Err(),
		q.GetContext(ctx, new(int), query), q.SelectContext(ctx, new([]int), query),
		errOf(q.ExecContext(ctx, query)), errOf(q.NamedExecContext(ctx, query, shipment{})),
		errOf(q.QueryContext(ctx, query)), errOf(q.QueryxContext(ctx, query)), errOf(sqlx.NamedQueryContext(ctx, q, query, shipment{})),
		errOf(q.PrepareContext(ctx, query)), errOf(q.PreparexContext(ctx, query)), errOf(q.PrepareNamedContext(ctx, query)),
	}

	for i, err := range errs {
		require.ErrorContains(t, err, "sqltx.With is nil", i)
	}
}

func errOf[T any](_ T, err error) error { return err }
