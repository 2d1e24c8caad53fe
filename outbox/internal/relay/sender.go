package relay

import (
	"context"
	"errors"
	"log/slog"
	"math"
	"sync"
	"time"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/brokers/relayhint"
	"github.com/semel-go/semel/internal/redact"
	"github.com/semel-go/semel/internal/tables/activity"
	"github.com/semel-go/semel/outbox/internal/blame"
	"github.com/semel-go/semel/outbox/internal/blocked"
)

var (
	errAttemptTimeout = errors.New("attempt timeout")
	errNoAnswer       = errors.New("the publisher returned no result for this message")

	// errHeldBack is the answer for an event behind one that failed.
	errHeldBack = errors.New("an earlier event of its aggregate failed")
)

// sender publishes the queued events. Each aggregate type has a queue, its stream, and each stream
// with events has a goroutine.
//
// The events of an aggregate must reach the broker in order. If the publisher keeps the order
// within a batch, the sender gives it one batch after another. Otherwise the sender publishes
// single events concurrently, but never two of one aggregate.
type sender struct {
	*env
	state    *state
	results  *resultQueue
	activity *activity.Recorder
	retries  blame.Retries // retries has the settings for the delay after a failure.
	letters  *letterCheck  // letters refuses dead letters that would go where ordinary events go.

	publisher handler.Publisher
	ordered   bool // ordered is set if the publisher keeps the order within a batch.
	atOnce    int  // atOnce is how many events the publisher sends at once.

	// work is the context of all attempts. [run.publish] sets it.
	work       context.Context //nolint:containedctx // The reader starts attempts, and they outlive its context.
	goroutines sync.WaitGroup
}

func newSender(env *env, shared *state, publisher handler.Publisher, results *resultQueue, history *activity.Recorder) *sender {
	atOnce := math.MaxInt
	if limited, ok := publisher.(handler.LimitedPublisher); ok {
		atOnce = max(1, limited.AtOnce())
	}
	return &sender{
		env:       env,
		state:     shared,
		results:   results,
		activity:  history,
		retries:   blame.Retries{Delay: env.cfg.RetryDelay, MaxDelay: env.cfg.RetryMaxDelay, MaxAge: env.cfg.MaxAge},
		letters:   newLetterCheck(env, relayhint.DestinationOf(publisher)),
		publisher: publisher,
		ordered:   keepsOrder(publisher),
		atOnce:    atOnce,
	}
}

func keepsOrder(publisher handler.Publisher) bool {
	ordered, ok := publisher.(handler.OrderedPublisher)
	return ok && ordered.KeepsOrder()
}

// streamCapacity returns how many events a queue for this publisher takes.
func streamCapacity(cfg Config, publisher handler.Publisher) int {
	if keepsOrder(publisher) {
		return 4 * cfg.Batch
	}
	return max(cfg.Window, cfg.Batch)
}

// startStreams starts or wakes the goroutines of the streams. The caller holds state.mu.
func (s *sender) startStreams() {
	serve := s.serveInParallel
	if s.ordered {
		serve = s.serveInOrder
	}
	for _, stream := range s.state.streams.byKind {
		switch {
		case stream.running:
			stream.changed.send()
		case len(stream.queue) > 0 && !s.state.stopped:
			stream.running = true
			s.goroutines.Go(func() { serve(stream) })
		}
	}
}

// stop empties the queues, and waits for the attempts in progress. The attempt timeout
// bounds that wait.
func (s *sender) stop() {
	s.state.mu.Lock()
	s.state.stopped = true
	for _, stream := range s.state.streams.byKind {
		s.state.skipQueue(stream)
	}
	s.state.mu.Unlock()
	s.goroutines.Wait()
}

// serveInOrder publishes a stream batch by batch, until it is empty.
func (s *sender) serveInOrder(stream *stream) {
	for {
		batch := s.takeBatch(stream, s.cfg.Batch)
		if len(batch) == 0 {
			return
		}
		s.attempt(stream, batch)
	}
}

// takeBatch takes the next batch of new events. If there is none, the stream is no longer running. It
// first drops the queued events that must no longer be sent, and starts the queued retries.
func (s *sender) takeBatch(stream *stream, n int) []*event {
	s.state.mu.Lock()
	defer s.state.mu.Unlock()
	s.state.prune(stream, time.Now())
	s.startRetries(stream)
	batch := stream.takeNew(n)
	stream.running = len(batch) > 0
	s.askForMore(stream)
	return batch
}

// startRetries sends a batch of retries in its own goroutine. Retries often hang until their
// timeout, and new events must not wait for that. The caller holds state.mu.
func (s *sender) startRetries(stream *stream) {
	batch := stream.takeRetries(s.cfg.Batch, func(e *event) bool { return s.state.blocked.HistoryOf(e.ref()).NeedsOwnBatch() })
	if len(batch) == 0 {
		return
	}
	s.goroutines.Go(func() {
		s.attempt(stream, batch)
		s.state.mu.Lock()
		defer s.state.mu.Unlock()
		clear(stream.inFlight) // With an ordered publisher, it lists only this batch of retries.
		s.startStreams()
	})
}

