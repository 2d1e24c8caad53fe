package main

import (
	"context"
	"strings"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/suites/chaos/wire"
)

// tracer provides the crash points around SQL statements.
type tracer struct{ trap *trap }

type tracedKey struct{}

// TraceQueryStart implements [pgx.QueryTracer].
func (t tracer) TraceQueryStart(ctx context.Context, _ *pgx.Conn, data pgx.TraceQueryStartData) context.Context {
	for begins, point := range map[string]wire.Point{
		"-- Commits the contents of a batch":                     wire.BatchCommitted,
		"-- Marks the object of a batch as verified":             wire.Verified,
		"-- Deletes rows that still have their archived version": wire.MidDelete,
	} {
		if strings.HasPrefix(data.SQL, begins) {
			return context.WithValue(ctx, tracedKey{}, point)
		}
	}
	return ctx
}

// TraceQueryEnd implements [pgx.QueryTracer].
func (t tracer) TraceQueryEnd(ctx context.Context, _ *pgx.Conn, data pgx.TraceQueryEndData) {
	if point, ok := ctx.Value(tracedKey{}).(wire.Point); ok && data.Err == nil && data.CommandTag.RowsAffected() > 0 {
		t.trap.pass(point)
	}
}
