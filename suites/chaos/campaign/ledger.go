package campaign

import (
	"fmt"
	"sync"

	"github.com/semel-go/semel/outbox"
	"github.com/semel-go/semel/suites/chaos/wire"
)

// ledger records the events committed to the outbox and those seen at the
// broker. It is safe for concurrent use.
type ledger struct {
	mu        sync.Mutex // guards the fields below
	committed map[string]bool

	// seen holds the events that were read back, in the broker's order.
	seen []seenEvent

	distinct map[string]bool
}

// seenEvent is one copy of an event at the broker.
type seenEvent struct {
	id, aggregate string
	version       int64
}

func newLedger() *ledger {
	return &ledger{committed: map[string]bool{}, distinct: map[string]bool{}}
}

func (l *ledger) recordCommitted(events []outbox.Event) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, e := range events {
		l.committed[e.ID] = true
	}
}

func (l *ledger) recordSeen(e seenEvent) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.seen = append(l.seen, e)
	l.distinct[e.id] = true
}

// counts returns how many events were committed, how many of them were seen,
// and how many copies in all.
func (l *ledger) counts() (committed, distinct, copies int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return len(l.committed), len(l.distinct), len(l.seen)
}

func (l *ledger) backlog() int {
	committed, distinct, _ := l.counts()
	return committed - distinct
}

// RelayCounts counts the outcomes of events.
type RelayCounts struct {
	// Events counts the committed events. For a point, it counts those in flight at its kills.
	Events int

	// Repeats counts copies beyond the first. Stray counts the repeats that
	// neither a kill nor a missing confirmation explains.
	Repeats, Stray int

	// Lost counts the committed events that never reached the broker.
	Lost int

	// Reordered counts the events that first arrived after a later one of the same aggregate.
	Reordered int

	// Phantom counts the events that reached the broker and never committed.
	Phantom int
}

// compare checks the seen events against the committed ones. suspects maps each
// event that may repeat to its kill point, or to "" for another cause.
func (l *ledger) compare(suspects map[string]wire.Point) (total RelayCounts, points map[wire.Point]*RelayCounts, notes []string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	points = map[wire.Point]*RelayCounts{}
	count := func(id string, add func(*RelayCounts)) {
		add(&total)
		if at := suspects[id]; at != "" {
			add(points[at])
		}
	}
	note := func(format string, args ...any) {
		if len(notes) < maxNotes {
			notes = append(notes, fmt.Sprintf(format, args...))
		}
	}
	for _, at := range suspects {
		if at != "" {
			if points[at] == nil {
				points[at] = &RelayCounts{}
			}
			points[at].Events++
		}
	}
	total.Events = len(l.committed)
	highest, first := map[string]int64{}, map[string]bool{}
	for _, e := range l.seen {
		_, suspected := suspects[e.id]
		switch {
		case !l.committed[e.id]:
			count(e.id, func(c *RelayCounts) { c.Phantom++ })
			note("phantom: event %s of %s was never committed", e.id, e.aggregate)
		case first[e.id]:
			count(e.id, func(c *RelayCounts) { c.Repeats++ })
			if !suspected {
				total.Stray++
				note("stray: event %s, version %d of %s, was sent twice without a kill", e.id, e.version, e.aggregate)
			}
		case e.version < highest[e.aggregate]:
			count(e.id, func(c *RelayCounts) { c.Reordered++ })
			note("reordered: version %d of %s came after %d", e.version, e.aggregate, highest[e.aggregate])
		default:
			highest[e.aggregate] = e.version
		}
		first[e.id] = true
	}
	for id := range l.committed {
		if !first[id] {
			count(id, func(c *RelayCounts) { c.Lost++ })
			note("lost: event %s was never seen", id)
		}
	}
	return total, points, notes
}