// serveInParallel publishes single events concurrently, at most one per aggregate.
func (s *sender) serveInParallel(stream *stream) {
	// The goroutines are reused, because each new one would have to grow its stack again.
	next := make(chan *event)
	defer close(next)
	for {
		free, running := s.takeFree(stream)
		if !running {
			return
		}
		for _, e := range free {
			select {
			case next <- e: // An idle goroutine has taken the event.
			default:
				s.goroutines.Go(func() { s.attemptEach(stream, next) })
				next <- e
			}
		}
		<-stream.changed // An attempt is in progress, so a signal follows.
	}
}

// attemptEach publishes single events, one after another, until events is closed.
func (s *sender) attemptEach(stream *stream, events <-chan *event) {
	for e := range events {
		s.attempt(stream, []*event{e})
		s.state.mu.Lock()
		delete(stream.inFlight, e.aggregate)
		s.state.mu.Unlock()
		stream.changed.send()
	}
}

// takeFree takes the events that may start now. If no event is in flight afterwards,
// the stream is no longer running.
func (s *sender) takeFree(stream *stream) (free []*event, running bool) {
	s.state.mu.Lock()
	defer s.state.mu.Unlock()
	s.state.prune(stream, time.Now())
	free = stream.takeFree(s.window())
	stream.running = len(stream.inFlight) > 0
	s.askForMore(stream)
	return free, stream.running
}

// window returns how many events of one stream may be in flight with an unordered publisher. The
// running streams share the publisher's limit equally. The caller holds state.mu.
func (s *sender) window() int {
	return min(s.cfg.Window, max(1, s.atOnce/max(1, s.state.streams.running())))
}

// askForMore wakes the reader if it has skipped events that now fit. The caller holds state.mu.
func (s *sender) askForMore(stream *stream) {
	if s.state.position.Detached(stream.kind) && s.state.streams.isHalfEmpty(stream) {
		s.state.wakeReader.send()
	}
}

// send gives the valid events of a batch to the publisher, and returns an answer for
// each event of the batch. A nil answer is the broker's confirmation.
func (s *sender) send(batch []*event) []error {
	ctx, cancel := context.WithTimeoutCause(s.work, s.cfg.AttemptTimeout, errAttemptTimeout)
	defer cancel()
	answers := s.validate(ctx, batch)
	msgs := make([]*handler.Message, 0, len(batch))
	for i, e := range batch {
		if answers[i] == nil {
			msgs = append(msgs, e.msg)
		}
	}
	if len(msgs) == 0 {
		return answers
	}
	ctx = relayhint.WithAttemptTimeout(ctx, s.cfg.AttemptTimeout)
	published := s.publisher.Publish(ctx, msgs)

	// published has an answer only for each event that was sent, in the same order.
	for i := range answers {
		switch {
		case answers[i] != nil:
			// The event was not sent.
		case len(published) == 0:
			answers[i] = errNoAnswer
		default:
			answers[i], published = redact.URLs(published[0]), published[1:]
		}
	}
	s.logOvertaking(batch, answers)
	return answers
}

// logOvertaking logs an error if the publisher has confirmed an event although an earlier event of
// its aggregate failed. That breaks the contract of [handler.OrderedPublisher], and the relay
// cannot undo it.
func (s *sender) logOvertaking(batch []*event, answers []error) {
	failed := make(map[blocked.Aggregate]string)
	for i, e := range batch {
		if answers[i] != nil {
			failed[e.aggregate] = e.msg.ID
		} else if id, ok := failed[e.aggregate]; ok {
			s.log.Error("publisher confirmed an event although an earlier event of its aggregate failed: they are out of order",
				slog.String("event_id", e.msg.ID), slog.String("failed_event_id", id))
			return
		}
	}
}

// validate decodes payloads within half of the attempt timeout, calls the user's validator, and checks the
// route of dead letters. It returns an error for each event that must not be sent. That includes
// the events after a rejected event of their aggregate.
func (s *sender) validate(ctx context.Context, batch []*event) []error {
	if s.cfg.Codec != nil {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, s.cfg.AttemptTimeout/2)
		defer cancel()
	}
	errs := make([]error, len(batch))
	rejected := make(map[blocked.Aggregate]bool)
	for i, e := range batch {
		if rejected[e.aggregate] {
			errs[i] = errHeldBack
			continue
		}
		errs[i] = e.decode(ctx, s.cfg.Codec)
		if errs[i] == nil && s.cfg.Validate != nil {
			errs[i] = redact.URLs(s.cfg.Validate(e.msg))
		}
		if errs[i] == nil {
			errs[i] = s.letters.admit(ctx, e)
		}
		if errs[i] != nil {
			rejected[e.aggregate] = true
		}
	}
	return errs
}
