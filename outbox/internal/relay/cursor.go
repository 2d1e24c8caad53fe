package relay

import (
	"context"
	"time"

	"github.com/jackc/pgx/v5/pgtype"

	"github.com/semel-go/semel/outbox/internal/blocked"
	"github.com/semel-go/semel/outbox/internal/lease"
	"github.com/semel-go/semel/outbox/internal/position"
)

// This file reads pending events from the table, in the order of seq, their number from the outbox's
// sequence. [reader.poll] calls [reader.readTable], with a [plan] that lists the cursors to read from.
//
// A cursor is the seq after which the reader continues. All aggregate types share one cursor. A type
// that has fallen behind is detached: it has its own cursor until it has caught up. Package position
// stores the cursors, and the horizon: the highest seq that is safe to read.
//
// One read runs a statement for each span, which is a range of adjacent shards that this relay
// owns. Each new event is either taken into its queue, or held back: it stays in the table, for
// example because its aggregate is blocked or its queue is full.

// horizonFor is how long a reader that is behind may use a horizon before refreshing it.
const horizonFor = 100 * time.Millisecond

// cursor holds the parameters of one read from a [position.Cursor].
type cursor struct {
	name  position.Cursor
	pace  *cursorPace // pace has the measurements of the cursor's last read.
	limit int         // limit is how many events to take at most.
	after int64       // after is the seq after which the read starts.

	// upTo is the highest seq to read: a copy of the horizon at the start of the read. The horizon
	// itself may move between two spans. If the second span used the newer value, the cursor would
	// advance past events of the first span that were never read.
	upTo int64

	// [rangeLimit.apply] sets these fields while reads are slow. isShortened reports that upTo is before
	// the horizon. The server cancels the read after cancelAfter, unless that is 0.
	isShortened bool
	cancelAfter time.Duration
}

// progress is the result of a read.
type progress struct {
	last      int64 // last is the seq up to which all spans were read.
	more      bool  // more is set if further events may follow.
	torn      bool  // torn is set if the read may have missed events, so that none was accepted.
	truncated bool  // truncated is set if the read reached its byte limit.

	// taken counts the events that entered their queues, and heldBack those that must wait in the table.
	taken, heldBack int
}

// isSparse reports whether so many events were held back that the next read
// should omit payloads. They must outnumber the taken events, and make up half a batch. If the read
// has reached its byte limit, the events are large, and fewer than half a batch are enough.
func (p progress) isSparse(batch int) bool {
	return p.heldBack > p.taken && (p.truncated || p.heldBack >= batch/2)
}

// dueCursors returns the cursors to read from, the shared one last. The caller holds state.mu.
func (r *reader) dueCursors(now time.Time) (cursors []*cursor) {
	s := r.state
	add := func(name position.Cursor, room int) {
		pace := r.paceOf(name)
		cursors = append(cursors, &cursor{name: name, pace: pace, limit: pace.limit(room)})
	}
	for kind, stream := range s.streams.byKind {
		own := position.Cursor{Own: true, Kind: kind}
		if r.needsOwnRead(stream, now) && !now.Before(r.paceOf(own).due) {
			add(own, s.streams.capacity-len(stream.queue))
		}
	}
	var shared position.Cursor
	if !s.position.AnyDetached() || !now.Before(r.paceOf(shared).due) {
		add(shared, max(r.cfg.Batch, s.streams.capacity-s.memory.count()))
	}
	return cursors
}

// nextPacedRead returns the earliest time that [reader.advance] has set for a cursor's next read,
// or zero if it has set none. The caller holds state.mu.
func (r *reader) nextPacedRead(now time.Time) time.Time {
	next := r.paceOf(position.Cursor{}).due
	for kind, stream := range r.state.streams.byKind {
		if !r.needsOwnRead(stream, now) {
			continue
		}
		due := r.paceOf(position.Cursor{Own: true, Kind: kind}).due
		if !due.IsZero() && (next.IsZero() || due.Before(next)) {
			next = due
		}
	}
	return next
}

