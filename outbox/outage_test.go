package outbox_test

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/outbox"
)

// The broker stalls or reports an outage. A relay that publishes
// inside its read transaction holds locks and spends attempts meanwhile
// (MassTransit#4299; sentry#67045). This relay does neither, and no event is
// lost or reordered.
func TestRelay_Outage(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	const openTransactions = `SELECT count(*)::int FROM pg_stat_activity WHERE state LIKE 'idle in transaction%' AND query LIKE '%' || $1 || '%'`
	answers := map[string]func(context.Context) error{
		"Unavailable": func(context.Context) error { return handler.Unavailable(errNo) },
		"Silent": func(ctx context.Context) error {
			<-ctx.Done()
			return ctx.Err()
		},
	}
	for name, answer := range answers {
		for _, ordered := range []bool{true, false} {
			t.Run(fmt.Sprintf("%s/ordered=%t", name, ordered), func(t *testing.T) {
				t.Parallel()

				b := setup(t)
				var unavailable atomic.Bool
				unavailable.Store(true)
				held := make(chan struct{})
				hold, release := context.WithCancel(t.Context())
				defer release()
				p := &recorder{ordered: ordered, answer: func(ctx context.Context, _ *handler.Message) error {
					select {
					case held <- struct{}{}:
						<-hold.Done()
					default:
					}
					if unavailable.Load() {
						return answer(ctx)
					}
					return nil
				}}
				var events []outbox.Event
				for v := range int64(10) {
					for a := range 30 {
						events = append(events, order(fmt.Sprint(a), v+1))
					}
				}
				b.write(t, events...)
				cfg := quick()
				cfg.AttemptTimeout = 50 * time.Millisecond
				log := &testkit.Log{}
				cfg.Logger = log.Logger(slog.LevelInfo)
				relay := b.relay(t, p, cfg)

				require.Eventually(t, func() bool { return relay.Stats().Outages >= 5 }, deadline, 10*time.Millisecond)
				require.Eventually(t, func() bool { return log.Has("circuit breaker open") }, deadline, 10*time.Millisecond)

				// The relay records its activity in short transactions. One around the held call would not end.
				select {
				case <-held:
				case <-time.After(deadline):
					require.FailNow(t, "the relay makes no further attempt")
				}
				testkit.Await(t, "no open transaction", func() bool { return query[int](t, b, openTransactions, b.Schema) == 0 })
				release()
				unavailable.Store(false)

				b.awaitPublished(t, 300)
				requireOrder(t, p.messages(), 300)
				require.Zero(t, query[int](t, b, `SELECT sum(attempts)::int FROM semel.outbox`), "no attempt is spent")
				testkit.Await(t, "the end of the outage in the log", func() bool { return log.Has("relay resumed publishing") })
				require.Len(t, log.Lines("circuit breaker open"), 1, "once for an outage")
			})
		}
	}
}

// During a partial outage, the affected events wait without spending attempts.
// Other events continue.
func TestRelay_PartialOutage(t *testing.T) {
	t.Parallel()

	b := setup(t)
	var unavailable atomic.Bool
	unavailable.Store(true)
	p := &recorder{ordered: true, answer: refusing("far", &unavailable, handler.Unavailable(errNo))}
	b.relay(t, p, quick())
	b.write(t, order("near", 1), order("far", 1), order("near", 2), order("far", 2))

	b.awaitStates(t, "near", "published published")
	b.write(t, order("near", 3))
	b.awaitStates(t, "near", "published published published")
	unavailable.Store(false)
	b.awaitStates(t, "far", "published published")
	requireOrder(t, p.messages(), 5)
	require.Zero(t, query[int](t, b, `SELECT sum(attempts)::int FROM semel.outbox`))
}

