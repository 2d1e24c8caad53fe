package main

import (
	"context"
	"crypto/sha256"
	_ "embed"
	"fmt"
	"slices"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/semel-go/semel/examples/edifact"
	"github.com/semel-go/semel/schema"
)

//go:embed tables.sql
var tablesSQL string

//go:embed count.sql
var countSQL string

// inputCounts summarizes the input files.
type inputCounts struct {
	files    int
	distinct int      // interchanges with different bytes
	orders   []string // order IDs in valid interchanges
}

// countInput parses the input with the intake's rules.
func countInput(ctx context.Context, pool *pgxpool.Pool, files []file, lenient bool) (c inputCounts, err error) {
	rows, err := pool.Query(ctx, `SELECT id FROM partners`)
	if err != nil {
		return c, fmt.Errorf("list partners: %w", err)
	}
	partners, err := pgx.CollectRows(rows, pgx.RowTo[string])
	if err != nil {
		return c, fmt.Errorf("list partners: %w", err)
	}
	seen := make(map[[sha256.Size]byte]bool)
	i := intake{parser: edifact.Parser{Lenient: lenient, MaxBytes: maxFile}}
	for _, f := range files {
		seen[sha256.Sum256(f.data)] = true
		in, orders, err := i.read(f.data)
		if err != nil || !slices.Contains(partners, in.Sender) {
			continue
		}
		for _, o := range orders {
			c.orders = append(c.orders, o.ID)
		}
	}
	slices.Sort(c.orders)
	c.orders = slices.Compact(c.orders)
	c.files, c.distinct = len(files), len(seen)
	return c, nil
}

// result summarizes a run.
type result struct {
	interchanges int
	accepted, refused, orders, erp, warehouse, notified,
	lost, doubled int64

	// consumerDead counts the dead letters of the consumers. It is not part of the RESULT line.
	consumerDead int64
}

// countOrders counts from the tables, because a killed process loses its
// counters.
func countOrders(ctx context.Context, pool *pgxpool.Pool, schemaName string, c inputCounts) (result, error) {
	r := result{interchanges: c.distinct}
	err := pool.QueryRow(ctx, schema.Qualify(countSQL, schemaName), c.distinct, c.orders, intakeName).
		Scan(&r.accepted, &r.refused, &r.orders, &r.erp, &r.warehouse, &r.notified, &r.lost, &r.doubled, &r.consumerDead)
	if err != nil {
		return r, fmt.Errorf("count order outcomes: %w", err)
	}
	return r, nil
}

// OK reports whether every interchange was accepted or dead-lettered, and every
// consumer handled each order once.
func (r result) OK() bool { return r.lost == 0 && r.doubled == 0 }

func (r result) String() string {
	return fmt.Sprintf("RESULT interchanges=%d accepted=%d refused=%d orders=%d erp=%d warehouse=%d notified=%d lost=%d doubled=%d",
		r.interchanges, r.accepted, r.refused, r.orders, r.erp, r.warehouse, r.notified, r.lost, r.doubled)
}
