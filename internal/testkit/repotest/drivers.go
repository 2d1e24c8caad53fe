package repotest

import (
	"context"
	"database/sql"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/handler/pgxtx"
	"github.com/semel-go/semel/handler/sqltx"
)

const insertShipment = `INSERT INTO shipments (order_id) VALUES ($1)`

// OpenSQL is the [Open] of package sqltx.
func OpenSQL(t *testing.T, pool *pgxpool.Pool) Repository {
	t.Helper()
	db := SQL(t, pool)
	return Repository{
		Handler: func(step Step) handler.Func {
			return sqltx.Func(func(ctx context.Context, tx *sql.Tx, _ *handler.Message) error { return step(sqltx.With(ctx, db, tx)) })
		},
		Without: func(ctx context.Context) context.Context { return sqltx.Without(ctx, db) },
		From:    func(ctx context.Context) { sqltx.From(ctx, db) },
		Run: func(ctx context.Context, opts sql.TxOptions, work Step) error {
			return sqltx.Run(ctx, db, &opts, func(ctx context.Context, _ *sql.Tx) error { return work(ctx) })
		},
		Insert: func(ctx context.Context, orderID string) error {
			_, err := sqltx.From(ctx, db).ExecContext(ctx, insertShipment, orderID)
			return err
		},
		Text: func(ctx context.Context, query string) (text string, err error) {
			err = sqltx.From(ctx, db).QueryRowContext(ctx, query).Scan(&text)
			return text, err
		},
		Open: func(ctx context.Context, query string) (func(), error) {
			rows, err := sqltx.From(ctx, db).QueryContext(ctx, query)
			return func() { _ = rows.Close() }, err
		},
	}
}

// OpenPgx is the [Open] of package pgxtx.
func OpenPgx(t *testing.T, pool *pgxpool.Pool) Repository {
	t.Helper()
	return Repository{
		Handler: func(step Step) handler.Func {
			return func(ctx context.Context, tx pgx.Tx, _ *handler.Message) error { return step(pgxtx.With(ctx, pool, tx)) }
		},
		Without: func(ctx context.Context) context.Context { return pgxtx.Without(ctx, pool) },
		From:    func(ctx context.Context) { pgxtx.From(ctx, pool) },
		Run: func(ctx context.Context, opts sql.TxOptions, work Step) error {
			return pgxtx.Run(ctx, pool, pgxOptions(opts), func(ctx context.Context, _ pgx.Tx) error { return work(ctx) })
		},
		Insert: func(ctx context.Context, orderID string) error {
			_, err := pgxtx.From(ctx, pool).Exec(ctx, insertShipment, orderID)
			return err
		},
		Text: func(ctx context.Context, query string) (text string, err error) {
			err = pgxtx.From(ctx, pool).QueryRow(ctx, query).Scan(&text)
			return text, err
		},
		Open: func(ctx context.Context, query string) (func(), error) {
			rows, err := pgxtx.From(ctx, pool).Query(ctx, query)
			return rows.Close, err
		},
	}
}

func pgxOptions(opts sql.TxOptions) (converted pgx.TxOptions) {
	if opts.Isolation != sql.LevelDefault {
		converted.IsoLevel = pgx.TxIsoLevel(strings.ToLower(opts.Isolation.String()))
	}
	if opts.ReadOnly {
		converted.AccessMode = pgx.ReadOnly
	}
	return converted
}
