package relay

import (
	"slices"
	"sync"
	"time"

	"github.com/semel-go/semel/outbox/internal/blocked"
	"github.com/semel-go/semel/outbox/internal/lease"
	"github.com/semel-go/semel/outbox/internal/position"
)

// maxBytes limits the size of the events in memory. The reader waits above it.
const maxBytes = 64 << 20

// state is shared by the four components of a relay. The keeper acquires and renews the leases. The reader
// reads events from the table in the order of seq, their number from the outbox's sequence. The sender
// publishes them, and the recorder writes the results to the table.
//
// One mutex guards the parts of state, because the order of events depends on changing them together. For
// example, when the sender drops an unpublished event, the reader's position must go back to it in the same
// step. Otherwise the reader could take a later event of that aggregate first.
//
// The methods of state make such combined changes. Their caller holds mu.
type state struct {
	wakeReader signal

	// blockRows is held while the recorder writes a failure to its row, and while the reader loads such
	// rows. So the reader never replaces an entry of blocked with an older row. It is taken before mu.
	blockRows sync.Mutex

	mu         sync.Mutex        // mu guards the fields below. It is never held across a statement or a publish.
	leases     lease.Table       // leases has the shards that this relay owns.
	position   position.Position // position is where the reader continues in the table.
	blocked    *blocked.Set      // blocked has the aggregates that wait behind a failed event.
	memory     memory            // memory has the events that were read and are not finished.
	streams    streams           // streams has a queue for each aggregate type.
	stopped    bool              // stopped is set at shutdown: no further attempt starts.
	readerFull bool              // readerFull is set while the reader waits for events to finish.
}

func newState(env *env, streamCapacity int) *state {
	return &state{
		wakeReader: newSignal(),
		blocked:    blocked.NewSet(blocked.LimitsOf(env.cfg.MaxBlocked)),
		memory:     newMemory(),
		streams:    newStreams(streamCapacity, env.log),
	}
}

// gain adds leases, which the reader then reads from the start.
func (s *state) gain(grants *lease.Grants, deadline time.Time) {
	if grants.Leases() == 0 {
		return
	}
	s.blocked.Forget(grants.Leases())
	s.leases.Add(grants, deadline)
	s.position.Invalidate() // The leases may be those of the last poll, lost and regained since.
	s.wakeReader.send()
}

// giveUp removes leases. Their events may still be in memory. But the epoch of a lease rises with each
// new owner, and the database rejects a result that is written under an older epoch.
func (s *state) giveUp(leases lease.Set) {
	if leases == 0 {
		return
	}
	s.leases.Drop(leases)
	s.blocked.Forget(leases)
}

// passOverLease is called when an event is dropped because its lease has expired or is being given
// up. The lease may become usable again, so the reader must start over at seq 0.
func (s *state) passOverLease() {
	s.position.Invalidate()
	s.wakeReader.send()
}

// offer reports whether an event that a cursor has found may enter its queue. If not,
// no later event of its aggregate enters before the reader has returned to this one.
func (s *state) offer(c position.Cursor, e blocked.Event, now time.Time) bool {
	// The cursor may pass an event that is in memory already. It may also pass one that waits behind a failed
	// event, or whose type has too many blocked aggregates, because the reader returns when that wait ends.
	known := s.memory.at(e.Seq)
	isRead := known != nil && known.id == e.ID
	if s.stopped || isRead || s.blocked.Stops(e.Aggregate.Kind) || s.blocked.Holds(e.Aggregate, e.Seq) {
		return false
	}
	stream := s.streams.of(e.Aggregate.Kind)
	if stream.bypass.passesOver(e) { // The aggregate has a long backlog and lets others pass, see [bypass].
		return false
	}
	// After the sequence was lowered, another event may have this seq. It must leave memory first.
	room := known == nil && len(stream.queue) < s.streams.capacity && !stream.backsOff(now)
	// If the event must wait, Offer also notes its seq, so that the reader returns to it.
	return s.position.Offer(c, e.Aggregate.Kind, e.Seq, room)
}

// admit puts an event at the end of its type's queue.
func (s *state) admit(e *event) {
	s.memory.add(e)
	stream := s.streams.of(e.aggregate.Kind)
	stream.queue = append(stream.queue, e)
}

// prune drops the queued events whose lease is no longer valid, or whose aggregate is blocked. It
// drops them all at once: if one stayed until its aggregate or lease resumed, it would overtake a
// dropped event.
func (s *state) prune(stream *stream, now time.Time) {
	stream.queue = slices.DeleteFunc(stream.queue, func(e *event) bool {
		switch {
		case !s.leases.MaySend(e.grant, now):
			s.passOverLease()
		case e.retry || !s.blocked.Holds(e.aggregate, e.seq): // A retry is the blocking event itself, so it stays.
			return false
		}
		s.memory.drop(e)
		return true
	})
}

// skip drops an event that was not published. The reader reads it again before any later event of
// its type. For a retry no cursor moves, because the reader loads retries by their ids.
func (s *state) skip(e *event) {
	s.memory.drop(e)
	if !e.retry {
		s.position.Skip(e.aggregate.Kind, e.seq)
	}
}

// skipQueue skips all events of a queue.
func (s *state) skipQueue(stream *stream) {
	for _, e := range stream.queue {
		s.skip(e)
	}
	stream.queue = nil
}

// finish ends an event whose result needs no more writing. It wakes the reader if that waits for room in
// memory, or if the event was a retry, for which later events may wait.
func (s *state) finish(e *event) {
	e.recorded = true
	s.memory.finish(e)
	if e.retry || s.readerFull {
		s.wakeReader.send()
	}
}

// revisit returns the reader to the events that waited behind these failed events.
func (s *state) revisit(ended []blocked.Event) {
	for _, head := range ended {
		if kind := head.Aggregate.Kind; !s.blocked.Stops(kind) { // A stopped type is read from its start when it resumes.
			s.position.Revisit(kind, head.Seq)
		}
	}
}

// isFull reports whether memory has its limit of events or bytes. Each type may fill
// its queue, and three more queues' worth may be on the way to the broker or the table.
func (s *state) isFull() bool {
	return s.memory.count() >= (len(s.streams.byKind)+3)*s.streams.capacity || s.memory.bytes >= maxBytes
}

// InMemory implements [blocked.Relay].
func (s *state) InMemory(seq int64) bool { return s.memory.has(seq) }

// Owns implements [blocked.Relay].
func (s *state) Owns(id lease.ID) bool { return s.leases.Held().Has(id) }

// MayRetry implements [blocked.Relay].
func (s *state) MayRetry(head blocked.Event, now time.Time) bool {
	stream := s.streams.byKind[head.Aggregate.Kind]
	return s.leases.MayRead(head.Lease, now) && (stream == nil || !stream.backsOff(now))
}
