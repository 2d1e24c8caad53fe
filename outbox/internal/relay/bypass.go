package relay

import (
	"maps"
	"slices"
	"time"

	"github.com/semel-go/semel/outbox/internal/blocked"
)

// A publisher that keeps no order gets only one event of each aggregate at a time. If a few
// aggregates have a long backlog, their events fill the queue of their type. The publisher is then
// almost idle, while the events of other aggregates wait in the table.
//
// A bypass solves that. The reader removes most events of those few aggregates from the queue, and
// ignores their rows while it scans the table for other aggregates. Each type's [stream], which holds
// its queue, has one bypass. [reader.plan] updates the bypass before each poll.
//
// The order is kept: when the bypass ends, the reader first returns to the earliest event that it
// has removed or ignored.

const (
	// bypassAfter is how long a queue must stay too full for another read before a bypass begins. A
	// queue that drains sooner needs none.
	bypassAfter = 500 * time.Millisecond

	// A bypass is expensive, because it scans the whole backlog. So the reader pauses for
	// bypassPauseFactor times the duration of that scan before it begins the next bypass. The shorter
	// of the last two scans counts, because one of them may have waited for the end of an outage.
	bypassPauseFactor = 5

	// bypassPoll is the delay between the reader's checks during a bypass.
	bypassPoll = 100 * time.Millisecond
)

// bypass is the aggregates of one type that the reader passes over. Its zero value has none.
type bypass struct {
	// from has the lowest seq that the reader has removed or ignored, for each bypassed aggregate.
	from map[blocked.Aggregate]int64

	began      time.Time
	took       time.Duration // took is the duration of the scan, once that has ended.
	tookBefore time.Duration // tookBefore is the same for the previous bypass.

	notBefore time.Time // notBefore is the earliest start of the next bypass.
}

// passesOver reports whether the event's aggregate is bypassed. If so, it makes sure that the
// reader returns to the event when the bypass ends.
func (b *bypass) passesOver(e blocked.Event) bool {
	from, bypassed := b.from[e.Aggregate]
	if bypassed && e.Seq < from {
		b.from[e.Aggregate] = e.Seq
	}
	return bypassed
}

func (b *bypass) postpone(until time.Time) {
	if until.After(b.notBefore) {
		b.notBefore = until
	}
}

// planBypass begins, widens or ends the bypass of a type. The caller holds state.mu, and no read is in progress.
func (r *reader) planBypass(p *plan, stream *stream, now time.Time) {
	s, b := r.state, &stream.bypass

	// A detached type has events in the table that the reader has skipped. isFull says that the reader cannot
	// fetch them, because the queue has too little room.
	isFull := s.position.Detached(stream.kind) && !s.streams.isHalfEmpty(stream)
	switch {
	case !isFull, b.notBefore.IsZero(): // The wait of bypassAfter begins, or begins again.
		b.postpone(now.Add(bypassAfter))
	case b.from == nil && now.Before(b.notBefore): // The queue is full, but it is too early for a bypass.
		p.wakeAt(b.notBefore, now)
	default: // The bypass begins or widens, unless trimQueue refuses. A trimmed queue has room again.
		isFull = !r.trimQueue(stream, now)
	}
	if b.from == nil {
		return
	}

	// A bypass is in progress. It ends once its scan is over and a bypassed aggregate needs more events.
	// The scan is over when the reader has caught up with the skipped events, or cannot go on because the
	// queue stays full or the stream backs off.
	p.wakeAt(now.Add(bypassPoll), now)
	isScanning := s.position.Detached(stream.kind) && !isFull && !stream.backsOff(now)
	if b.took == 0 && !isScanning {
		b.took = now.Sub(b.began)
	}
	if b.took > 0 && b.needsRefill(stream) {
		s.position.Revisit(stream.kind, slices.Min(slices.Collect(maps.Values(b.from))))
		pause := max(bypassAfter, bypassPauseFactor*min(b.took, b.tookBefore))
		*b = bypass{notBefore: now.Add(pause), tookBefore: b.took}
	}
}

// trimQueue shortens a queue to a quarter of its capacity, and bypasses the aggregates whose events
// it has removed. It does nothing and reports false if the queue has enough aggregates to keep the
// publisher busy, or if too many are queued or bypassed already.
func (r *reader) trimQueue(stream *stream, now time.Time) bool {
	s, b := r.state, &stream.bypass
	aggregates, kept := len(stream.queued()), max(s.streams.capacity/4, 1)
	if aggregates >= r.sender.window() || aggregates > kept || len(b.from) >= kept {
		return false
	}

	// Each aggregate may keep the same number of its first events. places counts its events so far.
	places := make(map[blocked.Aggregate]int)
	stream.queue = slices.DeleteFunc(stream.queue, func(e *event) bool {
		places[e.aggregate]++
		if places[e.aggregate] <= kept/aggregates {
			return false
		}
		if b.from == nil {
			b.from, b.began = make(map[blocked.Aggregate]int64), now
		}
		if !b.passesOver(e.ref()) {
			b.from[e.aggregate] = e.seq
		}
		s.memory.drop(e)
		return true
	})
	return true
}

// needsRefill reports whether a bypassed aggregate has no more events in the queue.
func (b *bypass) needsRefill(stream *stream) bool {
	queued := stream.queued()
	for a := range b.from {
		if !queued[a] {
			return true
		}
	}
	return false
}
