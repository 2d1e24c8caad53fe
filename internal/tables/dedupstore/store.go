// Package dedupstore has the statements on processed_messages and consumers that only the engine and
// the operators' tools need.
package dedupstore

import (
	"cmp"
	"embed"
	"sync"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/internal/postgres/sqlfiles"
	"github.com/semel-go/semel/schema"
)

//go:embed queries
var queries embed.FS

// Store adds the engine's statements to the public store of a schema. It is safe for concurrent use.
type Store struct {
	dedup.Store

	sql    sqlfiles.Set
	claims func() map[Form]string
}

// New returns the store of the named schema. An empty name means the default schema.
func New(schemaName string) Store {
	sql := sqlfiles.Load(queries, schemaName)
	claims := sync.OnceValue(func() map[Form]string { return expandAll(sql("claim_timed")) })
	return Store{Store: dedup.NewStore(cmp.Or(schemaName, schema.Default)), sql: sql, claims: claims}
}
