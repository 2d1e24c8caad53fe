package relay

import (
	"maps"
	"slices"
	"time"

	"github.com/semel-go/semel/outbox/internal/blocked"
)

// An unordered publisher gets one event of each aggregate at a time. So the backlog of a few
// aggregates can fill their type's queue, while the publisher is almost idle. The reader then
// bypasses these aggregates for a while, and finds the events behind them.
//
// That keeps the rule of package position. The reader takes no event of a bypassed aggregate
// before it has returned to the first one that it passed over.

const (
	// bypassAfter is how long a queue must have been too full for a read. A quick queue needs no bypass.
	bypassAfter = 500 * time.Millisecond

	// A bypass scans the whole backlog. The next one waits bypassPauseFactor times as long as that took.
	bypassPauseFactor = 5

	// bypassPoll is the delay between the reader's checks during a bypass.
	bypassPoll = 100 * time.Millisecond
)

// bypass is the aggregates of one type that the reader passes over. Its zero value has none.
type bypass struct {
	// from has the first seq that each of them has outside memory.
	from map[blocked.Aggregate]int64

	began time.Time
	took  time.Duration // took is the duration of the scan, once that has ended.

	notBefore time.Time // notBefore is the earliest start of the next bypass.
}

// passesOver reports whether the event's aggregate is bypassed, and then remembers the event.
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
	isFull := s.position.Detached(stream.kind) && !s.streams.isHalfEmpty(stream)
	switch {
	case !isFull, b.notBefore.IsZero():
		b.postpone(now.Add(bypassAfter))
	case b.from == nil && now.Before(b.notBefore):
		p.wakeAt(b.notBefore, now)
	default:
		isFull = !r.trimQueue(stream, now)
	}
	if b.from == nil {
		return
	}
	p.wakeAt(now.Add(bypassPoll), now)
	isScanning := s.position.Detached(stream.kind) && !isFull && !stream.backsOff(now)
	if b.took == 0 && !isScanning {
		b.took = now.Sub(b.began)
	}
	if b.took > 0 && b.needsRefill(stream) {
		s.position.Revisit(stream.kind, slices.Min(slices.Collect(maps.Values(b.from))))
		*b = bypass{notBefore: now.Add(max(bypassAfter, bypassPauseFactor*b.took))}
	}
}

// trimQueue cuts a queue to a quarter, and bypasses the aggregates that have lost events. It reports
// false if the queue has enough aggregates to keep the publisher busy.
func (r *reader) trimQueue(stream *stream, now time.Time) bool {
	s, b := r.state, &stream.bypass
	aggregates, kept := len(stream.queued()), max(s.streams.capacity/4, 1)
	if aggregates >= r.sender.window() || aggregates > kept || len(b.from) >= kept {
		return false
	}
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
