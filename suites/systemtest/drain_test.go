package systemtest_test

import (
	"context"
	"slices"
	"sync/atomic"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/services"
)

// SIGTERM with 1000 messages in flight. After a shutdown without a
// drain, the next process handled finished work again (watermill#446;
// parallel-consumer#826).
func TestDrain_FinishedWorkIsNotRedelivered(t *testing.T) {
	services.Long(t)
	eachBroker(t, func(t *testing.T, kind string) {
		const total, passing, inFlight = 1500, 200, 1000
		b := setup(t, kind, destination{partitions: 3})
		sent := messages(0, total)
		send(t, b.broker, sent...)
		var started atomic.Int32
		release := make(chan struct{})
		sourceSpec := b.broker.sourceSpec()
		sourceSpec.Prefetch = inFlight + passing
		in := b.inbox(t, b.Pool, func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
			if started.Add(1) > passing {
				<-release
			}
			return effect(ctx, tx, msg)
		}, inbox.Config{})
		first := b.run(t, in, sourceSpec.source(b.logger()))
		testkit.Await(t, "running handlers and 1000 in flight", func() bool {
			return first.inFlight() >= inFlight && in.Stats().Running == workers && started.Load() == passing+workers
		})

		first.stop()
		testkit.Await(t, "unstarted messages to be returned", func() bool { return in.Stats().Waiting == 0 })
		close(release)
		require.NoError(t, first.ended(t))
		finished := b.effects(t)
		require.Len(t, finished, passing+workers, "running handlers finished, and no others started")
		require.Equal(t, total-len(finished), b.broker.left(t))

		second := b.start(t, effect, inbox.Config{})
		second.awaitSettled(t, total-len(finished))
		second.finish(t)

		for name := range finished {
			require.Zero(t, second.deliveries(name), "%s was redelivered after it finished", name)
		}
		require.Zero(t, second.in.Stats().Duplicates)
		require.Zero(t, first.in.Stats().FailedAttempts, "shutdown is not a failure")
		b.requireOneEffectEach(t, ids(sent))
		require.Zero(t, b.broker.left(t))
	})
}

// Messages that wait for their key leave gaps before
// finished ones, and a Kafka offset cannot skip a gap. The drain handles them,
// so that finished messages are not redelivered.
func TestDrain_FinishedWorkIsNotRedeliveredWithKeys(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	eachBroker(t, func(t *testing.T, kind string) {
		const total, passing = 600, 100
		b := setup(t, kind, destination{partitions: 3})
		sent := messages(0, total)
		for i, msg := range sent {
			msg.Key = []byte{'a' + byte(i%20)}
		}
		send(t, b.broker, sent...)
		var started atomic.Int32
		release := make(chan struct{})
		in := b.inbox(t, b.Pool, func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
			if started.Add(1) > passing {
				<-release
			}
			return effect(ctx, tx, msg)
		}, inbox.Config{})
		first := b.run(t, in, b.broker.sourceSpec().source(b.logger()))
		testkit.Await(t, "running handlers", func() bool { return started.Load() == passing+workers })

		first.stop()
		close(release)
		require.NoError(t, first.ended(t))
		finished := b.effects(t)
		require.Less(t, len(finished), total, "the drain must leave some messages")
		second := b.start(t, effect, inbox.Config{})
		second.awaitSettled(t, total-len(finished))
		second.finish(t)

		for name := range finished {
			require.Zero(t, second.deliveries(name), "%s was redelivered after it finished", name)
		}
		b.requireOneEffectEach(t, ids(sent))
		require.Zero(t, b.broker.left(t))
		b.requireOrder(t, sent)
	})
}

// requireOrder requires that the messages of each key took effect in the order
// in which they were sent. Messages that must not take effect are left out of
// sent.
func (b *testBundle) requireOrder(t *testing.T, sent []*handler.Message) {
	t.Helper()
	want := map[string][]string{}
	for _, msg := range sent {
		if key := string(msg.Key); !slices.Contains(want[key], nameOf(msg)) { // a further copy changes nothing
			want[key] = append(want[key], nameOf(msg))
		}
	}
	rows, err := b.Pool.Query(t.Context(), `SELECT key, name FROM effects ORDER BY seq`)
	require.NoError(t, err)
	got := map[string][]string{}
	var key, name string
	_, err = pgx.ForEachRow(rows, []any{&key, &name}, func() error {
		got[key] = append(got[key], name)
		return nil
	})
	require.NoError(t, err)
	for key := range want {
		require.Equal(t, want[key], got[key], "PROMISE BROKEN: the order of key %q", key)
	}
}
