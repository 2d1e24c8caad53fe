package outbox_test

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"
	"unicode"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/brokers/relayhint"
	"github.com/semel-go/semel/internal/control"
	"github.com/semel-go/semel/internal/operator/actions"
	"github.com/semel-go/semel/internal/operator/health"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/outbox"
	"github.com/semel-go/semel/schema"
	"github.com/semel-go/semel/transports/kafka"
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

// toEndpoint returns a recorder that describes itself as a publisher to url does. It sends no request.
func toEndpoint(t *testing.T, url string) handler.Publisher {
	t.Helper()
	p, err := webhook.NewPublisher(url, "whsec_"+strings.Repeat("test", 8), webhook.PublisherConfig{})
	require.NoError(t, err)
	return describedRecorder{&recorder{}, relayhint.Describe(*relayhint.DestinationOf(p))}
}

// tryRelay returns the error of a relay that does not start. Otherwise the relay has joined the others, and runs
// until the test calls stop, or ends.
func (b *testBundle) tryRelay(t *testing.T, pool *pgxpool.Pool, p handler.Publisher) (stop func(), refusal error) {
	t.Helper()
	cfg := quick()
	cfg.Schema, cfg.Name, cfg.Logger = b.Schema, outbox.NewID(), slog.New(slog.DiscardHandler)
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

// publishOne writes an event, and waits until the running relays have published all events.
func (b *testBundle) publishOne(t *testing.T) {
	t.Helper()
	b.write(t, order(outbox.NewID(), 1))
	b.awaitNoBacklog(t)
}

func (b *testBundle) awaitNoBacklog(t *testing.T) {
	t.Helper()
	testkit.AwaitCount(t, "unpublished events", 0, func() int {
		return query[int](t, b, `SELECT count(*)::int FROM semel.outbox WHERE published_at IS NULL`)
	})
}

func (b *testBundle) awaitOwners(t *testing.T, n int) {
	t.Helper()
	testkit.AwaitCount(t, "relays with leases", n, func() int {
		return query[int](t, b, `SELECT count(DISTINCT owner)::int FROM semel.relay_leases`)
	})
}

// wrongDestination returns the issue of relays that have stopped for their destination, or nil.
func (b *testBundle) wrongDestination(t *testing.T) *health.Concern {
	t.Helper()
	for _, c := range health.Summarize(health.NewStore(b.Schema).Read(t.Context(), b.Pool)).Concerns {
		if c.Kind == health.WrongDestination {
			return &c
		}
	}
	return nil
}

func (b *testBundle) awaitWrongDestination(t *testing.T, relays int) (issue *health.Concern) {
	t.Helper()
	testkit.Await(t, "the issue of the stopped relays", func() bool {
		issue = b.wrongDestination(t)
		return issue != nil && issue.Count.N == int64(relays)
	})
	return issue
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
	b.publishOne(t)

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
	b.awaitPublished(t, 101)
	require.Len(t, orders.messages(), 101)
	require.Empty(t, audit.messages())
}

// byAggregateType returns a recorder that describes itself as Kafka's publisher with the guide's route does.
func byAggregateType(t *testing.T) handler.Publisher {
	t.Helper()
	p, err := kafka.OpenPublisher(kgo.SeedBrokers("127.0.0.1:1")) // It never connects.
	require.NoError(t, err)
	return describedRecorder{&recorder{}, relayhint.Describe(*relayhint.DestinationOf(p.Route(outbox.AggregateType)))}
}

// One relay routes by aggregate type, and another has a fixed topic. The later one is refused, unless the
// outbox shows that its service has already left the fixed topic for a route that recorded no target.
func TestDestination_ByAggregateType(t *testing.T) {
	t.Parallel()

	// Each character is a relay that publishes and stops: f has a fixed topic, u an unknown target, and * the route.
	// In upper case, it keeps running.
	tests := []struct {
		name, before string
		isRefused    bool
	}{
		{name: "First"},
		{name: "Again", before: "*"},
		{name: "AfterUnknownTarget", before: "U"},
		{name: "AfterLeavingATopic", before: "fU"},
		{name: "AfterATopic", before: "f", isRefused: true},
		{name: "BesideATopic", before: "FU", isRefused: true},
		{name: "AfterReturningToATopic", before: "fuf", isRefused: true},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			publishers := map[rune]handler.Publisher{'f': toTopic("audit", "a"), 'u': toTopic("", "a"), '*': byAggregateType(t)}
			for i, relay := range tt.before {
				stop := b.mustStart(t, publishers[unicode.ToLower(relay)])
				b.publishOne(t)
				testkit.AwaitCount(t, "recorded relays", i+1, func() int { return query[int](t, b, `SELECT count(*)::int FROM semel.activity_processes`) })
				if !unicode.IsUpper(relay) {
					stop()
				}
			}

			if tt.isRefused {
				require.ErrorContains(t, b.mustRefuse(t, publishers['*']), "semel outbox move 'kafka *'")
				return
			}
			b.mustStart(t, publishers['*'])
			b.publishOne(t)
			require.Equal(t, "kafka *", b.remembered(t))
			_ = b.mustRefuse(t, publishers['f'])
			b.mustStart(t, publishers['u'])
		})
	}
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
			stop := b.mustStart(t, tt.first)
			b.publishOne(t)
			stop()
			remembered := b.remembered(t)
			require.NotContains(t, remembered, "s3cret")

			if tt.isRefused {
				require.NotContains(t, b.mustRefuse(t, tt.second).Error(), "s3cret")
			} else {
				stop = b.mustStart(t, tt.second)
				b.publishOne(t)
				stop()
			}
			b.mustStart(t, tt.first)
			if remembered != "" {
				require.Equal(t, remembered, b.remembered(t))
			}
		})
	}
}

