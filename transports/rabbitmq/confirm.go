package rabbitmq

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"runtime"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"github.com/semel-go/semel/handler"
)

// This file is the publishing goroutine. It sends messages on one shared channel, and passes each
// confirm or return of the broker to the waiting call of Publish. A message that may make the broker
// close that channel is sent alone: see [isolation].

// otherProperties is the frame space reserved for properties other than
// headers: seven short strings and some numbers.
const otherProperties = 2_048

var errConnectionLost = errors.New("the connection ended before the broker confirmed it")

// run starts the publishing goroutine, which [Publisher.Close] ends in two stages. After p.stop, the
// goroutine makes no new connection, but still waits for its pending confirms. p.cancel ends that wait too,
// and closes the socket.
func (p *Publisher) run() {
	serving, stop := context.WithCancel(context.Background())
	working, cancel := context.WithCancel(context.Background())
	p.stop, p.cancel = stop, cancel
	go func() {
		defer close(p.done)
		defer cancel()
		defer stop()
		defer p.status.set(Stopped)
		supervisor := newSupervisor(p.config.link(), &p.status, nil) // a publisher retries every failure
		supervisor.unserved = p.topology.markTried
		_ = supervisor.run(serving, func(_ context.Context, conn *connection) error {
			defer context.AfterFunc(working, conn.kill)()
			return p.publish(working, conn, func(state State) { supervisor.setHealthy(working, state) })
		})
	}()
}

// window holds the unconfirmed messages of one channel.
type window struct {
	*Publisher
	*isolation // the messages to send alone; it outlasts the channel

	ch *channel

	// returns receives the messages that the broker could route to no queue. It is nil once it is closed.
	returns chan amqp.Return

	// pending holds the unconfirmed messages, in the order in which they were
	// sent.
	pending []*sentMessage

	// resend holds the messages to send alone on the next channel, in the same order. [window.interrupted]
	// fills it after the channel has closed.
	resend []*outgoing

	// unsent is the message whose sending failed, if any.
	unsent *outgoing

	// progressAt is when the wait for the next confirm began.
	progressAt time.Time

	// checked holds the exchanges that passed checkExchange.
	checked map[string]bool
}

// sentMessage is a message that waits for its confirm.
type sentMessage struct {
	*outgoing
	confirm *amqp.DeferredConfirmation

	// returned is the broker's reason if it returned the message. Otherwise it is
	// empty.
	returned string
}

// publishOnChannel sends offered messages until the channel closes, the
// publisher is closed or ctx ends. No other goroutine uses the channel.
func (p *Publisher) publishOnChannel(ctx context.Context, conn *connection, iso *isolation, setHealthy func(State)) error {
	ch, err := conn.channel()
	if err != nil {
		return err
	}
	// The buffer must never block the library's reader. At most Window messages
	// are unconfirmed, and each is returned at most once.
	returns := ch.NotifyReturn(make(chan amqp.Return, p.config.Window))
	w := &window{
		Publisher:  p,
		isolation:  iso,
		ch:         ch,
		returns:    returns,
		progressAt: time.Now(),
		checked:    map[string]bool{},
	}
	defer w.abandon()
	defer func() { _ = ch.do("close the channel", ch.Close) }()
	if err := p.declare(ch); err != nil {
		return err
	}
	if err := ch.do("enable confirms", func() error { return ch.Confirm(false) }); err != nil {
		return err
	}
	p.topology.accepted()

	// At each tick the loop checks for overdue confirms. The added nanosecond keeps the period above zero.
	stalled := time.NewTicker(p.config.RequestTimeout/4 + 1)
	defer stalled.Stop()
	// closing becomes nil once Close was called.
	closing := p.closing
	for {
		reason := conn.blocked.Load() // nil unless the broker blocks publishers
		if reason == nil {
			if err := w.sendAlone(); err != nil {
				return err
			}
		}
		if closing == nil && len(w.pending)+len(w.alone) == 0 {
			w.flight.wait(time.Now().Add(p.config.RequestTimeout)) // for messages on channels of their own: see [silentRoutes]
			return nil
		}

		// A nil channel turns off its case in the select below.
		offers := p.offers
		if reason != nil || closing == nil || !w.hasRoom() {
			offers = nil
		}
		var confirmed <-chan struct{}
		if len(w.pending) > 0 {
			confirmed = w.pending[0].confirm.Done()
		}
		setHealthy(w.state(reason))

		select {
		case out := <-offers:
			if err := w.acceptReady(out); err != nil {
				return err
			}
		case <-confirmed:
			// All are settled, or a full window would have room for only one message in each write.
			for w.oldestIsAnswered() {
				w.settle()
			}
		case r, open := <-w.returns:
			w.markReturned(r, open)
		case <-conn.unblocks:
			w.progressAt = time.Now()
			w.logBlocked(ctx, conn.blocked.Load())
		case <-stalled.C:
			if reason == nil && w.confirmIsOverdue() {
				w.noteSilentRoutes()
				conn.kill()
				<-ch.lost
				return fmt.Errorf("wait for confirms: none of %d within %s, connection closed", len(w.pending), p.config.RequestTimeout)
			}
		case <-closing:
			closing = nil
		case <-ch.lost:
			return fmt.Errorf("channel closed: %w", ch.err)
		case <-ctx.Done():
			return nil
		}
	}
}

