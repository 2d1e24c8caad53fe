package erasure

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/semel-go/semel/schema"
)

// statements is the SQL for one table. Primary keys are read and passed as text, one string for each column,
// so that the same Go code serves all tables.
//
// A row's content is removed (blanked) only if the row is finished, and so no longer needed. The package
// comment explains these terms.
type statements struct {
	table

	// firstPage and nextPage read the table in the order of its primary key. A walk by
	// blocks would be faster, but misses a row that an update moves to an earlier block.
	firstPage, nextPage string

	// byKey takes an array for each column of the primary key. byMessage takes arrays of consumers and messages.
	byKey, byMessage lookup

	// blank takes the arguments of byKey.
	blank string
}

// lookup is the two statements that prepare the blanking of some rows.
type lookup struct {
	// lock returns the keys of the finished rows that it could lock. It never waits, so it needs no lock order.
	lock string

	// read returns the rows with their state. It is a second statement, because its snapshot must follow the locks.
	read string
}

// newStatements builds the SQL from the fragments in t. messageFinished is the condition of
// queries/finished.sql.
func newStatements(t table, schemaName, messageFinished string) *statements {
	// Each column of the primary key is needed in four forms: as it is, as text, as a parameter for the next
	// page, and as an array parameter.
	var keys, keyTexts, cursor, arrays []string
	for i, part := range t.primaryKey {
		name, sqlType, _ := strings.Cut(part, " ")
		keys = append(keys, "t."+name)
		keyTexts = append(keyTexts, "t."+name+"::text")
		if sqlType == "timestamptz" { // its cast depends on DateStyle
			keyTexts[i] = "to_jsonb(t." + name + ") #>> '{}'"
		}
		cursor = append(cursor, fmt.Sprintf("$%d::text::%s", i+1, sqlType))
		arrays = append(arrays, fmt.Sprintf("$%d::text[]::%s[]", i+1, sqlType))
	}
	qualified := func(format string, args ...any) string {
		return schema.Qualify(fmt.Sprintf(format, args...), schemaName)
	}

	// The order of the values is that of the targets in run.each.
	values := list(keyTexts) + ", " + orEmpty(t.owner) + ", " + t.values()

	// A lookup also returns the row's state. Its subquery m names the row's message, which messageFinished tests.
	// In a table without messages, m is NULL, or names the message of the dead letter that the row copies.
	// OFFSET 0 keeps the planner from copying the subquery's expressions to each place that uses m.
	finished, message := cmp.Or(t.finished, "true"), cmp.Or(t.copyOf, "NULL::int, NULL::uuid")
	if t.message != "" {
		finished, message = finished+" AND\n"+messageFinished, "t.consumer_id, "+t.message
	}
	from := fmt.Sprintf("semel.%s AS t CROSS JOIN LATERAL (SELECT %s OFFSET 0) AS m (consumer_id, message_id)", t.name, message)
	state := list([]string{orEmpty(t.example), orEmpty("m.consumer_id"), orEmpty("m.message_id"), "(" + finished + ") IS TRUE"})
	newLookup := func(where string) lookup {
		return lookup{
			lock: qualified("SELECT ARRAY[%s] FROM %s WHERE %s AND (%s) IS TRUE FOR NO KEY UPDATE OF t SKIP LOCKED", list(keyTexts), from, where, finished),
			read: qualified("SELECT %s, %s FROM %s WHERE %s ORDER BY %s", values, state, from, where, list(keys)),
		}
	}
	newPage := func(where string) string {
		return qualified("SELECT %s FROM semel.%s AS t WHERE %s ORDER BY %s LIMIT %d", values, t.name, where, list(keys), pageRows)
	}
	hasKey := fmt.Sprintf("(%s) IN (SELECT * FROM unnest(%s))", list(keys), list(arrays))

	// byMessage also compares m with the column message_id, because the two can differ. For example, a row of
	// processed_messages may be an alias, a further id of another message. t.follows is the condition of the
	// index that finds rows by message.
	return &statements{
		table:     t,
		firstPage: newPage("true"),
		nextPage:  newPage(fmt.Sprintf("(%s) > (%s)", list(keys), list(cursor))),
		byKey:     newLookup(hasKey),
		byMessage: newLookup("(t.consumer_id, t.message_id) IN (SELECT * FROM unnest($1::text[]::int[], $2::text[]::uuid[])) AND m.message_id = t.message_id AND " + t.follows),
		blank:     qualified("UPDATE semel.%s AS t SET %s WHERE %s", t.name, t.assignments(), hasKey),
	}
}

// values returns the select list of the searched columns. The key id of a column follows its value.
func (t *table) values() string {
	var values []string
	for _, c := range t.columns {
		values = append(values, c.value)
		if c.keyID != "" {
			values = append(values, c.keyID)
		}
	}
	return list(values)
}

// assignments returns the SET list that blanks a row.
func (t *table) assignments() string {
	var assignments []string
	for _, c := range t.columns {
		if c.blank != "" {
			assignments = append(assignments, c.name+" = "+c.blank)
		}
	}
	if t.alsoSet != "" {
		assignments = append(assignments, t.alsoSet)
	}
	return list(assignments)
}

func list(parts []string) string { return strings.Join(parts, ", ") }

func orEmpty(sql string) string { return "coalesce((" + cmp.Or(sql, "NULL") + ")::text, '')" }

// byColumn turns keys into one array for each of their columns.
func byColumn(keys [][]string) []any {
	arrays := make([]any, len(keys[0]))
	for i := range arrays {
		array := make([]string, len(keys))
		for j, key := range keys {
			array[j] = key[i]
		}
		arrays[i] = array
	}
	return arrays
}
