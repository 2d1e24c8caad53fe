package history

import (
	"context"
	"embed"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/semel-go/semel/internal/postgres/pgscan"
	"github.com/semel-go/semel/internal/postgres/sqlfiles"
)

//go:embed queries/*.sql
var queryFiles embed.FS

// Store reads the tables of one schema. The zero value uses the default schema. It is
// safe for concurrent use, and needs the privileges of schema.Operator.
//
// All times are UTC, by the database's clock.
type Store struct {
	files sqlfiles.Set
}

// NewStore returns the store of a schema. An empty name means the default schema.
func NewStore(schemaName string) Store {
	return Store{files: sqlfiles.Load(queryFiles, schemaName)}
}

// Querier runs the statements of a [Store]. Pass a *pgxpool.Pool, a *pgx.Conn or a pgx.Tx.
type Querier interface {
	Query(ctx context.Context, sql string, args ...any) (pgx.Rows, error)
}

// reader runs the queries of one call.
type reader struct {
	q   Querier
	sql sqlfiles.Set
}

func (s Store) reader(q Querier) reader {
	if s.files == nil {
		s = NewStore("")
	}
	return reader{q, s.files}
}

// each scans every row into targets, and calls f after each row. QueryExecModeExec makes PostgreSQL plan the
// query anew for its arguments. A plan that was cached while a table was empty would scan the whole table
// after it has grown.
func (r reader) each(ctx context.Context, sql string, args, targets []any, f func()) error {
	return pgscan.Each(ctx, r.q, targets, f, sql, append([]any{pgx.QueryExecModeExec}, args...)...)
}

// utc is the scan target for a time. The queries select each time in its binary form, as timestamptz_send(x);
// see package pgscan. NULL and infinity become the zero time.
type utc struct{ to *time.Time }

func (u utc) ScanText(text pgtype.Text) error {
	var t pgtype.Timestamptz
	err := pgscan.Time(&t).(pgtype.TextScanner).ScanText(text)
	*u.to = t.Time.UTC()
	return err
}

// optional returns NULL for an empty text.
func optional(text string) pgtype.Text { return pgtype.Text{String: text, Valid: text != ""} }
