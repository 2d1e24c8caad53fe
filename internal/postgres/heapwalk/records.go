package heapwalk

import (
	_ "embed"
	"strings"
)

//go:embed purgeable.sql
var purgeableSQL string

// ExpandPurgeable replaces the relation "purgeable" in query with the records (rows of
// processed_messages) that a purge may delete. Cutoff is an SQL expression for the time before which a
// record is old. The expression may use consumer_id. The purge and the command semel doctor share this
// condition.
func ExpandPurgeable(query, cutoff string) string {
	records := strings.ReplaceAll(purgeableSQL, ":cutoff", cutoff)
	return strings.ReplaceAll(query, "FROM purgeable ", "FROM (\n"+records+") ")
}
