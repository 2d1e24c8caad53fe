package relay

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"github.com/semel-go/semel/breaker"
)

// This file slows down a stream, the queue of one aggregate type, when its destination seems
// unavailable. The events spend no attempt meanwhile. There are three means:
//
//   - While the cause is unclear, the stream searches: it tries other aggregates, to learn whether
//     only some events fail.
//   - After searchStep such failures in a row, or at once if it does not search, the stream backs
//     off: it empties its queue, and takes no events for a growing delay.
//   - If the broker stays unavailable, the stream's circuit breaker opens, and allows only trial
//     calls.

// slowDown decides whether a stream backs off after an attempt with failures. The caller holds
// state.mu.
func (s *sender) slowDown(o *outcome) {
	// A search goes on at full speed as long as the broker confirms other events.
	stream := o.stream
	if o.outage == nil || o.confirmed > 0 && stream.searching {
		return
	}
	// An unavailable encryption key slows the stream down too, but it is not reported as the broker's outage.
	if !lacksKey(o.outage) {
		s.reportOutage(stream, o.outage)
	}
	if stream.searching && stream.searched < searchStep {
		stream.nextTrial = time.Now().Add(stream.backoff.NextBackOff())
		return
	}
	stream.searched = 0
	s.backOff(stream)
}

// reportOutage counts and logs an outage. The caller holds state.mu.
func (s *sender) reportOutage(stream *stream, err error) {
	s.counters.outages.Add(1)
	s.activity.BrokerFailed(stream.kind, err)
	now := time.Now()
	alreadyLogged := stream.backsOff(now) || now.Before(stream.nextTrial) || stream.breaker.State() != breaker.Closed
	if !alreadyLogged {
		s.log.Warn("relay could not publish: retrying after backoff; not counted as an attempt",
			slog.String("aggregate_type", stream.kind), slog.Any("error", err))
	}
}

// backOff empties a stream's queue, and keeps new events out for a while. The caller holds state.mu.
func (s *sender) backOff(stream *stream) {
	stream.backoffUntil = time.Now().Add(stream.backoff.NextBackOff())
	s.state.skipQueue(stream)
	s.state.wakeReader.send()
}

// postpone drops a batch that the breaker has rejected. The reader reads it again after a backoff.
func (s *sender) postpone(stream *stream, batch []*event) {
	s.state.mu.Lock()
	defer s.state.mu.Unlock()
	for _, e := range batch {
		s.state.skip(e)
	}
	s.backOff(stream)
}

// errNoBroker tells a stream's breaker that an attempt has failed. The events have the real errors.
var errNoBroker = errors.New("broker unavailable")

// askBreaker reports whether a stream may make an attempt. The caller must then report whether the
// broker was available. A searching stream may send even if its breaker is open, because
// [sender.slowDown] limits its rate.
func (s *sender) askBreaker(stream *stream) (report func(available bool), allowed bool) {
	s.state.mu.Lock()
	b, searching := stream.breaker, stream.searching
	s.state.mu.Unlock()
	call, err := b.Start()
	if err != nil {
		return func(bool) {}, searching
	}
	return func(available bool) {
		var failure error
		if !available {
			failure = errNoBroker
		}
		_ = call.Done(context.Background(), failure) // Done only wraps failure
	}, true
}

// resetBreaker replaces an open breaker when a searching stream has published an event. The breaker
// has not seen that attempt, and would stay open although the broker works.
func (s *sender) resetBreaker(stream *stream) {
	s.state.mu.Lock()
	disproved := stream.searching && !stream.judge.InOutage() && stream.breaker.State() != breaker.Closed
	if disproved {
		stream.breaker = newBreaker(stream.kind, s.log)
	}
	s.state.mu.Unlock()
	if disproved {
		logBreaker(s.log, stream.kind, breaker.Open, breaker.Closed)
	}
}

func newBreaker(kind string, log *slog.Logger) *breaker.Breaker {
	return breaker.New("outbox "+kind, breaker.Config{
		OpenMax:  2 * time.Second, // The stream resumes soon after the broker recovers.
		OnChange: func(from, to breaker.State) { logBreaker(log, kind, from, to) },
	})
}

// logBreaker logs the start and the end of an outage.
func logBreaker(log *slog.Logger, kind string, from, to breaker.State) {
	switch {
	case from == breaker.Closed:
		log.Error("relay cannot publish: circuit breaker open; events stay in the outbox, and the outage is not counted as an attempt", slog.String("aggregate_type", kind))
	case to == breaker.Closed:
		log.Info("relay resumed publishing", slog.String("aggregate_type", kind))
	}
}