// acceptReady accepts out and the other messages that are ready, and sends them in one write. It
// waits for no message. After an error, [window.abandon] gives the messages an unknown outcome.
func (w *window) acceptReady(out *outgoing) (err error) {
	conn := w.ch.conn
	conn.socket.begin()
	defer func() {
		if flushErr := conn.socket.flush(); flushErr != nil && err == nil {
			err = fmt.Errorf("send messages: %w", flushErr)
		}
	}()
	// Refused messages fill neither the window nor the socket, so the count needs its own bound.
	for taken := 1; out != nil; taken++ {
		if err := w.accept(out); err != nil {
			return err
		}
		// Once the socket has written, time may have passed. The confirms and Close must not wait
		// for a whole window of slow writes.
		if !conn.socket.isJoining() || conn.blocked.Load() != nil || !w.hasRoom() || taken == w.config.Window {
			return nil
		}
		out = w.takeReady()
	}
	return nil
}

// takeReady takes a message that is on offer, or returns nil. Under load, callers are often about to
// offer one, so it lets them run once. It does not delay a message that is the only unconfirmed one.
func (w *window) takeReady() *outgoing {
	for mayYield := len(w.pending) > 1; ; mayYield = false {
		select {
		case out := <-w.offers:
			return out
		default:
		}
		if !mayYield {
			return nil
		}
		runtime.Gosched()
	}
}

// hasRoom reports whether the window can accept another message.
func (w *window) hasRoom() bool {
	return !w.isolating() && len(w.pending) < w.config.Window
}

// confirmIsOverdue reports whether the broker has confirmed none of the pending
// messages within RequestTimeout.
func (w *window) confirmIsOverdue() bool {
	return len(w.pending) > 0 && !w.oldestIsAnswered() && time.Since(w.progressAt) > w.config.RequestTimeout
}

// oldestIsAnswered reports whether the oldest pending message can be settled.
func (w *window) oldestIsAnswered() bool {
	if len(w.pending) == 0 {
		return false
	}
	select {
	case <-w.pending[0].confirm.Done():
		return true
	default:
		return false
	}
}

func (w *window) state(blocked *string) State {
	if blocked != nil {
		return Blocked
	}
	return Publishing
}

func (w *window) logBlocked(ctx context.Context, reason *string) {
	if reason != nil {
		w.config.Logger.LogAttrs(ctx, slog.LevelWarn, "rabbitmq is blocking publishers; waiting", slog.String("reason", *reason))
		return
	}
	w.config.Logger.LogAttrs(ctx, slog.LevelInfo, "rabbitmq unblocked publishers")
}

// send sends one message. If only that message fails, send gives it its result and returns nil. A returned
// error means that the channel is unusable.
func (w *window) send(out *outgoing) error {
	if err := w.checkHeaders(out); err != nil {
		out.result <- err
		return nil
	}
	err := w.checkExchange(out.exchange)
	switch {
	case errors.Is(err, ErrExchangeRefused):
		out.result <- err
		return nil
	case err != nil:
		out.result <- handler.Unavailable(err)
		return err
	}
	if len(w.pending) == 0 {
		w.progressAt = time.Now()
	}
	// The message is mandatory (the argument true), so the broker returns it if no queue is bound for it.
	confirm, err := w.ch.PublishWithDeferredConfirm(out.exchange, out.key, true, false, out.message)
	if err != nil {
		w.unsent = out
		return fmt.Errorf("send a message: %w", err)
	}
	w.flight.add()
	w.pending = append(w.pending, &sentMessage{outgoing: out, confirm: confirm})
	return nil
}

