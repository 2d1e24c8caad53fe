package inbox_test

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit/services"
)

// stuckUntil returns a handler that waits for release if the message's id begins with "stuck", and then runs next.
func stuckUntil(release <-chan struct{}, next handler.Func) handler.Func {
	return func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		if strings.HasPrefix(msg.ID, "stuck") {
			select {
			case <-release:
			case <-ctx.Done():
			}
		}
		return next(ctx, tx, msg)
	}
}

// backlogOf returns n messages of the key, whose ids begin with it and rise.
func (b *testBundle) backlogOf(key string, n int) (msgs []*handler.Message) {
	for i := range n {
		msgs = append(msgs, keyed(fmt.Sprintf("%s/%05d", key, i), b.Schema+key))
	}
	return msgs
}

func (b *testBundle) storeAll(t *testing.T, in *inbox.Inbox, msgs []*handler.Message) {
	t.Helper()
	_, err := in.StoreAll(t.Context(), msgs)
	require.NoError(t, err)
}

func (b *testBundle) storeInOneTx(t *testing.T, in *inbox.Inbox, msgs []*handler.Message) {
	t.Helper()
	tx := b.begin(t)
	for _, msg := range msgs {
		_, err := in.StoreTx(t.Context(), tx, msg)
		require.NoError(t, err)
	}
	require.NoError(t, tx.Commit(t.Context()))
}

func (b *testBundle) setAsTimers(t *testing.T, _ *inbox.Inbox, msgs []*handler.Message) {
	t.Helper()
	batch := &pgx.Batch{}
	for _, msg := range msgs {
		require.NoError(t, b.timers().QueueSet(t.Context(), batch, inbox.Timer{ID: msg.ID, Key: msg.Key}, nil))
	}
	require.NoError(t, b.Pool.SendBatch(t.Context(), batch).Close())
}

// Three keys are stuck in their handlers, and each has more due messages than WorkAhead. The backlog of a later
// key must run meanwhile, and each key must keep its order.
func TestCrowded_StuckKeysDelayNoOther(t *testing.T) {
	t.Parallel()

	tests := []struct {
		name    string
		cfg     inbox.Config
		payload int
		store   func(*testBundle, *testing.T, *inbox.Inbox, []*handler.Message)
	}{
		{name: "Stored", store: (*testBundle).storeAll},
		{name: "Timers", store: (*testBundle).setAsTimers},
		{name: "Batches", cfg: inbox.Config{MaxBatch: 2}, store: (*testBundle).storeAll},
		{name: "StrictStoreTx", cfg: inbox.Config{Ordering: inbox.Strict}, store: (*testBundle).storeInOneTx},
		{name: "LargePayloads", cfg: inbox.Config{MaxInFlightBytes: 64 << 10}, payload: 4 << 10, store: (*testBundle).storeAll},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			const each = 40
			b, release := setup(t), make(chan struct{})
			s := b.sequence(t, func(*handler.Message) error { return nil })
			cfg := tt.cfg
			cfg.Workers, cfg.MaxBatch, cfg.HandlerTimeout = 4, max(cfg.MaxBatch, 1), time.Hour
			in := b.Inbox(t, stuckUntil(release, s.handle), cfg)
			keys := []string{"stuck1", "stuck2", "stuck3"}
			for _, key := range append(keys, "quick") {
				msgs := b.backlogOf(key, each)
				for _, msg := range msgs {
					msg.Payload = bytes.Repeat([]byte{'x'}, tt.payload)
				}
				tt.store(b, t, in, msgs)
			}

			works(t, in)

			b.awaitCount(t, "sequence", each)
			require.LessOrEqual(t, b.Count(t, `SELECT count(*) FROM inbox_messages WHERE lease_owner IS NOT NULL`), len(keys)*16,
				"a stuck key holds at most WorkAhead")
			close(release)
			b.awaitCount(t, "sequence", (len(keys)+1)*each)
			for _, key := range append(keys, "quick") {
				require.IsIncreasing(t, slices.DeleteFunc(s.seen(t), func(id string) bool { return !strings.HasPrefix(id, key) }))
			}
		})
	}
}

// An ordered key has thousands of due timers, which the polls move into the inbox a few at a time. A later
// timer of another key must not wait until all of them are there.
func TestCrowded_TimerPassesThoseOfAnOrderedKey(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	const backlog = 3000
	b := setup(t)
	b.Exec(t, `CREATE TABLE waiting (timers int)`)
	in := b.Inbox(t, stuckUntil(nil, func(ctx context.Context, tx pgx.Tx, _ *handler.Message) error {
		_, err := tx.Exec(ctx, `INSERT INTO waiting SELECT count(*) FROM timers`)
		return err
	}), inbox.Config{Ordering: inbox.Strict, Workers: 2, MaxBatch: 1, HandlerTimeout: time.Hour, DrainTimeout: time.Millisecond})
	b.setAsTimers(t, in, append(b.backlogOf("stuck", backlog), b.backlogOf("quick", 1)...))

	works(t, in)

	b.awaitCount(t, "waiting", 1)
	require.Greater(t, b.Count(t, `SELECT timers FROM waiting`), backlog/2)
}

// A serial consumer has a backlog of one key, and then a message of another. That message must stay the last.
func TestCrowded_NotInASerialConsumer(t *testing.T) {
	t.Parallel()

	b := setup(t)
	s := b.sequence(t, func(*handler.Message) error { return nil })
	in := b.Inbox(t, s.handle, inbox.Config{Serial: true, MaxBatch: 1})
	msgs, want := b.ofOneKey(60)
	b.storeAll(t, in, append(msgs, keyed("last", b.Schema+"other")))

	works(t, in)

	b.awaitCount(t, "sequence", len(want)+1)
	require.Equal(t, append(want, "last"), s.seen(t))
}
