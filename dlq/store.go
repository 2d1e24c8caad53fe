package dlq

import (
	"context"
	"embed"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/postgres/sqlfiles"
	"github.com/semel-go/semel/internal/tables/letterindex"
	"github.com/semel-go/semel/schema"
)

//go:embed queries
var queryFiles embed.FS

// Store reads the dead letters of one schema. The zero value is the default
// schema, [schema.Default]. It is safe for concurrent use.
type Store struct {
	q     *queries      // q is nil in the zero value, which uses the default schema.
	codec handler.Codec // Without a codec, payloads are returned as they are stored.
}

type queries struct {
	sql   sqlfiles.Set
	index letterindex.Index
}

var defaultQueries = newQueries(schema.Default)

// NewStore returns the store of the named schema. An empty name means [schema.Default].
func NewStore(schemaName string) Store {
	return Store{q: newQueries(schemaName)}
}

// WithCodec returns a copy of the store that decodes payloads with
// codec. Payloads stored without a codec are loaded unchanged.
func (s Store) WithCodec(codec handler.Codec) Store {
	s.codec = codec
	return s
}

func newQueries(schemaName string) *queries {
	return &queries{
		sql:   sqlfiles.Load(queryFiles, schemaName),
		index: letterindex.New(schemaName),
	}
}

func (s Store) queries() *queries {
	if s.q != nil {
		return s.q
	}
	return defaultQueries
}

// Querier runs the statements of a [Store]. Pass a *pgxpool.Pool, a *pgx.Conn or a pgx.Tx.
type Querier interface {
	Query(ctx context.Context, sql string, args ...any) (pgx.Rows, error)
}
