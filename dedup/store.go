package dedup

import (
	"context"
	"embed"

	"github.com/semel-go/semel/internal/control"
	"github.com/semel-go/semel/internal/postgres/heapwalk"
	"github.com/semel-go/semel/internal/postgres/sqlfiles"
	"github.com/semel-go/semel/schema"
)

//go:embed queries
var queryFiles embed.FS

// Store is the processed_messages table of one schema. It is safe for concurrent use.
//
// The zero value uses [schema.Default]. Its claims and its version guard reject the context of a
// handler whose consumer or API has another schema, because tenants would share their processed ids
// there.
type Store struct {
	q *queries // q is nil in the zero value, which uses the default schema.
}

type queries struct {
	sql    sqlfiles.Set
	schema string
	purge  string
}

var defaultQueries = newQueries(schema.Default)

// NewStore returns the store for the named schema. For an empty name, it returns the zero value.
func NewStore(schemaName string) Store {
	if schemaName == "" {
		return Store{}
	}
	return Store{q: newQueries(schemaName)}
}

func newQueries(schemaName string) *queries {
	sql := sqlfiles.Load(queryFiles, schemaName)
	return &queries{
		sql:    sql,
		schema: schemaName,
		purge:  schema.Qualify(heapwalk.ExpandPurgeable(sql("purge"), sqlfiles.Rule("purge_cutoff")), schemaName),
	}
}

func (s Store) queries() *queries {
	if s.q != nil {
		return s.q
	}
	return defaultQueries
}

func (s Store) checkSchema(ctx context.Context) error {
	if s.q != nil {
		return nil
	}
	return control.CheckUnnamedSchema(ctx, "dedup.NewStore(%s)", "to start without the records and versions of the default schema")
}
