package rabbitmq

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"time"
	"unique"

	amqp "github.com/rabbitmq/amqp091-go"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/brokers/relayhint"
	"github.com/semel-go/semel/internal/msgrow"
)

var _ handler.Publisher = (*Publisher)(nil)

// Publisher publishes with confirms, to a fixed exchange or one selected for each message. Create
// one with [NewPublisher]. It connects at the first [Publisher.Publish], or when its relay starts
// if it has a [PublisherConfig.Declare]. It keeps its connection until [Publisher.Close]. It is
// safe for concurrent use.
type Publisher struct {
	described

	config PublisherConfig

	// invalid is the error in the configuration, if any. Publish returns it for
	// each message.
	invalid error

	status      status
	topology    *topology             // the broker's last answer to Declare
	flight      flight                // counts the unconfirmed messages
	lateAnswers relayhint.Unconfirmed // the messages that were unconfirmed when their call ended
	silent      silentRoutes          // the exchanges and routing keys whose confirms were overdue

	// offers passes messages to the publishing goroutine (see [Publisher.run]). It is unbuffered, so a
	// cancelled offer is known to be unsent.
	offers chan *outgoing

	// refusals holds the recent refusal of each exchange. Only the publishing
	// goroutine uses it.
	refusals map[string]refusal

	// start runs at the first use, and sets stop and cancel.
	start sync.Once

	// stop ends the publishing goroutine's wait for a connection.
	stop context.CancelFunc

	// cancel also ends the wait for pending confirms.
	cancel context.CancelFunc

	// done is closed when the publishing goroutine has ended.
	done chan struct{}

	// closing is closed by Close.
	closing chan struct{}

	close sync.Once
}

// described tells a relay the publisher's destination.
type described = relayhint.Description

// outgoing is a message to publish.
type outgoing struct {
	exchange string
	key      string
	message  amqp.Publishing

	// isolated is set if this is the only unconfirmed message of its channel.
	isolated bool

	// isTrial is set if the message tests an exchange and routing key whose confirms were overdue: see
	// [silentRoutes].
	isTrial bool

	// result is buffered, because the caller may have stopped waiting.
	result chan error
}

// place identifies the route of out, which is its exchange with its routing key. It begins with the length
// of the exchange, so that two routes never have the same text.
func (out *outgoing) place() string {
	return strconv.Itoa(len(out.exchange)) + " " + out.exchange + out.key
}

// NewPublisher returns a publisher for config. It does no I/O.
// [Publisher.Publish] reports an invalid config, and a relay refuses to start with one.
func NewPublisher(config PublisherConfig) *Publisher {
	exchange := relayhint.TargetOf(config.ExchangeOf)
	if config.ExchangeOf == nil {
		exchange = cmp.Or(config.Exchange, "amq.default") // the broker's own name for its default exchange
	}
	config, err := config.withDefaults()
	p := &Publisher{
		config: config, invalid: err, topology: newTopology(),
		refusals: map[string]refusal{},
		offers:   make(chan *outgoing), done: make(chan struct{}), closing: make(chan struct{}),
	}
	p.described = p.describe(exchange)
	return p
}

// describe returns the publisher's destination for a relay. exchange is empty if it is unknown.
func (p *Publisher) describe(exchange string) described {
	config := p.config
	var addresses []string
	for _, n := range config.link().nodes {
		addresses = append(addresses, n.name)
	}
	known := relayhint.KnownDestination{
		Name: relayhint.Destination{System: relayhint.RabbitMQ, Addresses: addresses, Target: exchange},
		Place: func(msg *handler.Message) string {
			place := fmt.Sprintf("exchange %q", config.ExchangeOf(msg))
			if key := config.RoutingKey(msg); key != string(msg.Key) { // an aggregate's id cannot separate letters from events
				place += fmt.Sprintf(" with routing key %q", key)
			}
			return place
		},
		Invalid: p.invalid,
	}
	if config.Declare != nil && p.invalid == nil {
		known.CheckTopology = p.checkTopology
	}
	return relayhint.Describe(known)
}

