package jetstream

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync/atomic"

	"github.com/nats-io/nats.go"
	"golang.org/x/sync/semaphore"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/brokers/leasing"
	"github.com/semel-go/semel/internal/control"
)

var (
	_ handler.OrderedSource = (*Source)(nil)
	_ handler.BacklogSource = (*Source)(nil)
	_ handler.Pauser        = (*Source)(nil)
)

// description holds the source's facts for an inbox and a semel.Service. The alias keeps the field unexported.
type description = control.Description

// Source reads one durable pull consumer. Create it with [NewSource]. It is safe for concurrent use.
//
// Its user must be allowed to subscribe to its inbox, by default _INBOX.>, and to publish to
// $JS.API.CONSUMER.INFO.stream.consumer, $JS.API.CONSUMER.MSG.NEXT.stream.consumer and $JS.ACK.>.
type Source struct {
	description

	config SourceConfig
	dialer dialer
	name   string // the stream and the consumer, with a slash between them
	health *leasing.Health
	gate   leasing.Gate

	// configErr is the reason why the source cannot run.
	configErr error

	// running is the consumer of the current Run, or nil.
	running atomic.Pointer[consumer]
}

// NewSource returns a source that connects with options, such as [nats.UserCredentials]. It does not connect yet.
// [Source.Run] reports an invalid config.
func NewSource(config SourceConfig, options ...nats.Option) *Source {
	config = config.withDefaults()
	d, err := newDialer(config.URL, options)
	name := config.Stream + "/" + config.Consumer
	place := control.Place{Name: fmt.Sprintf("the durable consumer %q", name), Brokers: d.accounts}
	s := &Source{
		config:    config,
		dialer:    d,
		name:      name,
		health:    leasing.NewHealth(config.Logger.With(slog.String("queue", name)), "request to JetStream failed: retrying"),
		configErr: errors.Join(err, config.validate()),
	}
	s.description = control.Describe(s, control.Facts{Places: []control.Place{place}})
	return s
}

// Run connects, and delivers messages to sink until ctx ends. It then waits for its open pull and its deliveries,
// acknowledges the settled messages, releases the others, closes its connection, and returns nil.
// If the server is unavailable at that time, those messages return after the consumer's AckWait.
// A MaxDeliver can add a few seconds to the shutdown: see the package comment.
//
// Run returns an error if the config is invalid, or if it is refused before its first successful pull. The stream
// or the consumer is then missing, the credentials or permissions are wrong, or the consumer has one of these settings:
//
//   - an AckPolicy other than AckExplicit
//   - HeadersOnly, a DeliverSubject or a PriorityPolicy
//   - an InactiveThreshold, which every consumer without a durable name has
//   - a MaxDeliver of 1 or 2
//   - an AckWait or a BackOff below one second
//   - a MaxAckPending other than 1, if [SourceConfig.Ordered] is set
//
// Run waits out all other failures, also a later refusal, and [Source.Backlog] reports them.
// It reads the consumer's settings again every 5 seconds, and after each failure.
func (s *Source) Run(ctx context.Context, sink handler.Sink) error {
	if s.configErr != nil {
		return fmt.Errorf("consume from JetStream: %w", s.configErr)
	}
	if err := control.CheckWrapper(ctx, s); err != nil {
		return fmt.Errorf("consume from JetStream: %w", err)
	}
	r := &run{
		source:   s,
		consumer: consumer{connection: newConnection(s.dialer), config: &s.config},
		room:     semaphore.NewWeighted(int64(s.config.Prefetch)),
	}
	holding := leasing.Config{Sink: sink, Gate: &s.gate, Health: s.health, Room: r.room, Linger: linger, RequestTimeout: requestTimeout}
	r.holder, r.keeper = leasing.NewHolder(holding), newKeeper(ctx, holding)
	defer r.consumer.connection.close()
	s.running.Store(&r.consumer)
	defer s.running.CompareAndSwap(&r.consumer, nil)
	defer r.drain(ctx)
	return s.withName(r.poll(ctx))
}

// KeepsOrder implements [handler.OrderedSource]. It returns nil if [SourceConfig.Ordered] is set.
func (s *Source) KeepsOrder() error {
	if !s.config.Ordered {
		return fmt.Errorf("the JetStream consumer %q keeps order only with MaxAckPending 1: set that, and SourceConfig.Ordered", s.name)
	}
	return nil
}

// Backlog implements [handler.BacklogSource]. It returns the number of messages that are not acknowledged yet,
// by "stream/consumer", which costs one request. Outside of Run it returns no numbers.
//
// Its error is marked by [handler.BrokerDown] while a request of Run keeps failing, and while the consumer is missing,
// has unsafe settings, or is paused on the server.
func (s *Source) Backlog(ctx context.Context) (map[string]int64, error) {
	c := s.running.Load()
	if c == nil {
		return nil, s.configErr
	}
	if err := s.health.Outage(); err != nil {
		return nil, handler.BrokerDown(s.withName(err))
	}
	info, err := c.inspect(ctx)
	switch {
	case isMissing(err), errors.Is(err, errUnfit):
		return nil, handler.BrokerDown(s.withName(err))
	case err != nil:
		return nil, s.withName(err)
	case info.Paused:
		return nil, handler.BrokerDown(s.withName(errors.New("the consumer is paused on the server: see its PauseUntil")))
	}
	return map[string]int64{s.name: int64(info.NumPending) + int64(info.NumAckPending)}, nil
}

// Pause implements [handler.Pauser]. A paused source pulls no messages, and delivers only those near MaxDeliver.
// It keeps the others that it has, so other replicas do not get them.
func (s *Source) Pause() { s.gate.Pause() }

// Resume ends a pause.
func (s *Source) Resume() { s.gate.Resume() }

// withName returns nil for nil.
func (s *Source) withName(err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("consume %q from JetStream: %w", s.name, err)
}
