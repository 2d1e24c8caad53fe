package heapwalk

import (
	_ "embed"
	"strings"
)

//go:embed purgeable.sql
var purgeableSQL string

// ExpandPurgeable replaces the relation "purgeable" in query with the records of messages
// that a purge may delete. Cutoff is an SQL expression for the time before which a record
// is old. It may use consumer_id. The purge and the doctor share this condition.
func ExpandPurgeable(query, cutoff string) string {
	records := strings.ReplaceAll(purgeableSQL, ":cutoff", cutoff)
	return strings.ReplaceAll(query, "FROM purgeable ", "FROM (\n"+records+") ")
}