// Publish implements [handler.Publisher]. It sends messages in order, and the
// broker may confirm them in any order. If there is no connection or the broker
// blocks publishers, Publish waits until ctx ends. The headers CC and BCC are
// not sent.
//
// If ctx ends first, the broker may still store a message. A retry with the same
// id, key, type and payload then waits for that confirm, and sends no duplicate.
//
// A queue that confirms nothing, such as a quorum queue without a majority, delays all messages for
// RequestTimeout. From then on its exchange and routing key get one message at a time, and others pass.
// Each further routing key that leads to this queue causes such a delay too.
//
// A message fails permanently in these cases:
//
//   - Its payload exceeds [PublisherConfig.MaxPayload] or the broker's
//     max_message_size ([handler.ErrPayloadTooLarge]).
//   - Its exchange, routing key or a header name exceeds 255 bytes.
//   - Its headers do not fit in one frame.
//
// [ErrUnroutable], [ErrExchangeRefused] and [ErrMessageRefused] do not affect
// other messages. An error that satisfies [handler.IsUnavailable] means that
// the broker is unavailable, not that it rejected the message.
func (p *Publisher) Publish(ctx context.Context, msgs []*handler.Message) []error {
	errs := make([]error, len(msgs))
	sent := make([]*outgoing, len(msgs))
	for i, msg := range msgs {
		sent[i], errs[i] = p.send(ctx, msg)
	}
	for i, out := range sent {
		if out == nil {
			continue
		}
		select {
		case errs[i] = <-out.result:
		case <-ctx.Done():
			select {
			case errs[i] = <-out.result: // prefer the result if both are ready
			default:
				errs[i] = p.unconfirmed(ctx)
				// The confirm may still arrive. Keep it for a retry, which then sends no copy.
				left := p.lateAnswers.Add(msgs[i], out.place())
				go func() { p.lateAnswers.Answer(left, <-out.result) }() // Close ends this wait at the latest.
			}
		}
		if errs[i] != nil {
			errs[i] = fmt.Errorf("publish message %.255q to exchange %q with routing key %q: %w", msgs[i].ID, out.exchange, out.key, errs[i])
		}
	}
	return errs
}

func (p *Publisher) unconfirmed(ctx context.Context) error {
	return handler.Unavailable(fmt.Errorf("wait for the broker's confirm%s: %w", p.lastError(), context.Cause(ctx)))
}

// resumeEarlier handles the retry of a message that was unconfirmed when an earlier call ended. It waits for
// that confirm. It reports whether out has its result, and so must not be sent.
func (p *Publisher) resumeEarlier(ctx context.Context, msg *handler.Message, out *outgoing) bool {
	earlier := p.lateAnswers.Find(msg, out.place()) // nil unless msg is such a retry; the next two calls accept nil
	earlier.Await(ctx)
	switch {
	case p.lateAnswers.TakeConfirmation(earlier):
		out.result <- nil
	case earlier != nil && ctx.Err() != nil:
		out.result <- p.unconfirmed(ctx)
	default:
		return false
	}
	return true
}

// send hands msg to the publishing goroutine. The result arrives in the channel of the returned message.
func (p *Publisher) send(ctx context.Context, msg *handler.Message) (*outgoing, error) {
	out, err := p.prepare(msg)
	if err == nil && p.resumeEarlier(ctx, msg, out) {
		return out, nil
	}
	if err == nil && ctx.Err() != nil {
		err = context.Cause(ctx)
	}
	if err == nil {
		err = p.offer(ctx, out)
	}
	switch {
	case err == nil:
		return out, nil
	case msg == nil:
		return nil, fmt.Errorf("publish to RabbitMQ: %w", err)
	case out == nil:
		return nil, fmt.Errorf("publish message %.255q to RabbitMQ: %w", msg.ID, err)
	}
	return nil, fmt.Errorf("publish message %.255q to exchange %q: %w", msg.ID, out.exchange, err)
}

