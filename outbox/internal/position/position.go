// Package position decides where a relay's reader continues in the outbox. It
// does no I/O, and its types are not safe for concurrent use.
//
// The reader reads events in the order of seq, their number from the outbox's sequence. A cursor is the
// seq after which a read begins. A poll is one round of reads, at most one for each cursor.
//
// One rule keeps the order of an aggregate. Once the reader has passed over an
// event, it takes no later one before it has returned to that event. [Position]
// applies the rule to events that the reader has seen, and [Horizon] to events that
// were not yet committed.
//
// All aggregate types share one cursor. A type whose queue is full, or whose broker
// is unavailable, is detached: it has its own cursor until it has caught up. So the
// backlog of one topic never delays another topic.
package position

import (
	"math"
	"time"

	"github.com/semel-go/semel/outbox/internal/lease"
)

const (
	// sweepEvery is how often the reader starts again at seq 0. A sweep finds the
	// rows that an operator has made pending again.
	sweepEvery = 500 * time.Millisecond

	// If many rows await vacuum, sweeps take about 1/sweepShare of the reader's time. The shorter of
	// the last two sweeps counts, because one of them may have waited for the end of an outage.
	sweepShare = 20

	// nothingSkipped is the value of detached.next from the start of a read until an event is
	// skipped.
	nothingSkipped = math.MaxInt64
)

// Cursor names the own cursor of a detached type. Its zero value is the shared cursor.
type Cursor struct {
	Own  bool
	Kind string // Kind is the aggregate type of an own cursor.
}

// Position is the reader's cursors. Its zero value is at the start of the outbox.
type Position struct {
	shared   int64                // shared is the seq up to which the shared cursor has read.
	detached map[string]*detached // detached has the own cursors by aggregate type.
	leases   lease.Set            // leases are those for which the cursors are valid.
	sweep    sweep

	// invalid is set when the cursors may be past unread events, for example because the relay has gained
	// a lease, or has dropped an event of an expired one. No event is taken until the next poll starts
	// at seq 0.
	invalid bool

	// revisits is set when a cursor has returned to events that were held back.
	revisits bool
}

// detached is the own cursor of an aggregate type.
type detached struct {
	next     int64 // next is the first skipped seq, where the next read starts.
	anchored bool  // anchored is set once Begin has compared it with the shared cursor.
}

// sweep describes the last time that the shared cursor started again at seq 0.
type sweep struct {
	began      time.Time
	target     int64         // target is where the cursor stood before.
	running    bool          // running is set until the cursor has reached the target.
	took       time.Duration // took is the duration of the sweep, once it is complete.
	tookBefore time.Duration // tookBefore is the same for the previous sweep.
}

// Begin prepares the cursors for a poll of these leases. It reports whether the reader must return
// to events that it has passed. A reader that follows PostgreSQL's log must then poll the table,
// because the log announces each event only once.
func (p *Position) Begin(leases lease.Set) (backlog bool) {
	if p.invalid || leases != p.leases {
		p.invalid, p.leases, p.revisits = false, leases, true
		p.Rewind(0)
	}

	// A newly detached type starts no later than the shared cursor, because it may have unread events
	// before the skipped one. That happens in three cases:
	//   - The shared cursor was moved back.
	//   - The relay reads each range of its shards with a separate statement, and the earlier events are
	//     in another range than the skipped one.
	//   - The skipped event came from PostgreSQL's log, and not from a read of the table.
	for _, d := range p.detached {
		if !d.anchored {
			d.next, d.anchored = min(d.next, p.shared+1), true
		}
	}
	backlog = p.revisits || p.AnyDetached()
	p.revisits = false
	return backlog
}

// SweepIfDue returns the shared cursor to seq 0 from time to time. The previous
// sweep must be complete, and no type may be detached. Otherwise a long backlog
// would keep the reader from reaching new events.
func (p *Position) SweepIfDue(now time.Time) {
	due := p.sweep.began.Add(max(sweepEvery, sweepShare*min(p.sweep.took, p.sweep.tookBefore)))
	if p.sweep.running || p.AnyDetached() || now.Before(due) {
		return
	}
	p.sweep = sweep{began: now, target: p.shared, running: true, tookBefore: p.sweep.took}
	p.shared = 0
}

// Start begins a read, and returns the seq after which the cursor reads.
// [Position.Advance] must follow.
func (p *Position) Start(c Cursor) (after int64) {
	if !c.Own {
		return p.shared
	}
	d := p.detached[c.Kind]
	after, d.next = d.next-1, nothingSkipped
	return after
}

// Offer reports whether the cursor may take an event. room tells whether the
// queue of the event's type accepts one. If the event must wait, Offer
// detaches its type.
func (p *Position) Offer(c Cursor, kind string, seq int64, room bool) bool {
	if p.invalid || c.Own && c.Kind != kind {
		return false
	}
	if room && p.inOrder(c, kind, seq) {
		return true
	}
	p.Skip(kind, seq)
	return false
}

// inOrder reports whether the cursor has skipped no earlier event of this type. The
// shared cursor skips all events of a detached type.
func (p *Position) inOrder(c Cursor, kind string, seq int64) bool {
	d := p.detached[kind]
	return d == nil || c.Own && seq < d.next
}

// Advance ends a read that has seen all events up to reached. more tells
// whether further events may follow. A detached type that has caught up returns
// to the shared cursor.
func (p *Position) Advance(c Cursor, reached int64, more bool, now time.Time) {
	switch {
	case !c.Own:
		p.shared = reached
		if p.sweep.running && (!more || reached >= p.sweep.target) {
			p.sweep.running, p.sweep.took = false, now.Sub(p.sweep.began)
		}
	case more || p.detached[c.Kind].next != nothingSkipped:
		// The type stays detached. Skip keeps the lower seq if this read has skipped an event.
		p.Skip(c.Kind, reached+1)
	default:
		// The shared cursor has ignored this type's events, so it continues no later than the end of this read.
		delete(p.detached, c.Kind)
		p.shared = min(p.shared, reached)
	}
}

// Skip detaches a type. The reader returns to seq before it takes a later event of
// that type. Skip is safe during a read.
func (p *Position) Skip(kind string, seq int64) {
	if d := p.detached[kind]; d != nil {
		d.next = min(d.next, seq)
		return
	}
	if p.detached == nil {
		p.detached = make(map[string]*detached)
	}
	p.detached[kind] = &detached{next: seq}
}

// Invalidate makes the next poll start at seq 0. It is safe during a read.
func (p *Position) Invalidate() { p.invalid = true }

// Revisit returns to the events of a type from seq on, because their aggregate is
// no longer blocked. It must not be called during a read: that read could take a
// later event of the aggregate.
func (p *Position) Revisit(kind string, seq int64) {
	p.revisits = true
	if p.Detached(kind) {
		p.Skip(kind, seq)
		return
	}
	p.shared = min(p.shared, seq-1)
}

// Rewind moves all cursors back, so that they read the events after seq.
func (p *Position) Rewind(seq int64) {
	p.shared = min(p.shared, seq)
	for _, d := range p.detached {
		if seq < d.next {
			d.next = seq + 1
		}
	}
}

// Detached reports whether a type has its own cursor.
func (p *Position) Detached(kind string) bool { return p.detached[kind] != nil }

// AnyDetached reports whether any type has its own cursor.
func (p *Position) AnyDetached() bool { return len(p.detached) > 0 }