// A relay names a topic with a typo, and all its attempts fail. The outbox remembers nothing, so the mistyped relay
// can restart, and the corrected one starts beside it. The corrected one then gets all events, and the mistyped one
// stops with an issue, but stays ready.
func TestDestination_TypoBindsNothing(t *testing.T) {
	t.Parallel()

	for name, failure := range map[string]error{"Refused": errNo, "Outage": handler.BrokerDown(errNo)} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			b, typo, corrected := setup(t), toTopic("ordres", "a"), toTopic("orders", "a")
			var attempts atomic.Int64
			typo.answer = func(context.Context, *handler.Message) error {
				attempts.Add(1)
				return failure
			}
			b.write(t, slices.Concat(orders("", 30, 1), orders("", 30, 2))...)
			first := b.relay(t, typo, quick())
			testkit.Await(t, "failed attempts", func() bool { return attempts.Load() > 0 })
			first.stop()
			require.Empty(t, b.remembered(t))
			cfg := quick()
			cfg.Name = "mistyped"
			mistyped := b.relay(t, typo, cfg)
			b.awaitOwners(t, 1)

			b.mustStart(t, corrected)

			b.awaitNoBacklog(t)
			requireOrder(t, corrected.messages(), 60)
			require.Equal(t, "kafka orders", b.remembered(t))
			issue := b.awaitWrongDestination(t, 1)
			require.Equal(t, health.NeedsPerson, issue.Severity)
			require.Equal(t, `the outbox has another destination, so relay "mistyped" stopped publishing`, issue.Summary())
			require.Contains(t, issue.Error, `the outbox publishes to "kafka orders", but this relay to "kafka ordres"`)
			require.Contains(t, issue.Action(), `"A copy for staging" in docs/operating/failover.md`)
			require.NoError(t, mistyped.Ready(t.Context()))

			mistyped.stop()
			require.Nil(t, b.wrongDestination(t))
		})
	}
}

// Relays to three topics start on a new outbox, and their first events are confirmed at the same time. Exactly one
// wins, and its topic gets every event. The others neither mark nor delete one. The winner can start again.
func TestDestination_Race(t *testing.T) {
	t.Parallel()

	for name, done := range map[string]outbox.Done{"Mark": outbox.Mark, "Delete": outbox.Delete} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			b, cfg := setup(t), quick()
			cfg.Done = done
			var sending atomic.Int64
			publishers, relays := map[string]describedRecorder{}, map[string]*running{}
			for _, topic := range []string{"a", "b", "c"} {
				p, arrive := toTopic(topic, "a"), sync.OnceFunc(func() { sending.Add(1) })
				p.answer = func(context.Context, *handler.Message) error {
					arrive()
					for sending.Load() < 3 && t.Context().Err() == nil {
						time.Sleep(tick)
					}
					return nil
				}
				publishers["kafka "+topic], relays["kafka "+topic] = p, b.relay(t, p, cfg)
			}
			b.awaitOwners(t, 3)

			b.write(t, slices.Concat(orders("", 100, 1), orders("", 100, 2))...)

			b.awaitNoBacklog(t)
			b.awaitWrongDestination(t, 2)
			winner := b.remembered(t)
			requireOrder(t, publishers[winner].messages(), 200)
			relays[winner].stop()
			b.mustStart(t, publishers[winner])
		})
	}
}

// Another relay records its destination between this relay's check and its own record. This relay marks nothing.
func TestDestination_ConcurrentRecord(t *testing.T) {
	t.Parallel()

	b := setup(t)
	other := b.begin(t)
	_, err := other.Exec(t.Context(), schema.Qualify(`INSERT INTO semel.outbox_destination (destination) VALUES ('kafka orders')`, b.Schema))
	require.NoError(t, err)
	b.relay(t, toTopic("audit", "a"), quick())
	b.write(t, order("1", 1))
	testkit.Await(t, "the relay waits", func() bool {
		return query[bool](t, b, `SELECT count(*) > 0 FROM pg_stat_activity WHERE $1 = ANY (pg_blocking_pids(pid))`, other.Conn().PgConn().PID())
	})

	require.NoError(t, other.Commit(t.Context()))

	b.awaitWrongDestination(t, 1)
	b.awaitStates(t, "1", "pending")
	require.Equal(t, "kafka orders", b.remembered(t))
}

