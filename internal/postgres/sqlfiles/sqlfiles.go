// Package sqlfiles loads the statements that a package embeds.
package sqlfiles

import (
	"cmp"
	"embed"
	"sync"

	"github.com/semel-go/semel/schema"
)

// Set returns the statement in queries/name.sql. It panics on an unknown name;
// TestNames checks every name in the module. It is safe for concurrent use.
type Set func(name string) string

// Load returns the folder queries of files, for the tables of one schema. An empty
// name means the default schema. Each file is read once, at its first use.
func Load(files embed.FS, schemaName string) Set {
	var byName sync.Map
	return func(name string) string {
		if sql, ok := byName.Load(name); ok {
			return sql.(string)
		}
		text, err := files.ReadFile("queries/" + name + ".sql")
		if err != nil {
			panic("sqlfiles: no statement in queries/" + name + ".sql")
		}
		sql := schema.Qualify(string(text), cmp.Or(schemaName, schema.Default))
		byName.Store(name, sql)
		return sql
	}
}
