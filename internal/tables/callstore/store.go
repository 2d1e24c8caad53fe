// Package callstore lets operators list and resolve the calls of the ledger, and has the states of a call.
package callstore

import (
	"context"
	"embed"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/postgres/sqlfiles"
)

//go:embed queries
var queries embed.FS

// MaxResult is the size of the largest result that an operator may supply, and the default of the ledger.
const MaxResult = 1 << 20

// Querier runs the statements of a [Store]. Pass a *pgxpool.Pool, a *pgx.Conn or a pgx.Tx.
type Querier interface {
	Exec(ctx context.Context, sql string, args ...any) (pgconn.CommandTag, error)
	Query(ctx context.Context, sql string, args ...any) (pgx.Rows, error)
	QueryRow(ctx context.Context, sql string, args ...any) pgx.Row
}

// Store is the calls of one schema. It is safe for concurrent use.
type Store struct {
	sql   sqlfiles.Set
	codec handler.Codec // Without a codec, results stay unchanged.
}

// New returns the store of the named schema. An empty name means the default schema.
func New(schemaName string) Store { return Store{sql: sqlfiles.Load(queries, schemaName)} }

// WithCodec returns a store that reads and writes results through codec, which must match the ledger's.
func (s Store) WithCodec(codec handler.Codec) Store {
	s.codec = codec
	return s
}
