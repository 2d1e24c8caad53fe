package calls

import (
	"context"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/postgres/sqlfiles"
	"github.com/semel-go/semel/schema"
)

// Querier runs the statements of a [Store]. Pass a *pgxpool.Pool, a *pgx.Conn or a pgx.Tx.
type Querier interface {
	Exec(ctx context.Context, sql string, args ...any) (pgconn.CommandTag, error)
	Query(ctx context.Context, sql string, args ...any) (pgx.Rows, error)
	QueryRow(ctx context.Context, sql string, args ...any) pgx.Row
}

// Store lets operators list and resolve calls. The zero value uses
// [schema.Default]. It is safe for concurrent use.
type Store struct {
	q     *storeQueries // q is nil in the zero value, which uses the default schema.
	codec handler.Codec // Without a codec, results stay unchanged.
}

type storeQueries struct {
	sql sqlfiles.Set
}

var defaultStoreQueries = newStoreQueries(schema.Default)

func newStoreQueries(schemaName string) *storeQueries {
	return &storeQueries{
		sql: sqlfiles.Load(queryFiles, schemaName),
	}
}

// NewStore returns the store for the named schema. An empty name means [schema.Default].
func NewStore(schemaName string) Store { return Store{q: newStoreQueries(schemaName)} }

// WithCodec returns a store that reads and writes results through codec, which
// must match the ledger's [Config.Codec].
func (s Store) WithCodec(codec handler.Codec) Store {
	s.codec = codec
	return s
}

func (s Store) queries() *storeQueries {
	if s.q != nil {
		return s.q
	}
	return defaultStoreQueries
}