// needsOwnRead reports whether a type is detached, and its queue accepts events: it is at least half
// empty, and is not paused after failures. The caller holds state.mu.
func (r *reader) needsOwnRead(stream *stream, now time.Time) bool {
	s := r.state
	return s.position.Detached(stream.kind) && s.streams.isHalfEmpty(stream) && !stream.backsOff(now)
}

func (r *reader) paceOf(c position.Cursor) *cursorPace {
	if r.paces[c] == nil {
		r.paces[c] = &cursorPace{}
	}
	return r.paces[c]
}

// readTable reads from the cursors and returns the delay before the next poll.
func (r *reader) readTable(ctx context.Context, p *plan) (delay time.Duration, err error) {
	var found progress
	for _, c := range p.cursors {
		r.start(c, p)
		got, err := r.readFrom(ctx, c, p)
		got, err = r.rangeLimit.adapt(c, got, err)
		if err != nil || got.torn {
			// The read does not count, so the cursor must not move past its start.
			r.advance(c, p, progress{last: c.after, more: true, torn: got.torn})
			r.torn = err == nil // Without an error the read was torn, which [reader.refreshHorizon] must know.
			return 0, err
		}
		r.advance(c, p, got)
		found.taken += got.taken
		found.more = found.more || got.more
	}

	// A relay may be set up to find new events in PostgreSQL's log (see [logReader]). If the table has no more
	// events, its reader may now switch from polling to the log.
	return r.logReader.join(found, r.nextPollDelay(p, found)), nil
}

// start sets the range of seqs for a cursor's read. [reader.advance] must follow.
func (r *reader) start(c *cursor, p *plan) {
	r.state.mu.Lock()
	defer r.state.mu.Unlock()
	c.after = min(r.state.position.Start(c.name), p.rewindTo)
	c.upTo = r.horizon.Last()
	r.rangeLimit.apply(c, r.cfg.StatementTimeout)
}

// advance moves a cursor to the end of a read, but not past events that may have committed during
// the poll.
//
// If the read took no event and more rows follow, the cursor is crossing a backlog that must wait.
// In a busy relay, advance delays that cursor's next read, to leave time for publishing.
func (r *reader) advance(c *cursor, p *plan, got progress) {
	s := r.state
	s.mu.Lock()
	defer s.mu.Unlock()
	now := time.Now()
	s.position.Advance(c.name, min(got.last, p.rewindTo), got.more, now)
	if !c.name.Own {
		r.behind = got.more
	}
	c.pace.due = time.Time{}
	onlySkipped := got.more && got.taken == 0 && !got.torn
	switch {
	case !onlySkipped:
	case now.Sub(r.publishedAt) > busyFor: // The scan takes no time away from publishing.
		c.pace.due = now
	default:
		// The shared cursor looks for other aggregate types behind the backlog, see [cursorPace.skipDelay].
		onlyType := !c.name.Own && len(s.streams.byKind) == 1
		c.pace.due = now.Add(c.pace.skipDelay(onlyType, r.cfg.Poll))
	}
}

// readFrom reads from a cursor in all spans of the plan.
func (r *reader) readFrom(ctx context.Context, c *cursor, p *plan) (progress, error) {
	began := time.Now()
	read := r.readSpan
	if c.pace.sparse {
		read = r.scanSpan
	}
	found := progress{last: c.after}
	for _, span := range p.grants.Leases().Spans() {
		got, err := read(ctx, c, span, p)
		if err != nil || got.torn {
			return got, err
		}
		found.add(got)
	}
	c.pace.took = time.Since(began)
	c.pace.sparse = found.isSparse(r.cfg.Batch)
	return found, nil
}

// add joins the result of another span. The spans share a cursor, so it stops at the
// lowest end among those that have more events.
func (p *progress) add(span progress) {
	switch {
	case span.more && p.more:
		p.last = min(p.last, span.last)
	case span.more:
		p.last, p.more = span.last, true
	case !p.more:
		p.last = max(p.last, span.last)
	}
	p.truncated = p.truncated || span.truncated
	p.taken += span.taken
	p.heldBack += span.heldBack
}

