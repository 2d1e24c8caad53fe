package outbox

import (
	"context"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/sqlfiles"
	"github.com/semel-go/semel/schema"
)

// Store is the outbox of one schema for the people who look after it: they see
// what waits and why, decide on what the relay gave up on, and purge what is
// published. The zero value is the default schema, [schema.Default]. It is safe
// for concurrent use.
type Store struct {
	q     *storeQueries // nil: the default schema's
	codec handler.Codec // nil: payloads are loaded as they are stored
}

type storeQueries struct {
	sql        sqlfiles.Set
	schema     string // its name
	maxCounted int    // bounds a status
	maxObject  int64  // bounds an object of the archive
}

var defaultStoreQueries = newStoreQueries(schema.Default)

// NewStore returns the store of another schema than the default.
func NewStore(schemaName string) Store {
	return Store{q: newStoreQueries(schemaName)}
}

// WithCodec returns a store of the same table that loads payloads as they were
// before codec encoded them.
func (s Store) WithCodec(codec handler.Codec) Store {
	s.codec = codec
	return s
}

func newStoreQueries(schemaName string) *storeQueries {
	if schemaName == "" {
		schemaName = schema.Default
	}
	return &storeQueries{
		sql:        sqlfiles.Load(queryFiles, schemaName),
		schema:     schemaName,
		maxCounted: maxCounted, maxObject: maxObject,
	}
}

func (s Store) queries() *storeQueries {
	if s.q != nil {
		return s.q
	}
	return defaultStoreQueries
}

// querier asks: a pool, a connection and a transaction can.
type querier interface {
	Query(ctx context.Context, sql string, args ...any) (pgx.Rows, error)
}
