package stored

import (
	"context"
	"math"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/semel-go/semel/internal/postgres/pgscan"
)

// lockedTimerDelay is the wait for a due timer that a poll had to leave. Its key is usually locked only briefly.
const lockedTimerDelay = 100 * time.Millisecond

// cursors holds the positions of a consumer's polls. When reading an index from its start has become
// expensive, a poll begins at the floor of its [cursor]: a due time before which no row is expected.
// Only the goroutine that polls uses rows and timers.
type cursors struct {
	rows, timers cursor

	// backdated reports that a statement of this process may have given a row a ready time in the past. That time
	// may lie before the floor of the [cursor], so the next poll reads from the start.
	backdated atomic.Bool
}

// Take leases at most n ready rows of at most maxBytes, and returns the time until the
// next one may be due. Calls of Take and [Table.MoveDueTimers] must not overlap.
// The commit does not wait for the disk, because a lost lease is harmless.
//
// take.sql sorts only by the ready time, because a second sort key could not use the index. So writers
// give the rows of a key rising ready times. Its update finds the rows by ctid: with the primary key,
// a plan with old statistics reads the whole backlog.
func (t *Table) Take(ctx context.Context, db DB, owner pgtype.UUID, terms Terms, n, maxBytes int) (taken []*Row, due time.Duration, err error) {
	c := &t.cursors.rows
	if t.cursors.backdated.Swap(false) {
		c.floor = time.Time{}
	}
	began := time.Now()
	p := c.begin(began)
	// A floor is valid on one server only. So a poll from the floor names that server, and takes nothing elsewhere.
	started := pgtype.Timestamptz{Time: c.server.Started, Valid: !p.isFromStart()}
	due, err = t.poll(ctx, db, c, p, "inbox_messages_consumer_id_ready_at_idx", t.sql("next_due"), func(b *pgx.Batch) {
		args := []any{t.consumer, owner, Interval(terms.Full), n, int64(maxBytes), p.from, started, c.server.Table, Interval(terms.First), Interval(terms.Grace)}
		b.Queue(t.sql("take"), args...).Query(func(rows pgx.Rows) (err error) {
			taken, err = pgx.CollectRows(rows, func(row pgx.CollectableRow) (*Row, error) { return scan(row, owner) })
			p.taken = len(taken)
			return err
		})
	})
	if err != nil {
		return nil, 0, err
	}
	for _, row := range taken {
		row.Server, row.Terms, row.TakenAt = p.server, terms, began
	}
	return taken, due, nil
}

// MoveDueTimers moves at most n due timers into the inbox, and returns the time until it may have more to do.
// If ordered is set, a timer waits behind the rows of its key.
// The commit does not wait for the disk: after a crash the timers are back in their table.
func (t *Table) MoveDueTimers(ctx context.Context, db DB, n int, ordered bool) (due time.Duration, err error) {
	c := &t.cursors.timers
	p := c.begin(time.Now())
	var earliest pgtype.Timestamptz
	due, err = t.poll(ctx, db, c, p, "timers_consumer_id_due_at_idx", t.sql("next_timer"), func(b *pgx.Batch) {
		b.Queue(t.sql("move_timers"), t.consumer, n, p.from, ordered).QueryRow(func(row pgx.Row) error { return row.Scan(&p.taken, pgscan.Time(&earliest)) })
	})
	t.cursors.rows.lower(earliest)  // each row is ready since the due time of its timer
	if err != nil || p.taken == n { // after n timers, more may be due at once
		return 0, err
	}
	if p.earliestLeft.Valid { // the poll had to leave a timer that is due
		due = min(due, lockedTimerDelay)
	}
	return due, nil
}

// IsIdle reports whether no row and no timer is due within ahead, and no row waits behind its key or in a line.
// It asks with one small read, the idle check, which costs a fraction of the polls that it replaces.
//
// The idle check reads each index from its start, and moves no [cursor]. While such reads are expensive,
// IsIdle returns false without asking the database. It must not overlap with a poll.
func (t *Table) IsIdle(ctx context.Context, db DB, ahead time.Duration) (bool, error) {
	// A cursor has a fullReadDelay only if its last read from the start was expensive.
	if t.cursors.rows.fullReadDelay > 0 || t.cursors.timers.fullReadDelay > 0 {
		return false, nil
	}
	ctx, cancel := context.WithTimeout(ctx, t.timeout)
	defer cancel()
	var writable, idle bool
	b := &pgx.Batch{}
	b.Queue(t.sql("idle_check_begin")).QueryRow(func(row pgx.Row) error { return row.Scan(&writable, nil, nil) })
	b.Queue(t.sql("idle_check"), t.consumer, Interval(ahead)).QueryRow(func(row pgx.Row) error { return row.Scan(&idle) })
	err := db.SendBatch(ctx, b).Close()
	return err == nil && writable && idle, err
}

// poll runs the statement that take queues, and then the SQL in next, which finds the next due row. Both read
// the named index, and poll counts the entries that they pass. It takes one round trip, moves the cursor, and
// returns the time until the next poll is useful.
func (t *Table) poll(ctx context.Context, db DB, c *cursor, p *poll, index, next string, take func(*pgx.Batch)) (due time.Duration, err error) {
	// The batch ignores the end of ctx. A cancellation could leave rows leased without this process knowing, and
	// they would later count as abandoned.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), t.timeout)
	defer cancel()
	index = pgx.Identifier{t.schema, index}.Sanitize()
	var at pgtype.Timestamptz
	var before, after int64
	b := &pgx.Batch{}
	b.Queue("begin isolation level read committed")
	b.Queue(t.sql("poll_begin"), index).QueryRow(func(row pgx.Row) error {
		return row.Scan(pgscan.Time(&at), &p.writers.oldest, &p.writers.next, &before, nil, nil, nil, nil)
	})
	take(b)
	b.Queue(next, t.consumer, p.from, p.ahead).QueryRow(func(row pgx.Row) error {
		return row.Scan(pgscan.Time(&p.earliestLeft), pgscan.Interval(&p.nextDueIn))
	})
	b.Queue(t.sql("poll_end"), index).QueryRow(func(row pgx.Row) error { return row.Scan(p.server.Targets(&after)...) })
	b.Queue("commit")
	if err := db.SendBatch(ctx, b).Close(); err != nil {
		return 0, err
	}
	p.writers.at, p.entries = at.Time, after-before
	switch valid := c.end(p, time.Now()); {
	case !valid: // the floor did not apply, so poll again at once
		return 0, nil
	case p.nextDueIn.Valid:
		return duration(p.nextDueIn), nil
	case p.ahead.Valid: // nothing is due as far as the poll has looked
		return duration(p.ahead), nil
	}
	return math.MaxInt64, nil
}
