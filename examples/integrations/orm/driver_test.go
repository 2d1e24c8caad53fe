package orm_test

import (
	"context"
	"database/sql"
	"fmt"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/handler/sqltx"
)

// The guide lists these results as differences from lib/pq. A new version of pgx may change them.
func TestDriver_DiffersFromPq(t *testing.T) {
	t.Parallel()
	b := setup(t)

	tests := []struct {
		name, query string
		arg         any
		want        string // part of the result's type and value, or of the error's
	}{
		{"ServerError", `SELECT 1 / $1`, 0, "*pgconn.PgError"},
		{"FloatForInteger", `SELECT $1::int`, 2.9, "int64 2"},
		{"IntForText", `SELECT $1::text`, 7, "cannot find encode plan"},
		{"IntForBoolean", `SELECT $1::boolean`, 1, "cannot find encode plan"},
		{"StringerForText", `SELECT $1::text`, time.March, "string March"},
		{"StringForBytea", `SELECT length($1::bytea)`, `\\`, "int64 1"},
		{"Nanoseconds", `SELECT $1::timestamptz::text`, time.Unix(0, 999_999_900), ".999999"},
		{"ScanNumeric", `SELECT $1::numeric`, "2.5", "string 2.5"},
		{"ScanTime", `SELECT $1::time`, "10:00", "string 10:00:00"},
		{"ScanReal", `SELECT $1::real`, 2.9, "float64 2.9000000953674316"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			var got any
			h := sqltx.Func(func(ctx context.Context, tx *sql.Tx, _ *handler.Message) error {
				return tx.QueryRowContext(ctx, tt.query, tt.arg).Scan(&got)
			})
			if err := pgx.BeginFunc(t.Context(), b.pool, func(tx pgx.Tx) error { return h(t.Context(), tx, nil) }); err != nil {
				got = err
			}

			require.Contains(t, fmt.Sprintf("%T %[1]v", got), tt.want)
		})
	}
}

// The guide lists the errors of these statements.
func TestDriver_Refusals(t *testing.T) {
	t.Parallel()
	b := setup(t)
	prepared, err := b.db.PrepareContext(t.Context(), `INSERT INTO shipments (order_id) VALUES ($1)`)
	require.NoError(t, err)
	t.Cleanup(func() { _ = prepared.Close() })

	tests := []struct {
		name, want string
		work       func(context.Context, *sql.Tx) (sql.Result, error)
	}{
		{"PreparedAtStart", "cannot share prepared statements", func(ctx context.Context, tx *sql.Tx) (sql.Result, error) {
			return tx.StmtContext(ctx, prepared).ExecContext(ctx, "a")
		}},
		{"PqCopyIn", "mismatched param and argument count", func(ctx context.Context, tx *sql.Tx) (sql.Result, error) {
			return tx.ExecContext(ctx, `COPY shipments (order_id) FROM STDIN`, "a")
		}},
		{"IsolationLevel", "must be called before any query", func(ctx context.Context, tx *sql.Tx) (sql.Result, error) {
			return tx.ExecContext(ctx, `SET TRANSACTION ISOLATION LEVEL SERIALIZABLE`)
		}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			require.Contains(t, b.failure(t, sqltx.Func(func(ctx context.Context, tx *sql.Tx, _ *handler.Message) error {
				_, err := tt.work(ctx, tx)
				return err
			})), tt.want)
		})
	}
}
