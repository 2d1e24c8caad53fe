package rabbitmq

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/brokers/relayhint"
)

// This file keeps one queue that confirms nothing, such as a quorum queue without a majority, from
// blocking the publisher. Reconnecting alone does not help: a single message to that queue can block the new
// channel too, and some hundreds make the broker stop reading the connection.
//
// A route is an exchange with a routing key. When the publisher closes a connection because confirms
// are overdue, it marks the routes of the unconfirmed messages as silent. A silent route gets one
// message at a time, the trial, on a separate channel. The mark ends when the broker confirms or
// returns a trial, or closes the channel because of it.

const (
	// maxSilent bounds the number of silent routes, because a routing key may hold an id. At this limit, all
	// of them are forgotten.
	maxSilent = 10_000

	// trialWait is how long the other messages of a route wait for its trial, counted from the trial's start.
	// After that time they fail at once.
	trialWait = time.Second

	// trialTimeout ends a trial whose confirm may be lost. It is long, because a blocked channel does not
	// answer the request to close it, and the publisher then closes the whole connection.
	trialTimeout = 5 * time.Minute
)

var errSilentRoute = handler.BrokerDown(fmt.Errorf("%w: a queue of this route is not confirming messages", relayhint.ErrPartial))

// silentRoutes holds the routes whose confirms were overdue. Its zero value is empty. It is safe for concurrent use.
type silentRoutes struct {
	mu sync.Mutex // guards the fields below

	// trials has an entry for each silent route: the start of its trial, or zero while it has none. The key is
	// the route as text, from [outgoing.place].
	trials map[string]time.Time

	// changed is closed at the next change. It may be nil.
	changed chan struct{}
}

// admit decides whether out may be sent now. If another message is the trial of its route, out must wait, and
// otherTrial is the start of that trial. Otherwise otherTrial is zero. The answer holds until changed is closed.
//
// If the route is silent and has no trial, out becomes its trial. The caller must then end it with set.
func (s *silentRoutes) admit(out *outgoing) (otherTrial time.Time, changed <-chan struct{}) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.changed == nil {
		s.changed = make(chan struct{})
	}
	if len(s.trials) == 0 {
		return time.Time{}, s.changed
	}
	if began, isSilent := s.trials[out.place()]; !isSilent || !began.IsZero() {
		return began, s.changed
	}
	out.isTrial, s.trials[out.place()] = true, time.Now()
	return time.Time{}, nil
}

// noteSent sets the start of a trial to now, because the trial may have waited for a connection.
func (s *silentRoutes) noteSent(out *outgoing) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.trials[out.place()] = time.Now()
	s.announce()
}

// set notes whether the route of out is silent, and ends its trial.
func (s *silentRoutes) set(out *outgoing, isSilent bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.trials == nil || len(s.trials) >= maxSilent {
		s.trials = make(map[string]time.Time)
	}
	if isSilent {
		s.trials[out.place()] = time.Time{}
	} else {
		delete(s.trials, out.place())
	}
	s.announce()
}

func (s *silentRoutes) announce() {
	if s.changed != nil {
		close(s.changed)
		s.changed = nil
	}
}

// noteSilentRoutes marks the route of each unconfirmed message as silent. The publisher calls it
// before it closes a connection whose confirms are overdue.
func (w *window) noteSilentRoutes() {
	for _, s := range w.pending {
		if !s.confirm.Acked() {
			w.silent.set(s.outgoing, true)
		}
	}
}

// startTrial sends a trial on a channel of its own. A goroutine awaits its result, at most until the connection ends.
func (w *window) startTrial(out *outgoing) {
	if err := w.checkHeaders(out); err != nil {
		w.silent.set(out, true) // the trial ends unsent, so the route stays silent
		out.result <- err
		return
	}
	w.silent.noteSent(out)
	w.flight.add()
	go func() {
		defer w.flight.done()
		err := runTrial(w.ch.conn, out)
		isAnswered := err == nil || errors.Is(err, ErrUnroutable) || causedByMessage(err)
		w.silent.set(out, !isAnswered)

		// A success stays a success, because Unavailable returns nil for nil.
		if !errors.Is(err, ErrUnroutable) && !errors.Is(err, ErrNotConfirmed) {
			err = handler.Unavailable(err) // if the message is the cause, its retry on the shared channel shows that
		}
		out.result <- err
	}()
}

// runTrial publishes out on a new channel, and waits for the broker's answer. It returns nil for a confirm.
func runTrial(conn *connection, out *outgoing) error {
	ch, err := conn.channel()
	if err != nil {
		return err
	}
	defer func() { _ = ch.do("close the channel", ch.Close) }()
	returns := ch.NotifyReturn(make(chan amqp.Return, 1))
	if err := ch.do("enable confirms", func() error { return ch.Confirm(false) }); err != nil {
		return err
	}

	// The flag mandatory is true, so the broker returns a message that reaches no queue.
	confirm, err := ch.PublishWithDeferredConfirm(out.exchange, out.key, true, false, out.message)
	if err != nil {
		return fmt.Errorf("send a message: %w", err)
	}
	ctx, cancel := context.WithTimeout(context.Background(), trialTimeout)
	defer cancel()
	switch isAcked, err := confirm.WaitContext(ctx); {
	case err != nil:
		return fmt.Errorf("wait for the broker's confirm: %w", err)
	case len(returns) > 0:
		return out.unroutable(replyOf(<-returns))
	case isAcked:
		return nil
	case ch.IsClosed():
		<-ch.lost
		return fmt.Errorf("%w: %w", errConnectionLost, ch.err)
	}
	return ErrNotConfirmed
}