// The outbox gets another destination while a mistyped relay makes an attempt, which fails for good. The relay does
// not quarantine the event, because the right destination may accept it.
func TestDestination_RefusedRelayQuarantinesNothing(t *testing.T) {
	t.Parallel()

	b, typo := setup(t), toTopic("ordres", "a")
	typo.answer = func(context.Context, *handler.Message) error {
		_, err := b.Pool.Exec(t.Context(), `INSERT INTO outbox_destination (destination) VALUES ('kafka orders')`)
		return handler.Permanent(cmp.Or(err, errNo))
	}
	b.relay(t, typo, quick())

	b.write(t, order("1", 1))

	b.awaitWrongDestination(t, 1)
	b.awaitStates(t, "1", "pending")
}

// A relay starts on a new outbox, which then gets another destination. The relay sends nothing until an operator
// begins a move to its destination. Then it resumes without a restart.
func TestDestination_MoveResumesARelay(t *testing.T) {
	t.Parallel()

	b, audit := setup(t), toTopic("audit", "a")
	b.mustStart(t, audit)
	b.exec(t, `INSERT INTO semel.outbox_destination (destination) VALUES ('kafka orders')`)
	b.write(t, order("1", 1))
	b.awaitWrongDestination(t, 1)
	b.awaitOwners(t, 0)
	require.Empty(t, audit.messages())

	_, err := actions.NewStore(b.Schema).MoveOutbox(t.Context(), b.Pool, actions.MoveRequest{To: "kafka audit"}, "ana")

	require.NoError(t, err)
	b.awaitPublished(t, 1)
	require.Equal(t, "kafka orders", b.remembered(t))
}

// Once a relay has seen its destination recorded, its batches cost no statement on that table.
func TestDestination_SteadyStateCostsNothing(t *testing.T) {
	t.Parallel()

	b := setup(t)
	b.mustStart(t, toTopic("orders", "a"))
	b.publishOne(t)

	b.exec(t, `ALTER TABLE semel.outbox_destination RENAME TO out_of_reach`)

	b.publishOne(t)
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
	b.publishOne(t)

	require.NoError(t, ready("orders"))
	require.True(t, control.IsRefusal(ready("audit")))
}

// A restore under a running relay brings back an older record. If it is empty, the relay records its destination
// again, so that no other relay can keep it from restarting. If it names another destination, the relay stops.
func TestDestination_Restore(t *testing.T) {
	t.Parallel()

	b := setup(t)
	var log testkit.Log
	cfg := quick()
	cfg.Logger = log.Logger(slog.LevelInfo)
	relay := b.relay(t, toTopic("orders", "a"), cfg)
	b.publishOne(t)
	restore := func(n int, destination string) {
		b.exec(t, `UPDATE semel.outbox_destination SET destination = nullif($1, '')`, destination)
		b.exec(t, fmt.Sprintf(`ALTER SEQUENCE semel.outbox_seq_seq RESTART WITH %d`, 1000*n))
		testkit.AwaitCount(t, "new runs", n, func() int { return strings.Count(log.String(), "relay passed its startup checks: resuming") })
	}

	restore(1, "")
	b.publishOne(t)
	require.Equal(t, "kafka orders", b.remembered(t))

	restore(2, "kafka audit")
	b.write(t, order("1", 1))
	b.awaitWrongDestination(t, 1)
	b.awaitStates(t, "1", "pending")
	require.NoError(t, relay.Ready(t.Context()))
}

// A relay's role may lack the activity tables. It still records and checks its destination. If the role loses the
// right to record it, the relay marks nothing until that right is back.
func TestDestination_LeastPrivileges(t *testing.T) {
	t.Parallel()

	b := setup(t)
	pool := b.asRole(t, schema.Relay)
	role := pool.Config().ConnConfig.User
	b.exec(t, `REVOKE ALL ON semel.activity_processes FROM `+role)
	var log testkit.Log
	cfg := quick()
	cfg.Logger = log.Logger(slog.LevelInfo)
	b.relayOn(t, pool, toTopic("orders", "a"), cfg)
	b.awaitOwners(t, 1)

	b.exec(t, `REVOKE INSERT ON semel.outbox_destination FROM `+role)
	b.write(t, order("1", 1))
	testkit.Await(t, "the relay logs the error", func() bool { return strings.Contains(log.String(), "record the destination of the outbox") })
	b.awaitStates(t, "1", "pending")
	_, err := b.tryRelay(t, pool, toTopic("orders", "a"))
	require.ErrorContains(t, err, "outbox_destination")

	b.exec(t, `GRANT INSERT ON semel.outbox_destination TO `+role)
	b.awaitPublished(t, 1)
	_, err = b.tryRelay(t, pool, toTopic("audit", "a"))
	require.True(t, control.IsRefusal(err), err)
}