// readSpan reads the next events of one span.
func (r *reader) readSpan(ctx context.Context, c *cursor, span lease.Span, p *plan) (progress, error) {
	found, err := r.table.read(ctx, span, c.after, c.upTo, c.limit, c.cancelAfter)
	if err != nil || len(found.events) == 0 {
		return progress{}, err
	}
	c.pace.adapt(found, c.limit, r.state.streams.capacity)
	if ok, err := r.mayAccept(ctx, c, p); !ok {
		return progress{torn: true}, err
	}
	got := progress{last: found.lastSeq(), more: found.truncated || len(found.events) == c.limit, truncated: found.truncated}
	got.taken, got.heldBack, err = r.enqueue(ctx, found, c.name, p.grants)
	return got, err
}

// scanSpan scans many events without their payloads, and loads those that are
// not held back.
func (r *reader) scanSpan(ctx context.Context, c *cursor, span lease.Span, p *plan) (progress, error) {
	scanned, err := r.table.scan(ctx, span, c.after, c.upTo, c.cancelAfter)
	if err != nil {
		return progress{}, err
	}
	free, got := r.pickFree(c, scanned)
	if len(free) == 0 {
		return got, nil
	}
	found, err := r.table.load(ctx, free)
	if err != nil || len(found.events) == 0 {
		return got, err
	}
	c.pace.adapt(found, c.limit, r.state.streams.capacity)
	if ok, err := r.mayAccept(ctx, c, p); !ok {
		return progress{torn: true}, err
	}
	if found.truncated { // The next read gets the events that did not fit.
		got.last, got.more = found.lastSeq(), true
	}
	got.taken, _, err = r.enqueue(ctx, found, c.name, p.grants) // got.heldBack keeps the count of pickFree.
	return got, err
}

// pickFree returns the scanned events that may enter their queues, up to the cursor's limit.
func (r *reader) pickFree(c *cursor, scanned []blocked.Event) (free []pgtype.UUID, got progress) {
	s := r.state
	s.mu.Lock()
	defer s.mu.Unlock()
	now := time.Now()
	got.more = len(scanned) == maxScanned
	for _, row := range scanned {
		if len(free) == c.limit {
			got.more = true
			break
		}
		got.last = row.Seq
		switch {
		case s.offer(c.name, row, now):
			free = append(free, row.ID)
		case !s.memory.has(row.Seq):
			got.heldBack++
		}
	}
	return free, got
}

// mayAccept reports whether the reader may use the events of a read. Suppose that a writer has just
// committed two events of an aggregate, one before the cursor's position and one after it. The read
// then has only the second, which must not be published first. Such a read is torn: the reader
// drops it, and rewinds the cursors.
func (r *reader) mayAccept(ctx context.Context, c *cursor, p *plan) (bool, error) {
	if !r.horizon.Straddles(c.after) {
		return true, nil
	}
	rewindTo, err := r.moveHorizon(ctx)
	if err != nil {
		return false, err
	}
	p.rewindTo = min(p.rewindTo, rewindTo)
	return rewindTo >= c.after, nil
}

// refreshHorizon moves the horizon before a read of the table, unless it is fresh enough. After a torn
// read it is fresh, because [reader.mayAccept] has just moved it. A reader that has not reached the
// horizon yet keeps it for horizonFor.
func (r *reader) refreshHorizon(ctx context.Context) error {
	fresh := r.torn || r.behind && time.Since(r.horizonAt) < horizonFor
	r.torn = false
	if !fresh {
		if _, err := r.moveHorizon(ctx); err != nil {
			return err
		}
	}
	r.logReader.awaitWriters(&r.horizon, r.horizonAt)
	return nil
}

// moveHorizon rewinds the cursors to where events may have appeared, and returns that seq.
func (r *reader) moveHorizon(ctx context.Context) (rewindTo int64, err error) {
	began := time.Now()
	last, writers, err := r.table.writers(ctx)
	if err != nil {
		return 0, err
	}
	r.horizonAt = began
	rewindTo = r.horizon.Move(last, writers)
	r.state.mu.Lock()
	defer r.state.mu.Unlock()
	r.state.position.Rewind(rewindTo)
	return rewindTo, nil
}
