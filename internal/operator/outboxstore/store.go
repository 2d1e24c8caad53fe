// Package outboxstore lets operators inspect, retry, discard and restore the events of an outbox.
package outboxstore

import (
	"cmp"
	"context"
	"embed"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/postgres/sqlfiles"
	"github.com/semel-go/semel/internal/tables/outboxpurge"
	"github.com/semel-go/semel/schema"
)

//go:embed queries
var queries embed.FS

// Store is the outbox of one schema. It is safe for concurrent use.
type Store struct {
	outboxpurge.Store

	sql    sqlfiles.Set
	schema string

	// codec decodes payloads. If it is nil, they are loaded as they are stored.
	codec handler.Codec
}

// New returns the store of the named schema. An empty name means the default schema.
func New(schemaName string) Store {
	schemaName = cmp.Or(schemaName, schema.Default)
	return Store{Store: outboxpurge.New(schemaName), sql: sqlfiles.Load(queries, schemaName), schema: schemaName}
}

// WithCodec returns a copy of the store that decodes payloads with codec.
func (s Store) WithCodec(codec handler.Codec) Store {
	s.codec = codec
	return s
}

// Querier runs the statements of a [Store]. Pass a *pgxpool.Pool, a *pgx.Conn or a pgx.Tx.
// A method that cannot run in a transaction says so.
type Querier interface {
	Query(ctx context.Context, sql string, args ...any) (pgx.Rows, error)
}
