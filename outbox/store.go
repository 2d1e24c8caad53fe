package outbox

import (
	"cmp"
	"context"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/postgres/sqlfiles"
	"github.com/semel-go/semel/outbox/internal/archive"
	"github.com/semel-go/semel/schema"
)

// Store lets operators inspect, retry, discard and purge the events of one
// schema. The zero value uses [schema.Default]. It is safe for concurrent use.
type Store struct {
	// q is nil in the zero value, which uses the default schema.
	q *storeQueries

	// codec decodes payloads. If it is nil, they are loaded as they are stored.
	codec handler.Codec
}

// storeQueries holds the statements of a store, qualified with its schema.
type storeQueries struct {
	sql     sqlfiles.Set
	schema  string
	archive archive.Table

	// maxCounted limits the events that one statement counts. It is a field so that
	// tests can lower it.
	maxCounted int
}

var defaultStoreQueries = newStoreQueries(schema.Default)

// NewStore returns the store of the named schema. An empty name means [schema.Default].
func NewStore(schemaName string) Store {
	return Store{q: newStoreQueries(schemaName)}
}

// WithCodec returns a copy of the store that decodes payloads with codec.
func (s Store) WithCodec(codec handler.Codec) Store {
	s.codec = codec
	return s
}

func newStoreQueries(schemaName string) *storeQueries {
	schemaName = cmp.Or(schemaName, schema.Default)
	return &storeQueries{
		sql:        sqlfiles.Load(queryFiles, schemaName),
		schema:     schemaName,
		archive:    archive.New(schemaName),
		maxCounted: maxCounted,
	}
}

func (s Store) queries() *storeQueries {
	if s.q != nil {
		return s.q
	}
	return defaultStoreQueries
}

// Querier runs the statements of a [Store]. Pass a *pgxpool.Pool, a *pgx.Conn or a pgx.Tx.
// A method that cannot run in a transaction says so.
type Querier interface {
	Query(ctx context.Context, sql string, args ...any) (pgx.Rows, error)
}
