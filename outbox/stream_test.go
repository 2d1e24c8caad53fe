package outbox_test

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/outbox"
)

// All events of one aggregate type fail because its exchange has no
// binding. Other types continue, and this type resumes after the repair.
func TestRelay_OneTypeFails(t *testing.T) {
	t.Parallel()
	services.Long(t)

	const aggregates = 5000
	for _, ordered := range []bool{true, false} {
		t.Run(fmt.Sprintf("ordered=%t", ordered), func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			var repaired atomic.Bool
			p := &recorder{ordered: ordered, answer: func(_ context.Context, m *handler.Message) error {
				if m.Origin.Topic == "order" && !repaired.Load() {
					return errNo
				}
				return nil
			}}
			var events []outbox.Event
			for v := range int64(2) {
				for i := range aggregates {
					events = append(events, order(fmt.Sprint(i), v+1))
				}
			}
			b.write(t, events...)
			relay := b.relay(t, p, quick())
			require.Eventually(t, func() bool { return relay.Stats().Kinds["order"].Failed >= 100 }, deadline, tick)
			b.write(t, outbox.Event{AggregateType: "invoice", AggregateID: "1", Type: "InvoiceSent", Version: 1})
			require.Eventually(t, func() bool { return relay.Stats().Kinds["invoice"].Sent == 1 }, deadline, tick)
			require.Less(t, query[int](t, b, `SELECT count(*)::int FROM semel.outbox WHERE attempts > 0`), 1000)

			repaired.Store(true)
			b.awaitPublished(t, 2*aggregates+1)
			requireOrder(t, p.messages(), 2*aggregates+1)
		})
	}
}

// A limited publisher never gets more than its limit. Excess events would use
// up their attempt timeout in its queue.
func TestRelay_LimitedPublisher(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	const atOnce, aggregates = 3, 60
	b := setup(t)
	var out, peak atomic.Int64
	p := limited{atOnce: atOnce, recorder: &recorder{answer: func(context.Context, *handler.Message) error {
		defer out.Add(-1)
		for n := out.Add(1); ; {
			if old := peak.Load(); n <= old || peak.CompareAndSwap(old, n) {
				break
			}
		}
		time.Sleep(time.Millisecond) // simulates endpoint latency
		return nil
	}}}
	var events []outbox.Event
	for i := range aggregates {
		events = append(events, order(fmt.Sprint(i), 1))
	}
	b.write(t, events...)
	b.relay(t, p, quick())
	b.awaitPublished(t, aggregates)
	require.LessOrEqual(t, peak.Load(), int64(atOnce))
	require.Len(t, p.messages(), aggregates)
}

// limited is a recorder with a concurrency limit.
type limited struct {
	*recorder
	atOnce int
}

func (p limited) AtOnce() int { return p.atOnce }

// Topic A is slow, topic B fast. B is not delayed by A
// (transaction-outbox#788).
func TestRelay_SlowTopic(t *testing.T) {
	t.Parallel()
	services.Long(t)

	for _, ordered := range []bool{true, false} {
		t.Run(fmt.Sprintf("ordered=%t", ordered), func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			release := make(chan struct{})
			p := &recorder{ordered: ordered, answer: func(ctx context.Context, m *handler.Message) error {
				if m.Origin.Topic == "slow" {
					select {
					case <-release:
					case <-ctx.Done():
						return ctx.Err()
					}
				}
				return nil
			}}
			var events []outbox.Event
			for i := range 5000 {
				events = append(events, outbox.Event{AggregateType: "slow", AggregateID: fmt.Sprint(i), Type: "T", Version: 1})
			}
			for i := range 300 {
				events = append(events, outbox.Event{AggregateType: "fast", AggregateID: fmt.Sprint(i), Type: "T", Version: 1})
			}
			b.write(t, events...)
			cfg := quick()
			cfg.AttemptTimeout, cfg.Lease = deadline, 3*deadline
			cfg.MaxAge = 24 * time.Hour
			relay := b.relay(t, p, cfg)

			testkit.AwaitCount(t, "sent events", 300, func() int64 { return relay.Stats().Kinds["fast"].Sent })
			require.Zero(t, relay.Stats().Kinds["slow"].Sent, "the slow topic has no confirmation yet")
			close(release)
			b.awaitPublished(t, 5300)
			requireOrder(t, p.messages(), 5300)
		})
	}
}

// The slow topic's backlog exceeds the relay's memory limit. Later
// events of another topic are published whether the slow topic stalls or
// advances. No event is lost or reordered.
func TestRelay_SlowTopicWithALongBacklog(t *testing.T) {
	t.Parallel()
	services.Long(t)

	const aggregates, versions, rounds = 10_000, 3, 30
	for _, ordered := range []bool{true, false} {
		t.Run(fmt.Sprintf("ordered=%t", ordered), func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			for v := range int64(versions) {
				var events []outbox.Event
				for i := range aggregates {
					events = append(events, outbox.Event{AggregateType: "slow", AggregateID: fmt.Sprint(i), Type: "T", Version: v + 1})
				}
				b.write(t, events...)
			}
			tickets := make(chan struct{}) // each value releases one event of the slow topic
			p := &recorder{ordered: ordered, answer: func(ctx context.Context, m *handler.Message) error {
				if m.Origin.Topic == "slow" {
					select {
					case <-tickets:
					case <-ctx.Done():
						return ctx.Err()
					}
				}
				return nil
			}}
			cfg := quick()
			cfg.AttemptTimeout, cfg.Lease = deadline, 3*deadline
			cfg.MaxAge = 24 * time.Hour
			relay := b.relay(t, p, cfg)

			fast := func(version int) {
				b.write(t, outbox.Event{AggregateType: "fast", AggregateID: "x", Type: "T", Version: int64(version)})
				testkit.AwaitCount(t, "sent events", int64(version), func() int64 { return relay.Stats().Kinds["fast"].Sent })
			}
			fast(1)
			require.Zero(t, relay.Stats().Kinds["slow"].Sent)
			for round := range rounds {
				for range 100 {
					tickets <- struct{}{}
				}
				fast(round + 2)
			}
			require.Less(t, relay.Stats().Kinds["slow"].Sent, int64(aggregates), "the backlog is still long")
			close(tickets)
			b.awaitPublished(t, aggregates*versions+rounds+1)
			requireOrder(t, p.messages(), aggregates*versions+rounds+1)
		})
	}
}
