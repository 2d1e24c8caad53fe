package relay

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/semel-go/semel/internal/postgres/durable"
	"github.com/semel-go/semel/outbox/internal/blocked"
	"github.com/semel-go/semel/outbox/internal/lease"
)

// This file runs the reader's statements that return events. They go through [table.query], which checks
// that the server, the table and the sequence are still those on which the relay began.
//
// A seq is an event's number from that sequence, and a span is a range of shards that the relay owns. An
// event is ready if its row is not published, discarded, quarantined or waiting for a retry.

const (
	// maxRead limits the payload bytes of one read.
	maxRead = 8 << 20

	// maxScanned limits the events that one scan examines to find unblocked ones.
	maxScanned = 4000
)

// page is the events of one read, in the order of seq.
type page struct {
	events    []*event
	truncated bool // truncated is set if the read stopped at maxRead, so that rows may be missing.

	// server is the one that answered the read. [table.awaitStandby] waits for its standby.
	server durable.Server
}

// lastSeq must not be called on an empty page.
func (p page) lastSeq() int64 { return p.events[len(p.events)-1].seq }

// read returns up to limit ready events of a span, with a seq above after and not above upTo.
func (t *table) read(ctx context.Context, span lease.Span, after, upTo int64, limit int, cancelAfter time.Duration) (found page, err error) {
	b := t.newBatch(cancelAfter)
	b.Queue(t.sql("read"), after, span.Lo, span.Hi, limit, upTo).Query(t.collectInto(&found))
	found.server, err = t.query(ctx, b)
	return found, err
}

// scan is like read, but returns up to maxScanned events without their content.
func (t *table) scan(ctx context.Context, span lease.Span, after, upTo int64, cancelAfter time.Duration) (found []blocked.Event, err error) {
	b := t.newBatch(cancelAfter)
	b.Queue(t.sql("scan"), after, span.Lo, span.Hi, maxScanned, upTo).Query(func(rows pgx.Rows) error {
		var row blocked.Event
		_, err := pgx.ForEachRow(rows, []any{&row.Seq, &row.ID, &row.Aggregate.Kind, &row.Aggregate.ID}, func() error {
			found = append(found, row)
			return nil
		})
		return err
	})
	_, err = t.query(ctx, b)
	return found, err
}

// newBatch returns a batch whose statements the server cancels after that time, unless it is 0.
func (t *table) newBatch(cancelAfter time.Duration) *pgx.Batch {
	b := &pgx.Batch{}
	if cancelAfter > 0 {
		b.Queue(t.sql("cancel_after"), cancelAfter.Milliseconds())
	}
	return b
}

// load returns the events with these ids, unless they are published, discarded or quarantined.
func (t *table) load(ctx context.Context, ids []pgtype.UUID) (found page, err error) {
	b := &pgx.Batch{}
	b.Queue(t.sql("load"), ids).Query(t.collectInto(&found))
	found.server, err = t.query(ctx, b)
	return found, err
}

// loadAnnounced returns the ready events among those that logical replication has announced, see
// [reader.readLog]. seen tells which commits were visible. That snapshot is taken first, so the load has
// seen every commit that the snapshot includes.
func (t *table) loadAnnounced(ctx context.Context, ids []*pgtype.UUID) (found page, seen snapshot, err error) {
	var last int64
	b := &pgx.Batch{}

	// The last two columns only set planner options for the next statement, so Scan skips them.
	b.Queue(t.sql("snapshot")).QueryRow(func(row pgx.Row) error { return row.Scan(&seen.next, &seen.open, &last, nil, nil) })
	b.Queue(t.sql("announced"), ids).Query(t.collectInto(&found))
	found.server, err = t.query(ctx, b)

	// If the sequence was set back, an event can have a seq above its last value. As with polling,
	// that event waits until an operator has repaired the sequence, see [table.watch].
	found.events = slices.DeleteFunc(found.events, func(e *event) bool { return e.seq > last })
	return found, seen, err
}

// writers returns the last assigned seq, and the open transactions that may hold one.
func (t *table) writers(ctx context.Context) (last int64, open []string, err error) {
	b := &pgx.Batch{}
	b.Queue(t.sql("horizon"), t.cfg.Schema).QueryRow(func(row pgx.Row) error { return row.Scan(&last, &open) })
	if _, err := t.db.read(ctx, b); err != nil {
		return 0, nil, fmt.Errorf("list the open writers of the outbox: %w", err)
	}
	return last, open, nil
}

// collectInto returns a function that reads events into a page, up to the byte limit.
func (t *table) collectInto(p *page) func(pgx.Rows) error {
	return func(rows pgx.Rows) error {
		var row eventRow
		for size := 0; !p.truncated && rows.Next(); {
			if err := row.scan(rows); err != nil {
				return err
			}
			e := row.event(rows.RawValues(), t.interner)
			p.events = append(p.events, e)
			size += e.size
			p.truncated = size > maxRead
		}
		return rows.Err()
	}
}
