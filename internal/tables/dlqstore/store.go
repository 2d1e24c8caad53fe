// Package dlqstore writes, groups and purges dead letters, for the engine and the operators' tools.
// Package dlq reads them.
//
// # Groups
//
// [Store.Groups] sorts the open letters by their probable cause. Groups, lists and counts read an index that
// triggers maintain, so they are exact and stay fast with millions of letters. The index makes no writer wait
// for another.
//
// # Writing
//
// The writer first tries to claim the message in the same transaction, and the result decides whether it may
// add a row. This package does not check that result.
package dlqstore

import (
	"cmp"
	"context"
	"embed"
	"fmt"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/postgres/pgscan"
	"github.com/semel-go/semel/internal/postgres/sqlfiles"
	"github.com/semel-go/semel/internal/tables/letterindex"
	"github.com/semel-go/semel/schema"
)

//go:embed queries
var queries embed.FS

// Store adds the writes, the groups and the purge to the public store of a schema. It is safe for concurrent use.
type Store struct {
	dlq.Store

	schema string
	sql    sqlfiles.Set
	index  letterindex.Index
	codec  handler.Codec // Without a codec, payloads are stored as they are.
}

// New returns the store of the named schema. An empty name means the default schema.
func New(schemaName string) Store {
	schemaName = cmp.Or(schemaName, schema.Default)
	return Store{Store: dlq.NewStore(schemaName), schema: schemaName, sql: sqlfiles.Load(queries, schemaName), index: letterindex.New(schemaName)}
}

// WithCodec returns a copy of the store that encodes and decodes payloads with codec.
func (s Store) WithCodec(codec handler.Codec) Store {
	s.Store, s.codec = s.Store.WithCodec(codec), codec
	return s
}

// Consumers returns the names of all consumers, sorted.
func (s Store) Consumers(ctx context.Context, q dlq.Querier) ([]string, error) {
	names, err := pgscan.All(ctx, q, pgx.RowTo[string], s.sql("consumers"))
	if err != nil {
		return nil, fmt.Errorf("list consumers: %w", err)
	}
	return names, nil
}
