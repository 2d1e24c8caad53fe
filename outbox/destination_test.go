package outbox_test

import (
	"context"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"testing"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/brokers/relayhint"
	"github.com/semel-go/semel/internal/control"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/outbox"
	"github.com/semel-go/semel/schema"
	"github.com/semel-go/semel/transports/webhook"
)

// describedRecorder is a [recorder] that describes its destination, as Semel's publishers do.
type describedRecorder struct {
	*recorder
	relayhint.Description
}

// toTopic stands for a publisher to one topic. Without a topic, it routes by aggregate type.
func toTopic(topic, address string) describedRecorder {
	return describedRecorder{&recorder{}, relayhint.Describe(relayhint.KnownDestination{
		Name: relayhint.Destination{System: relayhint.Kafka, Addresses: []string{address}, Target: topic},
		Place: func(msg *handler.Message) string {
			if topic == "" {
				return fmt.Sprintf("topic %q", outbox.AggregateType(msg))
			}
			return fmt.Sprintf("topic %q", topic)
		},
	})}
}

// toEndpoint returns a publisher that the tests give no event.
func toEndpoint(t *testing.T, url string) handler.Publisher {
	t.Helper()
	p, err := webhook.NewPublisher(url, "whsec_"+strings.Repeat("test", 8), webhook.PublisherConfig{})
	require.NoError(t, err)
	return p
}

// tryRelay returns the error of a relay that does not start. Otherwise the relay has joined the others, and runs
// until the test calls stop, or ends.
func (b *testBundle) tryRelay(t *testing.T, pool *pgxpool.Pool, p handler.Publisher) (stop func(), refusal error) {
	t.Helper()
	cfg := quick()
	cfg.Schema, cfg.Name, cfg.Logger = b.Schema, fmt.Sprintf("%p", &cfg), slog.New(slog.DiscardHandler)
	relay, err := outbox.NewRelay(pool, p, cfg)
	require.NoError(t, err)
	ctx, cancel := context.WithCancel(context.WithoutCancel(t.Context()))
	done := make(chan error, 1)
	go func() { done <- relay.Run(ctx) }()
	testkit.Await(t, "the relay joins or ends", func() bool {
		return len(done) > 0 || query[bool](t, b, `SELECT count(*) > 0 FROM semel.relays WHERE name = $1`, cfg.Name)
	})
	if len(done) > 0 {
		cancel()
		return nil, <-done
	}
	stop = sync.OnceFunc(func() {
		cancel()
		require.NoError(t, <-done)
	})
	t.Cleanup(stop)
	return stop, nil
}

func (b *testBundle) mustStart(t *testing.T, p handler.Publisher) (stop func()) {
	t.Helper()
	stop, err := b.tryRelay(t, b.NewPool(t, 4), p)
	require.NoError(t, err)
	return stop
}

func (b *testBundle) mustRefuse(t *testing.T, p handler.Publisher) error {
	t.Helper()
	_, err := b.tryRelay(t, b.NewPool(t, 4), p)
	require.ErrorContains(t, err, "each would get only a part of the events")
	return err
}

func (b *testBundle) remembered(t *testing.T) string {
	t.Helper()
	return query[string](t, b, `SELECT coalesce(max(destination), '') FROM semel.outbox_destination`)
}

// A second service adds a relay to another topic. It does not start, also while the first relay restarts,
// so the first topic gets all events.
func TestDestination_SecondServiceIsRefused(t *testing.T) {
	t.Parallel()

	b := setup(t)
	orders, audit := toTopic("orders", "a"), toTopic("audit", "a")
	stop := b.mustStart(t, orders)

	err := b.mustRefuse(t, audit)
	require.ErrorContains(t, err, `the outbox publishes to "kafka orders", but this relay to "kafka audit"`)
	require.ErrorContains(t, err, "semel outbox move 'kafka audit' -schema '"+b.Schema+"' -yes")

	stop()
	b.exec(t, `DELETE FROM semel.activity_processes`)
	_ = b.mustRefuse(t, audit)
	b.mustStart(t, orders)
	for id := range 100 {
		b.write(t, order(fmt.Sprint(id), 1))
	}
	b.awaitPublished(t, 100)
	require.Len(t, orders.messages(), 100)
	require.Empty(t, audit.messages())
}

