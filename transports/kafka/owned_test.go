package kafka_test

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/brokers/relayhint"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/transports/kafka"
)

// openClients is a hook that knows the clients which are built and not closed.
type openClients struct{ clients sync.Map }

func (o *openClients) OnNewClient(client *kgo.Client)    { o.clients.Store(client, nil) }
func (o *openClients) OnClientClosed(client *kgo.Client) { o.clients.Delete(client) }

// values returns the value of an option in each open client.
func (o *openClients) values(opt any) (values []any) {
	for client := range o.clients.Range {
		values = append(values, client.(*kgo.Client).OptValue(opt))
	}
	return values
}

func (b *testBundle) openPublisher(t *testing.T, opts ...kgo.Opt) (*kafka.Publisher, *openClients) {
	t.Helper()
	open := &openClients{}
	p, err := kafka.OpenPublisher(append(opts, kgo.SeedBrokers(b.brokers...), kgo.WithHooks(open))...)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, p.Close()) })
	return p, open
}

func publishOne(ctx context.Context, p *kafka.Publisher) error {
	return errors.Join(p.Publish(ctx, []*handler.Message{{ID: "one"}})...)
}

func TestOpenPublisher_Publishes(t *testing.T) {
	t.Parallel()

	eachBroker(t, 1, func(t *testing.T, b *testBundle) {
		ended, cancel := context.WithCancel(t.Context())
		cancel() // like the context of a signal, during the shutdown
		p, open := b.openPublisher(t, kgo.DefaultProduceTopic(b.topic), kgo.WithContext(ended))
		require.Empty(t, open.values(kgo.ClientID), "an unused publisher needs no Close")
		require.Equal(t, relayhint.Destination{System: "kafka", Addresses: b.brokers, Target: b.topic}, relayhint.DestinationOf(p).Name)

		require.NoError(t, publishOne(relayhint.WithAttemptTimeout(t.Context(), deadline), p))

		ends, err := b.admin.ListEndOffsets(t.Context(), b.topic)
		require.NoError(t, err)
		require.EqualValues(t, 1, ends[b.topic][0].Offset)
	})
}

func TestOpenPublisher_FitsTheAttempt(t *testing.T) {
	t.Parallel()

	tests := []struct {
		name     string
		opts     []kgo.Opt
		attempts []time.Duration
		want     []time.Duration
	}{
		{name: "NoRelay", attempts: []time.Duration{0}, want: []time.Duration{4 * time.Second}},
		{name: "OneClient", attempts: []time.Duration{0, 5 * time.Second, 0}, want: []time.Duration{4 * time.Second}},
		// A second client with the same hooks made kprom panic.
		{name: "TwoRelays", attempts: []time.Duration{10 * time.Second, time.Minute}, want: []time.Duration{8 * time.Second}},
		{name: "Shortest", attempts: []time.Duration{time.Millisecond}, want: []time.Duration{time.Second}},
		{name: "Longest", attempts: []time.Duration{180 * 24 * time.Hour}, want: []time.Duration{144 * 24 * time.Hour}},
		{name: "UsersOption", opts: []kgo.Opt{kgo.RecordDeliveryTimeout(time.Hour)}, attempts: []time.Duration{0}, want: []time.Duration{time.Hour}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			p, open := setup(t, 1).openPublisher(t, tt.opts...)

			for _, attempt := range tt.attempts {
				p.To("any").Publish(relayhint.WithAttemptTimeout(t.Context(), attempt), nil)
			}

			require.ElementsMatch(t, tt.want, open.values(kgo.RecordDeliveryTimeout))
			require.NoError(t, p.Close())
			require.Empty(t, open.values(kgo.ClientID))
		})
	}
}

func TestOpenPublisher_RefusesOptions(t *testing.T) {
	t.Parallel()

	tests := []struct {
		name string
		opt  kgo.Opt
		want string
	}{
		{name: "Invalid", opt: kgo.MaxBufferedRecords(0), want: "max buffered records"},
		{name: "Unsafe", opt: kgo.DisableIdempotentWrite(), want: kafka.ErrUnsafeClient.Error()},
		{name: "Transactions", opt: kgo.TransactionalID("relay"), want: "kgo.TransactionalID"},
		{name: "ManualFlushing", opt: kgo.ManualFlushing(), want: "kgo.ManualFlushing"},
		{name: "Group", opt: kgo.ConsumerGroup("orders"), want: "kgo.ConsumerGroup"},
		{name: "Topics", opt: kgo.ConsumeTopics("orders"), want: "kgo.ConsumeTopics"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			open := &openClients{}

			_, err := kafka.OpenPublisher(kgo.SeedBrokers(setup(t, 1).brokers...), kgo.WithHooks(open), tt.opt)

			require.ErrorContains(t, err, tt.want)
			require.Empty(t, open.values(kgo.ClientID))
		})
	}
}

// The broker never answers, and the user has kept only a result of To and Route. Its Close must end the
// waiting call, and no later call may build a new client.
func TestPublisher_CloseEndsAllRoutes(t *testing.T) {
	t.Parallel()

	b := setup(t, 1)
	var received atomic.Bool
	b.cluster.ControlKey(kmsg.Produce.Int16(), func(kmsg.Request) (kmsg.Response, error, bool) {
		received.Store(true)
		return nil, nil, true
	})
	p, open := b.openPublisher(t)
	ctx, pending := relayhint.WithAttemptTimeout(t.Context(), time.Hour), make(chan error, 1)
	go func() { pending <- publishOne(ctx, p.To(b.topic)) }()
	testkit.Await(t, "the record", received.Load)

	require.NoError(t, p.To("other").Route(func(*handler.Message) string { return "third" }).Close())

	testkit.Await(t, "the end of the pending call", func() bool { return len(pending) == 1 })
	for _, err := range []error{<-pending, publishOne(ctx, p.To(b.topic)), publishOne(t.Context(), p)} {
		require.ErrorIs(t, err, kgo.ErrClientClosed)
		require.True(t, handler.IsBrokerDown(err), "a relay keeps the event")
	}
	require.Empty(t, open.values(kgo.ClientID))
}

// A service calls Close on every publisher, and released programs use their client after Run.
func TestPublisher_CloseLeavesTheUsersClient(t *testing.T) {
	t.Parallel()

	b := setup(t, 1)
	p := kafka.NewPublisher(b.producer(t)).To(b.topic)

	require.NoError(t, p.Close())

	require.NoError(t, publishOne(t.Context(), p))
}
