// Package blocked tracks the aggregates whose events must wait behind a failed one.
// It does no I/O, and its types are not safe for concurrent use.
//
// The failed event is the head of its block. There are two kinds of blocks:
//
//   - A stored block belongs to an event that has spent an attempt. The event's row
//     records that, so the block also binds the next owner of the lease.
//   - A transient block belongs to a suspect: an event whose failure may be an outage. It
//     exists only in memory.
//
// When a block ends, the reader must return to the events that waited behind it, and that is safe
// only between two reads. So only [Set.TakeReleased] and [Set.Merge] end blocks: the reader calls
// them at that point, and moves back to the heads that they return. [Set.Forget] needs no such
// care, because the new owner of a lease reads that lease's events from the start.
package blocked

import (
	"maps"
	"time"

	"github.com/jackc/pgx/v5/pgtype"

	"github.com/semel-go/semel/outbox/internal/blame"
	"github.com/semel-go/semel/outbox/internal/lease"
)

// Aggregate is the entity whose events keep their order. Kind is its aggregate type, such as "order".
type Aggregate struct{ Kind, ID string }

// Event identifies an event.
type Event struct {
	Aggregate Aggregate
	Seq       int64 // Seq is its number from the outbox's sequence, which orders the aggregate's events.
	ID        pgtype.UUID
	Lease     lease.ID // Lease covers the aggregate's shard. Only its owner may publish the event.
	Retry     bool     // Retry is set if the reader loaded the event as the head of a block.
}

// block keeps the events of one aggregate back.
type block struct {
	head      Event
	transient bool
	attempts  int            // attempts counts the head's attempts since this relay acquired the lease.
	history   *blame.History // history is the evidence against the head. It is nil if only the row is known.

	// due is the time of the next attempt. It is zero while the failure is being
	// recorded, and while the head is in quarantine.
	due time.Time
}

// Set is the blocked aggregates of a relay. Create it with [NewSet].
type Set struct {
	blocks   map[Aggregate]*block
	released []Event // released has the heads that await [Set.TakeReleased].

	limits Limits

	// suspects counts the transient blocks. It includes ended ones until [Set.Recount].
	suspects tally

	// incomplete has the leases of each type whose stored blocks were not all loaded.
	incomplete map[string]lease.Set

	// stopped has the types of which the reader takes no new event.
	stopped map[string]bool
}

// NewSet returns an empty set.
func NewSet(limits Limits) *Set {
	return &Set{blocks: make(map[Aggregate]*block), limits: limits, incomplete: make(map[string]lease.Set)}
}

// Holds reports whether an event is the head of a block, or waits behind one. Events before the
// head are free. They exist if an operator has parked a later event, by postponing it by hand.
func (s *Set) Holds(a Aggregate, seq int64) bool {
	b := s.blocks[a]
	return b != nil && seq >= b.head.Seq
}

// IsHead reports whether the event blocks its aggregate.
func (s *Set) IsHead(e Event) bool { return s.headedBy(e) != nil }

// headedBy returns the block whose head is e, or nil.
func (s *Set) headedBy(e Event) *block {
	if b := s.blocks[e.Aggregate]; b != nil && b.head.Seq == e.Seq {
		return b
	}
	return nil
}

// HistoryOf returns the evidence against an event that is being retried. It returns nil for a new event,
// and for a head whose failures the set knows only from its row.
func (s *Set) HistoryOf(e Event) *blame.History {
	if !e.Retry {
		return nil
	}
	if b := s.headedBy(e); b != nil {
		return b.history
	}
	return nil
}

// HasSpentAttempt reports whether the event's row already records a failure. That holds for each retried
// event, unless its block is transient. If the block has ended during the retry, the result is true too.
func (s *Set) HasSpentAttempt(e Event) bool {
	b := s.blocks[e.Aggregate]
	return e.Retry && (b == nil || !b.transient)
}

// Count returns the number of blocks.
func (s *Set) Count() int { return len(s.blocks) }

// Fail blocks the aggregate of an event that spends an attempt, and returns the
// attempt's number. The head is not due until [Set.SetRetry] is called.
func (s *Set) Fail(e Event, h *blame.History) (attempt int) {
	attempt = 1
	if b := s.blocks[e.Aggregate]; b != nil {
		attempt = b.attempts + 1
	}
	s.blocks[e.Aggregate] = &block{head: e, attempts: attempt, history: h}
	return attempt
}

// SetRetry sets the next attempt of a head whose failure its row now records.
func (s *Set) SetRetry(e Event, attempts int, due time.Time) {
	if b := s.headedBy(e); b != nil {
		b.attempts, b.due = attempts, due
	}
}

// Quarantine makes a head wait for an operator. It drops the head's history, so that earlier
// failures do not count against it after the operator's retry.
func (s *Set) Quarantine(e Event, attempts int) {
	if b := s.headedBy(e); b != nil {
		b.attempts, b.due, b.history = attempts, time.Time{}, nil
	}
}

// Suspect blocks the aggregate of a suspect. It reports false if the type has no
// room for another suspect. The reader must then return to the event.
func (s *Set) Suspect(e Event, h *blame.History, now time.Time) bool {
	switch b := s.headedBy(e); {
	case b != nil: // The event has failed again, and keeps its block.
		b.history = h
	case e.Retry || s.Holds(e.Aggregate, e.Seq):
		// The aggregate's block has changed during the attempt, and the new one decides.
	case !s.HasRoomForSuspect(e.Aggregate.Kind):
		return false
	default:
		s.suspects.add(e.Aggregate.Kind)
		s.blocks[e.Aggregate] = &block{head: e, transient: true, due: now, history: h}
	}
	return true
}

// Release asks for the end of the block that e heads, if any. The block holds until
// [Set.TakeReleased].
func (s *Set) Release(e Event) {
	s.released = append(s.released, e)
}

// ReleaseDeleted is [Set.Release] for a head that the table no longer has as pending.
// It releases only a transient block, and reports whether it did. A stored block needs no release:
// [Set.Merge] ends it when the next load from the table lacks its row.
func (s *Set) ReleaseDeleted(e Event) bool {
	b := s.headedBy(e)
	if b == nil || !b.transient {
		return false
	}
	s.Release(e)
	return true
}

// TakeReleased ends the released blocks, and returns their heads. The set keeps only the
// first block of an aggregate, so the caller must load the rows again for a later one.
func (s *Set) TakeReleased() (ended []Event) {
	for _, e := range s.released {
		if s.IsHead(e) {
			ended = append(ended, e)
			delete(s.blocks, e.Aggregate)
		}
	}
	s.released = s.released[:0]
	return ended
}

// Forget drops the blocks of leases that have changed their owner.
func (s *Set) Forget(leases lease.Set) {
	maps.DeleteFunc(s.blocks, func(_ Aggregate, b *block) bool { return leases.Has(b.head.Lease) })
	s.noteIncomplete(leases, nil) // No type counts as incompletely loaded in these leases any more.
}
