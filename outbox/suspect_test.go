package outbox_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/outbox"
)

// shortLived has the lowest MaxAge that is valid.
func shortLived() outbox.RelayConfig {
	cfg := quick()
	cfg.AttemptTimeout /= 5
	cfg.MaxAge = cfg.AttemptTimeout + cfg.RetryMaxDelay
	return cfg
}

// orders returns one event for each of n aggregates.
func orders(prefix string, n int, version int64) []outbox.Event {
	events := make([]outbox.Event, n)
	for i := range events {
		events[i] = order(fmt.Sprint(prefix, i), version)
	}
	return events
}

func isBad(msg *handler.Message) bool { return strings.HasPrefix(string(msg.Key), "bad") }

func (b *testBundle) awaitQuarantined(t *testing.T, n int) {
	t.Helper()
	testkit.AwaitCount(t, "events in quarantine", n, func() int {
		return query[int](t, b, `SELECT count(*)::int FROM semel.outbox WHERE quarantined_at IS NOT NULL`)
	})
}

// So many events fail in a row that it looks like an outage, and one good
// aggregate follows. It passes them, and they end in quarantine without further traffic.
func TestRelay_BadEventsInARow(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	tests := []struct {
		name   string
		bad    int
		answer func(context.Context) error
	}{
		{"OneUnavailable", 1, func(context.Context) error { return handler.Unavailable(errNo) }},
		{"ManyUnavailable", 150, func(context.Context) error { return handler.Unavailable(errNo) }},
		{"ManyFailed", 150, func(context.Context) error { return errNo }},
		{"ManyPermanent", 50, func(context.Context) error { return handler.Permanent(errNo) }},
		{"Unanswered", 5, func(ctx context.Context) error { <-ctx.Done(); return ctx.Err() }},
	}
	for _, tt := range tests {
		for _, ordered := range []bool{true, false} {
			t.Run(fmt.Sprintf("%s/ordered=%t", tt.name, ordered), func(t *testing.T) {
				t.Parallel()

				b := setup(t)
				p := &recorder{ordered: ordered, answer: func(ctx context.Context, msg *handler.Message) error {
					if isBad(msg) && msg.Version == 1 {
						return tt.answer(ctx)
					}
					return nil
				}}
				b.write(t, slices.Concat(orders("bad", tt.bad, 1), orders("bad", tt.bad, 2), orders("good", 1, 1))...)
				cfg := shortLived()
				cfg.Batch, cfg.Window = 20, 4
				b.relay(t, p, cfg)

				b.awaitPublished(t, 1)
				b.awaitQuarantined(t, tt.bad)
				requireOrder(t, p.messages(), 1)
			})
		}
	}
}

// allOrNothing reports an outage for every batch that contains a bad event.
type allOrNothing struct{ *recorder }

func (p allOrNothing) Publish(ctx context.Context, msgs []*handler.Message) []error {
	if slices.ContainsFunc(msgs, isBad) {
		return slices.Repeat([]error{handler.Unavailable(errNo)}, len(msgs))
	}
	return p.recorder.Publish(ctx, msgs)
}

// A publisher fails a whole batch because of one event. Only that event
// spends attempts and ends in quarantine.
func TestRelay_BadEventFailsItsBatch(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	p := allOrNothing{&recorder{ordered: true}}
	b.write(t, slices.Concat(orders("bad", 2, 1), orders("good", 20, 1), orders("good", 20, 2))...)
	b.relay(t, p, shortLived())

	b.awaitPublished(t, 40)
	b.awaitQuarantined(t, 2)
	requireOrder(t, p.messages(), 40)
	require.Zero(t, query[int](t, b, `SELECT sum(attempts)::int FROM semel.outbox WHERE published_at IS NOT NULL`))
}

// The broker fails in the middle of a backlog, returns briefly, and fails
// again, each time for longer than MaxAge. No event spends an attempt.
func TestRelay_OutageBeyondMaxAge(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	for _, ordered := range []bool{true, false} {
		t.Run(fmt.Sprintf("ordered=%t", ordered), func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			var accepts atomic.Int64
			accepts.Store(10)
			p := &recorder{ordered: ordered, answer: func(context.Context, *handler.Message) error {
				if accepts.Add(-1) < 0 {
					return handler.Unavailable(errNo)
				}
				return nil
			}}
			b.write(t, orders("", 60, 1)...)
			cfg := shortLived()
			cfg.Window, cfg.MaxBlocked = 4, 5
			b.relay(t, p, cfg)

			for _, next := range []int64{10, 1000} {
				testkit.Await(t, "an outage that outlasts MaxAge", func() bool {
					return accepts.Load() < -40 && query[bool](t, b,
						`SELECT coalesce(max(published_at) < clock_timestamp() - $1::interval, false) FROM semel.outbox`, 5*cfg.MaxAge)
				})
				require.Zero(t, query[int](t, b, `SELECT sum(attempts)::int FROM semel.outbox`))
				accepts.Store(next)
			}
			b.awaitPublished(t, 60)
			requireOrder(t, p.messages(), 60)
		})
	}
}

// An operator discards a suspect, which no row marks as blocking. Its aggregate continues.
func TestRelay_DiscardedSuspect(t *testing.T) {
	t.Parallel()

	b := setup(t)
	b.write(t, order("a", 1), order("a", 2))
	relay := b.relay(t, &recorder{answer: func(_ context.Context, msg *handler.Message) error {
		if msg.Version == 1 {
			return handler.Unavailable(errNo)
		}
		return nil
	}}, quick())
	require.Eventually(t, func() bool { return relay.Stats().Outages > 0 }, deadline, tick)

	b.exec(t, `UPDATE semel.outbox SET discarded_at = clock_timestamp() WHERE version = 1`)

	b.awaitStates(t, "a", "discarded published")
}
