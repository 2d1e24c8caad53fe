// Package purgeable defines which records of messages a purge may delete.
package purgeable

import (
	_ "embed"
	"strings"
)

//go:embed purgeable.sql
var purgeableSQL string

// Expand replaces the relation "purgeable" in query with the records that a
// purge may delete once they are old. The purge and the doctor share this condition.
func Expand(query string) string {
	return strings.ReplaceAll(query, "FROM purgeable ", "FROM (\n"+purgeableSQL+") ")
}
