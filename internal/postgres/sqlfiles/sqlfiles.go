// Package sqlfiles loads the statements that a package embeds.
//
// The folder states has the rules that give a row its state, because several packages show
// those states. A statement includes a rule with a comment such as /* states/call.sql */.
package sqlfiles

import (
	"cmp"
	"embed"
	"regexp"
	"sync"

	"github.com/semel-go/semel/schema"
)

//go:embed states
var states embed.FS

// include matches the comment that stands for a file of states.
var include = regexp.MustCompile(`/\* (states/\w+\.sql) \*/`)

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
		sql := qualify(read(files, "queries/"+name+".sql"), cmp.Or(schemaName, schema.Default))
		byName.Store(name, sql)
		return sql
	}
}

// Rule returns a file of the folder states, for a statement that is put together in Go.
func Rule(name string) string { return read(states, "states/"+name+".sql") }

// read returns a file with the rules that it includes.
func read(files embed.FS, path string) string {
	text, err := files.ReadFile(path)
	if err != nil {
		panic("sqlfiles: no statement in " + path)
	}
	return include.ReplaceAllStringFunc(string(text), func(comment string) string {
		return read(states, include.FindStringSubmatch(comment)[1])
	})
}
