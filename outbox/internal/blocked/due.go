package blocked

import (
	"time"

	"github.com/semel-go/semel/outbox/internal/blame"
	"github.com/semel-go/semel/outbox/internal/lease"
)

// Relay answers the questions that [Set.Due] has about the rest of the relay. The shared state of
// package relay implements it.
type Relay interface {
	// InMemory reports whether the relay is processing the event with this seq.
	InMemory(seq int64) bool

	// Owns reports whether the relay holds a lease.
	Owns(id lease.ID) bool

	// MayRetry reports whether the relay may read the events of the head's lease, and is not pausing the
	// head's aggregate type after failures.
	MayRetry(head Event, now time.Time) bool
}

// Due lists the heads that may be sent again now. A head is the failed event that blocks its
// aggregate.
type Due struct {
	Retries []Event // Retries has the due heads whose rows record their last failure.

	// Suspects has the suspects that may be sent again, and Sending those that
	// are being sent. Both are by aggregate type.
	Suspects map[string][]Suspect
	Sending  map[string][]Suspect

	Next time.Time // Next is when another block becomes due, or zero.
}

// Suspect is a head whose last failure spent no attempt, because an outage may be the cause.
type Suspect struct {
	Head    Event
	History *blame.History
}

// Due returns the heads to retry. It also drops the blocks of suspects whose lease the relay has lost.
func (s *Set) Due(now time.Time, relay Relay) Due {
	var due Due
	for _, b := range s.blocks {
		if b.history.IsSuspect() {
			s.checkSuspect(b, now, relay, &due)
		} else {
			s.check(b, now, relay, &due)
		}
	}
	return due
}

// check adds the head of b to due, or notes the time at which it becomes due. The head is no suspect.
func (s *Set) check(b *block, now time.Time, relay Relay, due *Due) {
	switch {
	case b.due.IsZero() || relay.InMemory(b.head.Seq):
		// The head waits for an operator or for a result.
	case b.due.After(now):
		due.comesAt(b.due)
	case relay.MayRetry(b.head, now):
		due.Retries = append(due.Retries, b.head)
	}
}

// checkSuspect is [Set.check] for a suspect, whose history can delay the retry further.
func (s *Set) checkSuspect(b *block, now time.Time, relay Relay, due *Due) {
	if due.Suspects == nil {
		due.Suspects, due.Sending = make(map[string][]Suspect), make(map[string][]Suspect)
	}
	kind := b.head.Aggregate.Kind
	switch {
	case relay.InMemory(b.head.Seq):
		due.Sending[kind] = append(due.Sending[kind], Suspect{b.head, b.history})
	case !relay.Owns(b.head.Lease): // The lease was lost during the suspect's attempt.
		delete(s.blocks, b.head.Aggregate)
	case b.due.IsZero() || !relay.MayRetry(b.head, now):
		// The head waits for an operator, for its lease or for its type.
	case b.due.After(now):
		due.comesAt(b.due)
	case b.history.Due().After(now):
		due.comesAt(b.history.Due())
	default:
		due.Suspects[kind] = append(due.Suspects[kind], Suspect{b.head, b.history})
	}
}

// comesAt lowers d.Next to t, the time at which a block becomes due.
func (d *Due) comesAt(t time.Time) {
	if d.Next.IsZero() || t.Before(d.Next) {
		d.Next = t
	}
}