// checkHeaders refuses headers that do not fit in one frame, because the broker would close the connection.
func (w *window) checkHeaders(out *outgoing) error {
	limit := w.ch.conn.maxHeaderSize()
	if size := encodedSize(out.message.Headers); limit > 0 && size > limit {
		return handler.Permanent(fmt.Errorf("headers of %d bytes exceed the broker's limit of %d", size, limit))
	}
	return nil
}

// settle reports the result of the oldest message. The broker returns an
// unroutable message before it confirms it, and the library keeps that order.
// Any return is therefore already in w.returns.
func (w *window) settle() {
	w.progressAt = time.Now()
	w.collect()
	s := w.pending[0]
	w.pending[0] = nil
	w.pending = w.pending[1:]
	w.finish(s)
}

// finish passes the result of s to its call of Publish, or keeps s for the next channel. The broker has
// answered s, or the channel has closed.
func (w *window) finish(s *sentMessage) {
	defer w.flight.done()
	switch {
	case s.returned != "":
		s.result <- s.unroutable(s.returned)
	case s.confirm.Acked():
		w.safeSize = max(w.safeSize, len(s.message.Body)) // payloads up to this size need not be sent alone
		s.result <- nil
	case w.ch.IsClosed(): // the library nacks all pending messages when the channel closes
		<-w.ch.lost
		w.interrupted(s.outgoing)
	default:
		s.result <- ErrNotConfirmed
	}
}

// unroutable returns the error for a message that the broker has returned with this reply.
//
// The delayed message exchange routes a message only after its x-delay. So it returns each such message, and
// still delivers it. AMQP does not reveal an exchange's type, so the header is the only sign of that plugin.
func (out *outgoing) unroutable(reply string) error {
	advice := "add the binding or correct the routing key; " +
		"if the event needs no subscriber, bind its key to a classic queue with x-max-length 0, which discards it"
	if _, isDelayed := out.message.Headers["x-delay"]; isDelayed {
		advice = "it has the header x-delay, but the plugin rabbitmq_delayed_message_exchange is not supported, " +
			"and delivers a duplicate for each attempt: use a timer (inbox.Timers) instead; with any other exchange, add the binding"
	}
	return fmt.Errorf("%w (the broker says %s): %s", ErrUnroutable, reply, advice)
}

func replyOf(r amqp.Return) string { return fmt.Sprintf("%d %s", r.ReplyCode, r.ReplyText) }

// collect processes the buffered returns without blocking.
func (w *window) collect() {
	for {
		select {
		case r, open := <-w.returns:
			w.markReturned(r, open)
		default:
			return
		}
	}
}

// markReturned marks the message that the broker returned. Returns arrive in
// send order, so among equal messages it marks the first unmarked one.
func (w *window) markReturned(r amqp.Return, open bool) {
	if !open {
		w.returns = nil // a nil channel is never ready
		return
	}
	for _, s := range w.pending {
		if s.returned == "" && s.matches(&r) {
			s.returned = replyOf(r)
			return
		}
	}
}

// matches reports whether r may be the return of s. A return has no delivery tag,
// so only its content identifies it.
func (s *sentMessage) matches(r *amqp.Return) bool {
	sameRoute := s.exchange == r.Exchange && s.key == r.RoutingKey
	return sameRoute && s.message.MessageId == r.MessageId && bytes.Equal(s.message.Body, r.Body)
}

// abandon resolves the pending messages of a closed channel. Each is confirmed, returned, failed with
// an unknown outcome, or queued to be sent alone on the next channel.
func (w *window) abandon() {
	<-w.ch.lost
	for w.returns != nil {
		r, open := <-w.returns
		w.markReturned(r, open)
	}
	for _, s := range w.pending {
		w.finish(s)
	}
	if w.unsent != nil {
		w.interrupted(w.unsent)
	}
	w.alone = append(w.resend, w.alone...)
}
