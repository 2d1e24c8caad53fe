package systemtest_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/transports/kafka"
)

// One failing topic occupied all workers, or came first in every poll,
// and starved the others (Brighter ADR 0028; modulith#1022). Here many messages
// of one topic or a few keys fail repeatedly. Healthy messages from the source
// and the inbox are still handled. After the fix, all failing messages succeed.
func TestStarve_OneTopicOrKeyAmongMany(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	failing, healthy, stored := services.Size(150, 1000), services.Size(50, 1000), services.Size(20, 200)
	tests := []struct {
		name      string
		twoTopics bool // the failing messages have their own topic
		ordering  inbox.Ordering
	}{
		{name: "Topic", twoTopics: true},
		{name: "Key"},
		{name: "KeyInOrder", ordering: inbox.Strict},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			b := setupDatabase(t)
			good := newTopic(t, destination{partitions: 2})
			bad, topics := good, []string{good.Name}
			if tt.twoTopics {
				bad = newTopic(t, destination{partitions: 2})
				topics = append(topics, bad.Name)
			}
			all := messages(0, failing+healthy+stored)
			for i, msg := range all {
				msg.Key = fmt.Appendf(nil, "key %d", i%50)
				if i < failing {
					msg.Key = fmt.Appendf(nil, "failing %d", i%5)
				}
			}
			send(t, bad, all[:failing]...) // ahead of the healthy messages

			var fixed atomic.Bool
			var failures atomic.Int64
			in := b.inbox(t, b.Pool, func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
				if err := effect(ctx, tx, msg); err != nil {
					return err
				}
				if msg.ID < all[failing].ID && !fixed.Load() {
					failures.Add(1)
					return errors.New("message rejected")
				}
				return nil
			}, inbox.Config{
				Workers: 2, Ordering: tt.ordering, MaxInFlight: 100, QuickAttempts: 1,
				Retry: inbox.Retry{Attempts: 1_000_000, Delay: 10 * time.Millisecond, MaxDelay: 100 * time.Millisecond, MaxAge: time.Hour},
			})
			r := b.run(t, in, kafka.NewSource(kafka.SourceConfig{Group: good.Group, Topics: topics, Logger: slog.New(slog.DiscardHandler)},
				kgo.SeedBrokers(good.Brokers...)))
			testkit.AwaitCount(t, "the failing messages to be stored", failing, func() int { return min(b.waiting(t), failing) })

			for _, msg := range all[failing+healthy:] {
				outcome, err := in.Store(t.Context(), msg)
				require.NoError(t, err)
				require.Equal(t, handler.Stored, outcome)
			}
			before := failures.Load()
			send(t, good, all[failing:failing+healthy]...)
			testkit.AwaitCount(t, "the healthy messages to be handled", healthy+stored, func() int { return min(b.count(t), healthy+stored) })
			testkit.Await(t, "the failing messages to be retried", func() bool { return failures.Load() > before })
			b.requireOneEffectEach(t, ids(all[failing:]))
			require.Equal(t, failing, b.waiting(t), "all failing messages remain stored")

			fixed.Store(true)
			testkit.AwaitCount(t, "waiting messages", 0, func() int { return b.waiting(t) })
			r.finish(t)
			b.requireOneEffectEach(t, ids(all))
			require.Empty(t, b.letters(t))
			require.Zero(t, good.left(t))
			if tt.ordering == inbox.Strict {
				for k := range 5 {
					var of []*handler.Message
					for i := k; i < failing; i += 5 {
						of = append(of, all[i])
					}
					require.Equal(t, ids(of), b.inOrder(t, string(of[0].Key)))
				}
			}
		})
	}
}

// waiting is how many messages are in the inbox.
func (b *testBundle) waiting(t *testing.T) int {
	t.Helper()
	var n int
	require.NoError(t, b.Pool.QueryRow(t.Context(), `SELECT count(*) FROM inbox_messages`).Scan(&n))
	return n
}

// inOrder returns the messages of a key in the order of their effects.
func (b *testBundle) inOrder(t *testing.T, key string) []string {
	t.Helper()
	rows, err := b.Pool.Query(t.Context(), `SELECT name FROM effects WHERE key = $1 ORDER BY seq`, key)
	require.NoError(t, err)
	names, err := pgx.CollectRows(rows, pgx.RowTo[string])
	require.NoError(t, err)
	return names
}