// A rotated secret or a missing topic must not fill the quarantine. After a few
// events the topic backs off, and other topics continue.
func TestRelay_ManyPermanents(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	var refused atomic.Bool
	refused.Store(true)
	p := &recorder{ordered: true, answer: func(_ context.Context, m *handler.Message) error {
		if refused.Load() && m.Origin.Topic == "order" {
			return handler.Permanent(errNo)
		}
		return nil
	}}
	var events []outbox.Event
	for i := range 200 {
		events = append(events, order(fmt.Sprint(i), 1))
	}
	other := outbox.Event{AggregateType: "invoice", AggregateID: "1", Type: "InvoiceSent", Version: 1}
	b.write(t, append(events, other)...)
	cfg := quick()
	cfg.Batch = 7
	relay := b.relay(t, p, cfg)

	require.Eventually(t, func() bool { return relay.Stats().Kinds["invoice"].Sent == 1 }, deadline, 10*time.Millisecond)
	require.Eventually(t, func() bool { return relay.Stats().Outages >= 5 }, deadline, 10*time.Millisecond)
	// The relay may count outages before it has recorded the earlier failures.
	quarantined := func() int {
		return query[int](t, b, `SELECT count(*)::int FROM semel.outbox WHERE quarantined_at IS NOT NULL`)
	}
	testkit.Await(t, "ten events in quarantine", func() bool { return quarantined() >= 10 })

	refused.Store(false)
	testkit.AwaitCount(t, "published or quarantined events", 201, func() int {
		return query[int](t, b, `SELECT (count(published_at) + count(quarantined_at))::int FROM semel.outbox`)
	})
	require.Less(t, quarantined(), 20)
}

// behindFailed permanently rejects the first event of each aggregate and
// reports an outage for its successors.
type behindFailed struct{}

func (behindFailed) KeepsOrder() bool { return true }

func (behindFailed) Publish(_ context.Context, msgs []*handler.Message) []error {
	errs := make([]error, len(msgs))
	for i, m := range msgs {
		errs[i] = handler.Unavailable(errNo)
		if m.Version == 1 {
			errs[i] = handler.Permanent(errNo)
		}
	}
	return errs
}

// Errors for the successors of a rejected event do not count as an outage.
func TestRelay_BehindARefusedEvent(t *testing.T) {
	t.Parallel()

	b := setup(t)
	for i := range 5 {
		b.write(t, order(fmt.Sprint(i), 1), order(fmt.Sprint(i), 2))
	}
	log := &testkit.Log{}
	cfg := quick()
	cfg.Batch, cfg.Logger = 2, log.Logger(slog.LevelInfo)
	relay := b.relay(t, behindFailed{}, cfg)

	require.Eventually(t, func() bool { return relay.Stats().Kinds["order"].Quarantined == 5 }, deadline, tick)
	require.Zero(t, relay.Stats().Outages)
	require.NotContains(t, log.String(), "circuit breaker open")
}

// The disk is full, so the relay can record nothing. No event uses an attempt, and all
// are marked once there is room.
func TestRelay_DiskFull(t *testing.T) {
	t.Parallel()

	b := setup(t)
	b.exec(t, `CREATE FUNCTION semel.full() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN RAISE disk_full; END $$;
		CREATE TRIGGER disk BEFORE UPDATE ON semel.outbox FOR EACH ROW EXECUTE FUNCTION semel.full()`)
	b.write(t, orders("a", 20, 1)...)
	log, cfg, p := &testkit.Log{}, quick(), &recorder{ordered: true}
	cfg.Logger = log.Logger(slog.LevelInfo)
	b.relay(t, p, cfg)

	require.Eventually(t, func() bool { return strings.Contains(log.String(), "relay cannot record published events") }, deadline, tick)
	b.exec(t, `DROP TRIGGER disk ON semel.outbox`)

	b.awaitPublished(t, 20)
	requireOrder(t, p.messages(), 20)
	require.Zero(t, query[int](t, b, `SELECT sum(attempts)::int FROM semel.outbox`))
}

// The whole broker is down behind a large backlog. Once the relay knows that, it makes one attempt at a time.
func TestRelay_FewTrialsInAnOutage(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	for _, ordered := range []bool{true, false} {
		t.Run(fmt.Sprintf("ordered=%t", ordered), func(t *testing.T) {
			t.Parallel()

			b, began := setup(t), time.Now()
			var isUp atomic.Bool
			var refused atomic.Int64
			p := &recorder{ordered: ordered, answer: func(context.Context, *handler.Message) error {
				if isUp.Load() {
					return nil
				}
				refused.Add(1)
				return handler.BrokerDown(errNo)
			}}
			b.write(t, slices.Concat(orders("", 500, 1), orders("", 500, 2))...)
			b.relay(t, p, outbox.RelayConfig{Batch: 1, Window: 5, MaxBlocked: 2})

			testkit.Never(t, "more than a trial each second", 4*time.Second, func() bool { return refused.Load() > 10+int64(time.Since(began).Seconds()) })
			isUp.Store(true)

			b.awaitPublished(t, 1000)
			requireOrder(t, p.messages(), 1000)
			require.Zero(t, query[int](t, b, `SELECT sum(attempts)::int FROM semel.outbox`))
		})
	}
}
