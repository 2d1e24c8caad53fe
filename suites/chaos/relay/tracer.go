package main

import (
	"context"
	"fmt"
	"strings"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/semel-go/semel/suites/chaos/wire"
)

// tracer provides the crash points around SQL statements. It recognises the relay's
// statements by pieces of their text, so it must change when those pieces do.
type tracer struct{ trap *trap }

// traced is a statement or a batch in progress.
type traced struct {
	renews bool

	// marks holds the ids of the events that a batch marks as published.
	marks []string

	// marked, read and announced count the rows that a batch has marked, read from a
	// position, and loaded because the log announced them.
	marked, read, announced int64
}

type tracedKey struct{}

const marksEvents = "-- Marks confirmed events as published"

// TraceQueryStart implements [pgx.QueryTracer].
func (t tracer) TraceQueryStart(ctx context.Context, _ *pgx.Conn, data pgx.TraceQueryStartData) context.Context {
	return context.WithValue(ctx, tracedKey{}, &traced{renews: strings.Contains(data.SQL, "-- Renews the leases")})
}

// TraceQueryEnd implements [pgx.QueryTracer].
func (t tracer) TraceQueryEnd(ctx context.Context, _ *pgx.Conn, data pgx.TraceQueryEndData) {
	if q, ok := ctx.Value(tracedKey{}).(*traced); ok && q.renews && data.Err == nil {
		t.trap.awaitEvent()
		t.trap.pass(wire.MidRenewal)
	}
}

// TraceBatchStart implements [pgx.BatchTracer]. The relay uses batches to read and to
// mark events.
func (t tracer) TraceBatchStart(ctx context.Context, _ *pgx.Conn, data pgx.TraceBatchStartData) context.Context {
	q := &traced{}
	for _, s := range data.Batch.QueuedQueries {
		if !strings.Contains(s.SQL, marksEvents) {
			continue
		}
		ids, ok := s.Arguments[0].([]*pgtype.UUID)
		if !ok {
			panic(fmt.Sprintf("the ids of queries/mark_published.sql are %T: update this tracer", s.Arguments[0]))
		}
		for _, id := range ids {
			q.marks = append(q.marks, id.String())
		}
		t.trap.pass(wire.BeforeMark)
	}
	return context.WithValue(ctx, tracedKey{}, q)
}

// TraceBatchQuery implements [pgx.BatchTracer].
func (t tracer) TraceBatchQuery(ctx context.Context, _ *pgx.Conn, data pgx.TraceBatchQueryData) {
	q, ok := ctx.Value(tracedKey{}).(*traced)
	switch rows := data.CommandTag.RowsAffected(); {
	case !ok:
	case strings.Contains(data.SQL, marksEvents):
		q.marked = rows
	case strings.Contains(data.SQL, "WHERE o.seq > $1"):
		q.read = rows
	case strings.Contains(data.SQL, "-- Loads the events that the log announced"):
		q.announced = rows
	}
}

// TraceBatchEnd implements [pgx.BatchTracer].
func (t tracer) TraceBatchEnd(ctx context.Context, _ *pgx.Conn, data pgx.TraceBatchEndData) {
	q, ok := ctx.Value(tracedKey{}).(*traced)
	switch {
	case !ok || data.Err != nil:
	case q.read > 0:
		t.trap.pass(wire.AfterRead)
	case q.announced > 0:
		t.trap.reportFromLog(int(q.announced))
		t.trap.pass(wire.AfterRead)
	case q.marks == nil:
	case q.marked == int64(len(q.marks)):
		t.trap.report(wire.Noted, q.marks)
	default:
		t.trap.report(wire.Doubtful, q.marks)
	}
}