// Only a certain difference refuses a relay. A broker's addresses may change, but an endpoint's host may not.
func TestDestination_Compared(t *testing.T) {
	t.Parallel()

	const hook = "https://user:s3cret@localhost/s3cret?token=s3cret"
	tests := []struct {
		name          string
		first, second handler.Publisher
		isRefused     bool
	}{
		{name: "Same", first: toTopic("orders", "a"), second: toTopic("orders", "a")},
		{name: "NewAddresses", first: toTopic("orders", "a"), second: toTopic("orders", "b")},
		{name: "UnknownTarget", first: toTopic("orders", "a"), second: toTopic("", "a")},
		{name: "AfterUnknownTarget", first: toTopic("", "a"), second: toTopic("orders", "a")},
		{name: "CustomPublisher", first: toTopic("orders", "a"), second: &recorder{}},
		{name: "AfterCustomPublisher", first: &recorder{}, second: toTopic("orders", "a")},
		{name: "NewCredentials", first: toEndpoint(t, hook), second: toEndpoint(t, "https://LOCALHOST:443/s3cret?token=new")},
		{name: "OtherSystem", first: toTopic("", "a"), second: toEndpoint(t, hook), isRefused: true},
		{name: "OtherHost", first: toEndpoint(t, hook), second: toEndpoint(t, "https://other.localhost/s3cret"), isRefused: true},
		{name: "OtherPath", first: toEndpoint(t, hook), second: toEndpoint(t, "https://localhost/s3cret2"), isRefused: true},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			b.mustStart(t, tt.first)
			remembered := b.remembered(t)
			require.NotContains(t, remembered, "s3cret")

			if tt.isRefused {
				require.NotContains(t, b.mustRefuse(t, tt.second).Error(), "s3cret")
			} else {
				b.mustStart(t, tt.second)
			}
			if remembered != "" {
				require.Equal(t, remembered, b.remembered(t))
			}
		})
	}
}

// Relays to two topics both find a new outbox without a destination. Only the first to record its own starts.
func TestDestination_ConcurrentStart(t *testing.T) {
	t.Parallel()

	b := setup(t)
	first := b.begin(t)
	_, err := first.Exec(t.Context(), schema.Qualify(`INSERT INTO semel.outbox_destination (destination) VALUES ('kafka orders')`, b.Schema))
	require.NoError(t, err)
	second, err := outbox.NewRelay(b.NewPool(t, 4), toTopic("audit", "a"), outbox.RelayConfig{Schema: b.Schema})
	require.NoError(t, err)
	ctx, cancel := context.WithTimeout(t.Context(), deadline)
	defer cancel()
	done := make(chan error, 1)
	go func() { done <- second.Run(ctx) }()
	testkit.Await(t, "the second relay waits", func() bool {
		return query[bool](t, b, `SELECT count(*) > 0 FROM pg_stat_activity WHERE $1 = ANY (pg_blocking_pids(pid))`, first.Conn().PgConn().PID())
	})

	require.NoError(t, first.Commit(t.Context()))

	require.ErrorContains(t, <-done, `the outbox publishes to "kafka orders"`)
	require.Equal(t, "kafka orders", b.remembered(t))
}

// A service calls Ready before it starts any part, so Ready reports the refusal. It records nothing itself.
func TestDestination_Ready(t *testing.T) {
	t.Parallel()

	b := setup(t)
	ready := func(topic string) error {
		relay, err := outbox.NewRelay(b.NewPool(t, 4), toTopic(topic, "a"), outbox.RelayConfig{Schema: b.Schema})
		require.NoError(t, err)
		return relay.Ready(t.Context())
	}
	require.NoError(t, ready("audit"))
	b.mustStart(t, toTopic("orders", "a"))

	require.NoError(t, ready("orders"))
	require.True(t, control.IsRefusal(ready("audit")))
}

// The outbox gets another destination while a relay runs. That relay keeps publishing, also after an event such
// as a failover has made it repeat its start checks.
func TestDestination_RunningRelayStays(t *testing.T) {
	t.Parallel()

	b := setup(t)
	var log testkit.Log
	cfg := quick()
	cfg.Logger = slog.New(slog.NewTextHandler(&log, nil))
	relay := b.relay(t, toTopic("orders", "a"), cfg)
	b.write(t, order("1", 1))
	b.awaitPublished(t, 1)

	b.exec(t, `UPDATE semel.outbox_destination SET destination = 'kafka audit'`)
	b.exec(t, `ALTER SEQUENCE semel.outbox_seq_seq RESTART WITH 1000`)
	testkit.Await(t, "a new run", func() bool { return strings.Contains(log.String(), "relay passed its startup checks: resuming") })

	b.write(t, order("1", 2))
	b.awaitPublished(t, 2)
	require.NoError(t, relay.Ready(t.Context()))
}

// A relay's role may lack the activity tables. It still records and checks its destination.
func TestDestination_LeastPrivileges(t *testing.T) {
	t.Parallel()

	b := setup(t)
	pool := b.asRole(t, schema.Relay)
	b.exec(t, `REVOKE ALL ON semel.activity_processes FROM `+pool.Config().ConnConfig.User)

	_, err := b.tryRelay(t, pool, toTopic("orders", "a"))
	require.NoError(t, err)

	_, err = b.tryRelay(t, pool, toTopic("audit", "a"))
	require.True(t, control.IsRefusal(err), err)
}
