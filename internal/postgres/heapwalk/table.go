package heapwalk

import (
	"context"
	_ "embed"
	"fmt"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"
)

//go:embed table.sql
var tableSQL string

// Lookup runs a query that returns one row, and scans it into targets.
type Lookup func(ctx context.Context, sql string, args, targets []any) error

// ByQuery returns the Lookup of a Query method.
func ByQuery(query func(context.Context, string, ...any) (pgx.Rows, error)) Lookup {
	return func(ctx context.Context, sql string, args, targets []any) error {
		rows, err := query(ctx, sql, args...)
		if err == nil {
			_, err = pgx.ForEachRow(rows, targets, func() error { return nil })
		}
		return err
	}
}

// Tables are the tables whose rows a purge addresses by position (ctid). A position is unique within
// one heap only: with partitions, a purge would miss rows or delete wrong ones.
type Tables struct {
	Lookup Lookup
	Schema string
	Names  []string

	// Partitions is the number of partitions of the first table. Set it only for a step
	// that reads its range in each of them, and tells their rows apart by tableoid.
	Partitions int64
}

// Walk runs step over the given number of a table's blocks, as the function [Walk] does. It also checks the
// tables at the start and before each step, and returns an error if one is not a plain table, or has been
// replaced meanwhile.
func (t Tables) Walk(ctx context.Context, blocks int64, batch int, step Step, progress Progress) (deleted int64, err error) {
	oids := make(map[string]int64)
	if err := t.check(ctx, oids); err != nil {
		return 0, err
	}
	// A step reads its range in each partition, so the range shrinks by their number.
	largest := max(maxBlocks/max(t.Partitions, 1), 1)
	return walk(ctx, blocks, largest, batch, func(ctx context.Context, from, to pgtype.TID, limit int) (int64, int64, error) {
		if err := t.check(ctx, oids); err != nil {
			return 0, 0, err
		}
		return step(ctx, from, to, limit)
	}, progress)
}

// check returns an error if a table is not plain, or if its OID differs from that in oids. It stores each
// OID there for the next check.
func (t Tables) check(ctx context.Context, oids map[string]int64) error {
	for i, name := range t.Names {
		var oid int64
		var plain bool
		err := t.Lookup(ctx, tableSQL, []any{t.Schema, name}, []any{&oid, &plain})
		expectsPartitions := i == 0 && t.Partitions > 0
		switch {
		case err != nil:
			return fmt.Errorf("inspect table %s.%s: %w", t.Schema, name, err)
		case !plain && !expectsPartitions:
			return fmt.Errorf("table %s.%s is partitioned, has child tables, or is a view: make it a plain table, or turn the purge off and remove old rows manually", t.Schema, name)
		case oids[name] != 0 && oids[name] != oid:
			return fmt.Errorf("table %s.%s was replaced during the purge: purge again", t.Schema, name)
		}
		oids[name] = oid
	}
	return nil
}
