// Package sequences finds the sequences of a schema that are behind their tables, or that sessions cache.
//
// Logical replication copies rows but no sequences, and so do some restores. New rows then
// come before the old ones, or collide with them.
package sequences

import (
	"cmp"
	"context"
	"embed"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/semel-go/semel/internal/postgres/sqlfiles"
	"github.com/semel-go/semel/schema"
)

//go:embed queries
var queries embed.FS

// Inbox is the name of the table of stored messages.
const Inbox = "inbox_messages"

// column is a column whose values come from a sequence.
type column struct {
	table, name string

	// rows is the clause that selects the rows to compare.
	rows string

	// orders is set if the values decide the order of messages, events, replays or changes.
	orders bool
}

// columns lists all such columns of the schema.
func columns() []column {
	// If a column has no index, only a sample of its rows is compared, so that a process starts quickly.
	// That is enough, because a sequence that was not copied is behind nearly all rows.
	const sample = "LIMIT 200000"
	return []column{
		{table: Inbox, name: "seq", orders: true, rows: sample},
		{table: "timers", name: "seq", orders: true},
		{table: "dead_letters", name: "id", orders: true},
		{table: "dead_letter_changes", name: "seq", orders: true},
		{table: "dead_letter_edits", name: "id", orders: true, rows: sample},
		{table: "dead_letter_jobs", name: "id"},
		{table: "decisions", name: "id"},
		{table: "activity_messages", name: "id", rows: sample},
		// An operator may restart this sequence, and the old events then keep their higher values. That harms
		// the order only while such an event is pending. So only pending events are compared, as in the relay.
		{table: "outbox", name: "seq", orders: true, rows: "WHERE published_at IS NULL AND next_attempt_at IS NULL AND quarantined_at IS NULL AND discarded_at IS NULL"},
	}
}

// Sequence is the state of one sequence.
type Sequence struct {
	Table string

	// Name is qualified and quoted for SQL.
	Name string

	// Drawn is the last value that the sequence has given. It is NULL if the role may not read it.
	Drawn pgtype.Int8

	// Highest is the highest value found in the table, or 0.
	Highest int64

	// Repair is the statement that moves the sequence past all rows.
	Repair string

	// Cache is the number of values that a session draws at once.
	Cache int64

	// orders is set if the values decide an order: see [column].
	orders bool

	// query selects Drawn and Highest.
	query string
}

// Behind reports whether the sequence is known to be behind its table.
func (s Sequence) Behind() bool { return s.Drawn.Valid && s.Drawn.Int64 < s.Highest }

// Reorders reports whether the sequence decides an order, but lets sessions cache its values. A later
// row can then get a lower value from the cache of another session.
func (s Sequence) Reorders() bool { return s.orders && s.Cache > 1 }

// Uncache returns the statement that ends the caching of a sequence, whose name must be quoted.
func Uncache(name string) string { return "ALTER SEQUENCE " + name + " CACHE 1" }

// String describes a sequence that is behind.
func (s Sequence) String() string {
	return fmt.Sprintf("the sequence of %s is at %d, but a row has %d", s.Table, s.Drawn.Int64, s.Highest)
}

// Read returns the sequences of the tables that the role may read. It limits the statements
// of tx to timeout, and their waits for a lock to a second.
func Read(ctx context.Context, tx pgx.Tx, schemaName string, timeout time.Duration) ([]Sequence, error) {
	schemaName = cmp.Or(schemaName, schema.Default)
	sql := sqlfiles.Load(queries, schemaName)
	if _, err := tx.Exec(ctx, sql("limits"), pgx.QueryExecModeExec, strconv.FormatInt(timeout.Milliseconds(), 10)); err != nil {
		return nil, fmt.Errorf("limit the check of sequences: %w", err)
	}
	found, err := find(ctx, tx, sql, schemaName)
	if err != nil {
		return nil, fmt.Errorf("find the sequences: %w", err)
	}
	if len(found) == 0 {
		return nil, nil
	}

	// A statement takes its snapshot of the tables before it reads the sequences. So within one statement,
	// a row that is inserted concurrently cannot make a sequence seem behind.
	var selects []string
	var targets []any
	for i := range found {
		selects = append(selects, found[i].query)
		targets = append(targets, &found[i].Drawn, &found[i].Highest)
	}
	if err := tx.QueryRow(ctx, "SELECT "+strings.Join(selects, ", "), pgx.QueryExecModeExec).Scan(targets...); err != nil {
		return nil, fmt.Errorf("compare the sequences with their tables: %w", err)
	}
	return found, nil
}

// find returns the sequences without their values.
func find(ctx context.Context, tx pgx.Tx, sql sqlfiles.Set, schemaName string) ([]Sequence, error) {
	all := columns()
	var tables, names []string
	for _, c := range all {
		tables, names = append(tables, c.table), append(names, c.name)
	}
	rows, _ := tx.Query(ctx, sql("catalog"), pgx.QueryExecModeExec, schemaName, tables, names) // CollectRows returns the error
	return pgx.CollectRows(rows, func(row pgx.CollectableRow) (Sequence, error) {
		var i int // the index of the sequence's column in all
		var name string
		var readable bool
		var cache int64
		if err := row.Scan(&i, &name, &readable, &cache); err != nil {
			return Sequence{}, err
		}
		s := all[i].sequence(schemaName, name, readable)
		s.Cache, s.orders = cache, all[i].orders
		return s, nil
	})
}

// sequence returns the sequence of c with its statements, but without its values. readable says whether the
// role may read the sequence.
func (c column) sequence(schemaName, name string, readable bool) Sequence {
	table := pgx.Identifier{schemaName, c.table}.Sanitize()
	drawn := "NULL::bigint"
	if readable {
		drawn = fmt.Sprintf("(SELECT CASE WHEN is_called THEN last_value ELSE last_value - 1 END FROM %s)", name)
	}
	return Sequence{
		Table:  c.table,
		Name:   name,
		Repair: fmt.Sprintf("SELECT setval('%s', (SELECT max(%s) FROM %s))", strings.ReplaceAll(name, "'", "''"), c.name, table),
		query:  fmt.Sprintf("%s, (SELECT coalesce(max(%[2]s), 0) FROM (SELECT %[2]s FROM %s %s) AS compared)", drawn, c.name, table, c.rows),
	}
}
