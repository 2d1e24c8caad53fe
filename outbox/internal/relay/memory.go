package relay

import (
	"github.com/semel-go/semel/outbox/internal/lease"
)

// memory holds the events that the relay is processing: queued, being sent, or being recorded.
// Their rows are still pending, so a read can return them again. The reader looks here to avoid
// taking an event twice. It finds an event by its seq, the number from the outbox's sequence.
type memory struct {
	bySeq map[int64]*event
	top   int64 // top is the highest seq that was ever added. Most new events are above it, and need no lookup.
	bytes int   // bytes is the size of all events.

	// finished has the events whose results are recorded. They stay until the next
	// poll, because a read in progress may still return their rows as pending.
	finished []*event
}

func newMemory() memory { return memory{bySeq: make(map[int64]*event)} }

func (m *memory) add(e *event) {
	m.bySeq[e.seq] = e
	m.top = max(m.top, e.seq)
	m.bytes += e.size
}

// at returns the event with this seq, or nil.
func (m *memory) at(seq int64) *event {
	if seq > m.top {
		return nil
	}
	return m.bySeq[seq]
}

func (m *memory) has(seq int64) bool { return m.at(seq) != nil }

// drop forgets an event whose row is still pending, so that it can be read again.
func (m *memory) drop(e *event) {
	delete(m.bySeq, e.seq)
	m.bytes -= e.size
}

func (m *memory) finish(e *event) { m.finished = append(m.finished, e) }

// dropFinished forgets the finished events. It must not be called during a read, which could then
// take them again.
func (m *memory) dropFinished() {
	for _, e := range m.finished {
		m.drop(e)
	}
	m.finished = m.finished[:0]
}

func (m *memory) count() int { return len(m.bySeq) }

func (m *memory) unfinished() int { return len(m.bySeq) - len(m.finished) }

// leases returns the leases that have events in memory.
func (m *memory) leases() (busy lease.Set) {
	for _, e := range m.bySeq {
		busy |= lease.SetOf(e.grant.Lease)
	}
	return busy
}