// offer returns nil once the publishing goroutine has the message. While another message tests the
// same route (a trial, see [silentRoutes]), out waits for the result, and fails if that takes too long.
func (p *Publisher) offer(ctx context.Context, out *outgoing) (err error) {
	p.start.Do(p.run)
	for err == nil {
		offers := p.offers
		otherTrial, changed := p.silent.admit(out)
		var overdue <-chan time.Time
		if !otherTrial.IsZero() {
			offers = nil // turns off the offer in the select below, until that trial ends
		}
		// While the publisher is not connected or is blocked, a slow trial says nothing about its route. So
		// trialWait does not apply then.
		if offers == nil && p.status.snapshot().State == Publishing {
			overdue = time.After(trialWait - time.Since(otherTrial))
		}
		select {
		case <-overdue:
			err = errSilentRoute
		case offers <- out:
			return nil
		case <-changed:
		case <-p.closing:
			err = ErrPublisherClosed
		case <-ctx.Done():
			err = handler.BrokerDown(fmt.Errorf("wait for the broker%s: %w", p.lastError(), context.Cause(ctx)))
		}
	}
	if out.isTrial {
		// The trial was not sent. Its route stays silent (its confirms are overdue), and another message may
		// become the trial.
		p.silent.set(out, true)
	}
	return err
}

// prepare encodes msg. It rejects messages that would make the broker close the
// shared channel or connection.
func (p *Publisher) prepare(msg *handler.Message) (*outgoing, error) {
	if p.invalid != nil {
		return nil, fmt.Errorf("rabbitmq publisher: %w", p.invalid)
	}
	if msg == nil {
		return nil, handler.Permanent(errors.New("message is nil"))
	}
	if size := len(msg.Payload); size > p.config.MaxPayload {
		return nil, handler.Permanent(fmt.Errorf("%w: %d bytes, limit %d", handler.ErrPayloadTooLarge, size, p.config.MaxPayload))
	}
	// The publishing goroutine may send the message after Publish has returned, and remembers its route.
	exchange, key := unique.Make(p.config.ExchangeOf(msg)).Value(), strings.Clone(p.config.RoutingKey(msg))
	if err := errors.Join(checkLength("exchange", exchange), checkLength("routing key", key)); err != nil {
		return nil, handler.Permanent(err)
	}
	encoded, err := publishing(new(msgrow.Copy(msg)))
	if err != nil {
		return nil, handler.Permanent(err)
	}
	return &outgoing{exchange: exchange, key: key, message: encoded, result: make(chan error, 1)}, nil
}

// Close stops accepting messages, waits for pending confirms until ctx ends,
// and closes the connection. If ctx ends first, Close returns an error.
// Unconfirmed messages then fail, although the broker may have stored them.
func (p *Publisher) Close(ctx context.Context) error {
	p.start.Do(func() { // the publisher was never used
		p.stop, p.cancel = func() {}, func() {}
		close(p.done)
	})
	// p.stop comes first. Otherwise the supervisor, which reconnects, would treat the end of publishing as an
	// outage.
	p.stop()
	p.close.Do(func() { close(p.closing) })
	select {
	case <-p.done:
		return nil
	case <-ctx.Done():
		left := p.flight.count()
		p.cancel()
		<-p.done
		return fmt.Errorf("close the publisher to RabbitMQ: %d messages were not confirmed: %w", left, context.Cause(ctx))
	}
}

// Stats returns a snapshot.
func (p *Publisher) Stats() Stats {
	stats := p.status.snapshot()
	stats.InFlight = p.flight.count()
	return stats
}

// lastError returns an error suffix that explains why the broker is
// unavailable, or "".
func (p *Publisher) lastError() string {
	switch stats := p.status.snapshot(); {
	case stats.State == Blocked:
		return " (it is blocking publishers: memory or disk alarm)"
	case stats.State == Connecting && stats.LastError != nil:
		return fmt.Sprintf(" (no connection; %s)", stats.LastError)
	default:
		return ""
	}
}
