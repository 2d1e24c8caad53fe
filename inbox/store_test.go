package inbox_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"
	"golang.org/x/sync/errgroup"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/operator/health"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/pgtest"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/transports/memory"
)

func TestStore(t *testing.T) {
	t.Parallel()

	b := setup(t)
	in := b.Inbox(t, effect, inbox.Config{})
	outcome, err := in.Store(t.Context(), message("evt_1"))
	require.NoError(t, err)
	require.Equal(t, handler.Stored, outcome)
	require.Zero(t, b.Effects(t, "evt_1"))

	for _, again := range []func(context.Context, *handler.Message) (handler.Outcome, error){in.Store, in.Process} {
		outcome, err = again(t.Context(), message("evt_1"))
		require.NoError(t, err)
		require.Equal(t, handler.Duplicate, outcome)
	}
	other := message("evt_1")
	other.Payload = []byte("another")
	outcome, err = in.Store(t.Context(), other)
	require.NoError(t, err)
	require.Equal(t, handler.Mismatch, outcome)
	outcome, err = in.Store(t.Context(), message(" "))
	require.NoError(t, err)
	require.Equal(t, handler.Dead, outcome)

	works(t, in)
	testkit.AwaitWithin(t, "the effect of evt_1 and an empty inbox", deadline, func() bool { return b.Effects(t, "evt_1") == 1 && b.InboxRows(t) == 0 })
	outcome, err = in.Store(t.Context(), message("evt_1"))
	require.NoError(t, err)
	require.Equal(t, handler.Duplicate, outcome)
	require.Equal(t, 1, b.Effects(t, "evt_1"))
}

// A copy had to wait for the running handler, and the provider treated
// the delay as a failure. Store detects duplicates and mismatches of a stored
// message without waiting.
func TestStore_CopyWhileItsHandlerRuns(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	for _, ordering := range []inbox.Ordering{inbox.BestEffort, inbox.Strict} {
		t.Run(ordering.String(), func(t *testing.T) {
			t.Parallel()
			b := setup(t)
			running, release := make(chan struct{}), make(chan struct{})
			in := b.Inbox(t, func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
				close(running)
				<-release
				return effect(ctx, tx, msg)
			}, inbox.Config{Ordering: ordering})
			works(t, in)
			outcome, err := in.Store(t.Context(), keyed("evt_1", "a"))
			require.NoError(t, err)
			require.Equal(t, handler.Stored, outcome)
			<-running

			for _, other := range []*inbox.Inbox{in, b.Inbox(t, effect, inbox.Config{Ordering: ordering})} {
				outcome, err = other.Store(t.Context(), keyed("evt_1", "a"))
				require.NoError(t, err)
				require.Equal(t, handler.Duplicate, outcome)
				changed := keyed("evt_1", "a")
				changed.Payload = []byte("changed")
				outcome, err = other.Store(t.Context(), changed)
				require.NoError(t, err)
				require.Equal(t, handler.Mismatch, outcome)
			}
			require.Zero(t, b.Effects(t, "evt_1"), "the handler still runs")
			close(release)
			testkit.AwaitWithin(t, "the effect of evt_1", deadline, func() bool { return b.Effects(t, "evt_1") == 1 })
		})
	}
}

func TestStoreAll(t *testing.T) {
	t.Parallel()

	b := setup(t)
	h := b.sequence(t, func(*handler.Message) error { return nil })
	in := b.Inbox(t, h.handle, inbox.Config{Ordering: inbox.Strict})
	_, err := in.Store(t.Context(), keyed("a1", "a"))
	require.NoError(t, err)
	other := keyed("a1", "a")
	other.Payload = []byte("another")
	huge := keyed("a5", "a")
	huge.Type = "a\x00b" // invalid as text, but still stored

	outcomes, err := in.StoreAll(t.Context(), []*handler.Message{
		keyed("a2", "a"), keyed("a1", "a"), message(""), keyed("a3", "a"), keyed("a2", "a"), other, keyed("b1", "b"), huge,
	})
	require.NoError(t, err)
	require.Equal(t, []handler.Outcome{
		handler.Stored, handler.Duplicate, handler.Dead, handler.Stored, handler.Duplicate, handler.Mismatch, handler.Stored, handler.Stored,
	}, outcomes)
	require.Equal(t, 2, b.Count(t, `SELECT count(*) FROM inbox_messages WHERE ready_at IS NOT NULL`))
	works(t, in)
	testkit.AwaitWithin(t, "an empty inbox", deadline, func() bool { return b.InboxRows(t) == 0 })
	require.Equal(t, []string{"a1", "a2", "a3", "a5"}, slices.DeleteFunc(h.seen(t), func(id string) bool { return id == "b1" }))
	require.Len(t, h.seen(t), 5)
}

func TestStoreTx(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	in := b.Inbox(t, effect, inbox.Config{})
	works(t, in)
	errCaller := errors.New("caller failed")
	store := func(msg *handler.Message, want handler.Outcome, result error) {
		err := pgx.BeginFunc(t.Context(), b.Pool, func(tx pgx.Tx) error {
			outcome, err := in.StoreTx(t.Context(), tx, msg)
			require.NoError(t, err)
			require.Equal(t, want, outcome)
			return result
		})
		require.ErrorIs(t, err, result)
	}
	store(message("evt_1"), handler.Stored, errCaller)
	require.Zero(t, b.InboxRows(t), "it was rolled back with the caller's transaction")
	store(message("evt_1"), handler.Stored, nil)
	store(message("evt_1"), handler.Duplicate, nil)
	other := message("evt_1")
	other.Payload = []byte("another")
	store(other, handler.Mismatch, nil)
	store(message(""), handler.Dead, nil)
	store(asRedelivery(message("")), handler.Duplicate, nil)
	testkit.AwaitWithin(t, "the effect of evt_1 and an empty inbox", deadline, func() bool { return b.Effects(t, "evt_1") == 1 && b.InboxRows(t) == 0 })
	require.Len(t, b.Letters(t), 2)
}

// StoreTx repeated without a bound when it could not remove an alias with the message's id.
func TestStoreTx_AliasCannotBeRemoved(t *testing.T) {
	t.Parallel()

	b := setup(t)
	in := b.Inbox(t, effect, inbox.Config{})
	requireOutcome(t, in, &handler.Message{ID: "evt_2", AliasID: "evt_1", Payload: []byte("other")}, handler.Processed)
	b.trigger(t, `TRIGGER keep BEFORE UPDATE ON processed_messages`, `RETURN NULL`)
	ctx, cancel := context.WithTimeout(t.Context(), deadline)
	defer cancel()

	err := pgx.BeginFunc(ctx, b.Pool, func(tx pgx.Tx) error {
		_, err := in.StoreTx(ctx, tx, message("evt_1"))
		return err
	})

	require.ErrorContains(t, err, "after 20 reruns")
}

// StoreAll identified a message again when it stored that message singly.
func TestStoreAll_IdentifiesOnce(t *testing.T) {
	t.Parallel()

	b, calls := setup(t), 0
	in := b.Inbox(t, effect, inbox.Config{ID: func(msg *handler.Message) (string, error) {
		calls++
		return msg.ID, nil
	}})

	outcomes, err := in.StoreAll(t.Context(), []*handler.Message{message("a"), {ID: "a", Payload: []byte("other")}, message("")})

	require.NoError(t, err)
	require.Equal(t, []handler.Outcome{handler.Stored, handler.Mismatch, handler.Dead}, outcomes)
	require.Equal(t, 3, calls)
}

// The caller may roll back, so the engine reports nothing.
func TestStoreTx_ReportsNothing(t *testing.T) {
	t.Parallel()

	b := setup(t)
	in := b.Inbox(t, effect, inbox.Config{})

	require.NoError(t, pgx.BeginFunc(t.Context(), b.Pool, func(tx pgx.Tx) error {
		for _, msg := range []*handler.Message{message("a"), {ID: "a", Payload: []byte("other")}, message("")} {
			if _, err := in.StoreTx(t.Context(), tx, msg); err != nil {
				return err
			}
		}
		return nil
	}))

	require.Len(t, b.Letters(t), 2)
	require.Empty(t, b.Events.Kinds(inbox.DeadLettered))
	require.Zero(t, in.Stats())
	_, err := in.StoreTx(t.Context(), nil, message("b"))
	require.ErrorContains(t, err, "transaction is nil")
}

// A list had two payloads for one id. The claim recorded the second and the inbox kept the
// first, so the second was dropped as a duplicate.
func TestStoreAll_MismatchesInOneList(t *testing.T) {
	t.Parallel()

	const n = 30 // PostgreSQL keeps the order of equal rows only in a short sort
	b, msgs := setup(t), append(distinctKeys(n), distinctKeys(n)...)
	for _, msg := range msgs[n:] {
		msg.Payload = []byte("other")
	}

	outcomes, err := b.Inbox(t, effect, inbox.Config{}).StoreAll(t.Context(), msgs)

	require.NoError(t, err)
	require.Equal(t, slices.Repeat([]handler.Outcome{handler.Mismatch}, n), outcomes[n:])
}

// lockTimeouts counts the statements that failed with a lock timeout.
type lockTimeouts struct{ atomic.Int64 }

func (l *lockTimeouts) see(err error) {
	if err != nil && strings.Contains(err.Error(), "55P03") {
		l.Add(1)
	}
}

func (b *testBundle) tracedPoolOfFour(t *testing.T) (*pgxpool.Pool, *lockTimeouts) {
	t.Helper()
	cfg, timeouts := b.Pool.Config(), &lockTimeouts{}
	cfg.MaxConns = 4
	cfg.ConnConfig.Tracer = pgtest.Tracer{AfterQuery: func(s pgtest.Statement) { timeouts.see(s.Err) }, AfterBatch: timeouts.see}
	pool, err := pgxpool.NewWithConfig(t.Context(), cfg)
	require.NoError(t, err)
	t.Cleanup(pool.Close)
	return pool, timeouts
}

// storeCopies starts 200 calls of Store. The returned function counts their outcomes.
func storeCopies(ctx context.Context, in *inbox.Inbox) func() map[handler.Outcome]int {
	var wg sync.WaitGroup
	outcomes := make([]handler.Outcome, 200)
	for i := range outcomes {
		wg.Go(func() { outcomes[i], _ = in.Store(ctx, keyed("evt_1", "a")) })
	}
	return func() map[handler.Outcome]int {
		wg.Wait()
		counts := map[handler.Outcome]int{}
		for _, o := range outcomes {
			counts[o]++
		}
		return counts
	}
}

// 200 copies of a callback waited for the worker that handled the first, and
// occupied a pool of 4. A copy reads the committed record and waits for no lock.
func TestStore_CopiesDoNotWaitForTheWorker(t *testing.T) {
	t.Parallel()
	services.Slow(t)
	for _, ordering := range []inbox.Ordering{inbox.BestEffort, inbox.Strict, inbox.ViaInbox} {
		t.Run(ordering.String(), func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			pool, timeouts := b.tracedPoolOfFour(t)
			held, release := context.WithCancel(t.Context())
			defer release()
			in := b.InboxOn(t, pool, "shipping", func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
				<-held.Done()
				return effect(ctx, tx, msg)
			}, inbox.Config{Ordering: ordering})
			_, err := in.Store(t.Context(), keyed("evt_1", "a"))
			require.NoError(t, err)
			works(t, in)
			require.Eventually(t, func() bool { return len(b.Events.Kinds(inbox.Claimed)) == 1 }, deadline, tick)

			counts := storeCopies(t.Context(), in)
			changed := keyed("evt_1", "a")
			changed.Payload = []byte(`{"id":2}`)
			outcome, err := in.Store(t.Context(), changed)
			require.NoError(t, err)
			require.Equal(t, handler.Mismatch, outcome)
			require.Equal(t, map[handler.Outcome]int{handler.Duplicate: 200}, counts())
			outcomes, err := in.StoreAll(t.Context(), []*handler.Message{keyed("evt_1", "a"), keyed("evt_2", "a"), changed})
			require.NoError(t, err)
			require.Equal(t, []handler.Outcome{handler.Duplicate, handler.Stored, handler.Mismatch}, outcomes)
			require.Zero(t, timeouts.Load())
			require.NoError(t, pgx.BeginTxFunc(t.Context(), pool, pgx.TxOptions{BeginQuery: "BEGIN; SET LOCAL lock_timeout = '1s'"}, func(tx pgx.Tx) error {
				outcome, err = in.StoreTx(t.Context(), tx, keyed("evt_1", "a"))
				return err
			}))
			require.Equal(t, handler.Duplicate, outcome)

			release()
			testkit.AwaitWithin(t, "an empty inbox", deadline, func() bool { return b.InboxRows(t) == 0 })
			require.Equal(t, 1, b.Effects(t, "evt_1"))
		})
	}
}

// Copies must wait while the first claim is uncommitted. They share one
// connection, and one of them is stored if that claim rolls back.
func TestStore_WaitingCopiesShareAConnection(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	pool, timeouts := b.tracedPoolOfFour(t)
	in := b.InboxOn(t, pool, b.Schema, effect, inbox.Config{QuickDelay: 50 * time.Millisecond, QuickMaxDelay: time.Second})
	tx, err := b.Pool.Begin(t.Context())
	require.NoError(t, err)
	defer func() { _ = tx.Rollback(t.Context()) }()
	_, err = in.StoreTx(t.Context(), tx, keyed("evt_1", "a"))
	require.NoError(t, err)

	counts := storeCopies(t.Context(), in)
	require.Eventually(t, func() bool { return timeouts.Load() >= 2 }, deadline, tick)
	require.LessOrEqual(t, pool.Stat().AcquiredConns(), int32(1))
	outcome, err := in.Store(t.Context(), message("evt_2"))
	require.NoError(t, err)
	require.Equal(t, handler.Stored, outcome)

	require.NoError(t, tx.Rollback(t.Context()))
	require.Equal(t, map[handler.Outcome]int{handler.Stored: 1, handler.Duplicate: 199}, counts())
}

// When a key reaches MaxStoredPerKey, Store returns ErrFull and deliveries of
// that key wait for room. Other keys continue. No message is lost or reordered.
func TestRoom_MaxStoredPerKey(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	var fixed atomic.Bool
	h := b.sequence(t, func(msg *handler.Message) error {
		if string(msg.Key) == "a" && !fixed.Load() {
			return handler.RetryAfter(time.Hour, errors.New("not yet"))
		}
		return nil
	})
	in := b.Inbox(t, h.handle, inbox.Config{Ordering: inbox.Strict, Retry: retries, MaxStoredPerKey: 3})
	outcome, err := in.Process(t.Context(), keyed("a1", "a"))
	require.NoError(t, err)
	require.Equal(t, handler.Stored, outcome)
	for _, id := range []string{"a2", "a3"} {
		outcome, err = in.Store(t.Context(), keyed(id, "a"))
		require.NoError(t, err)
		require.Equal(t, handler.Stored, outcome)
	}
	for _, accept := range []func(context.Context, *handler.Message) (handler.Outcome, error){in.Store, in.Process} {
		_, err = accept(t.Context(), keyed("a4", "a"))
		require.ErrorIs(t, err, inbox.ErrFull)
		require.ErrorContains(t, err, "MaxStoredPerKey")
	}
	require.Equal(t, 3, b.InboxRows(t))
	require.Zero(t, b.Count(t, `SELECT count(*) FROM processed_messages WHERE message_text = 'a4'`), "a4 is not settled")

	q := memory.NewQueue("q")
	stop := runs(t, in, memory.NewSource(q))
	for _, id := range []string{"a4", "b1", "a5", "b2", "a6"} {
		require.NoError(t, errors.Join(q.Publish(t.Context(), []*handler.Message{keyed(id, id[:1])})...))
	}
	testkit.AwaitWithin(t, "two effects", deadline, func() bool { return len(h.seen(t)) == 2 })
	require.Equal(t, []string{"b1", "b2"}, h.seen(t))
	require.Equal(t, 3, b.InboxRows(t), "messages over the limit are not stored")
	testkit.Await(t, "an issue that names the limit", func() bool {
		require.NoError(t, in.FlushActivity(t.Context()))
		concerns := health.Judge(health.NewStore(b.Schema).Read(t.Context(), b.Pool))
		return len(concerns) == 1 && strings.Contains(concerns[0].Summary(), "a partition or queue has stopped")
	})

	fixed.Store(true)
	b.age(t, time.Hour)
	want := []string{"b1", "b2", "a1", "a2", "a3", "a4", "a5", "a6"}
	testkit.AwaitWithin(t, "all effects and an empty inbox", deadline, func() bool { return len(h.seen(t)) == len(want) && b.InboxRows(t) == 0 })
	require.Equal(t, want, h.seen(t))
	require.NoError(t, q.Wait(t.Context()))
	stop()
}

// When the inbox is full, up to MaxInFlight messages wait in the process and
// the rest in the source. All continue once there is room, even if stored
// messages of the same key must run first.
func TestRoom_MaxStored(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	const most, n, inFlight = 5, 20, 4
	tests := []struct {
		name, key string
		failing   int64 // messages that fail concurrently
	}{
		{name: "NoKey", failing: inFlight},
		{name: "OneKey", key: "k", failing: 1},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			var fixed atomic.Bool
			in := b.Inbox(t, func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
				if !fixed.Load() {
					return errors.New("not yet")
				}
				return effect(ctx, tx, msg)
			}, inbox.Config{QuickAttempts: 1, Retry: retries, MaxStored: most, MaxInFlight: inFlight})
			before := b.Inbox(t, effect, inbox.Config{})
			for i := range most {
				_, err := before.Store(t.Context(), keyed(fmt.Sprint("evt_", i), tt.key))
				require.NoError(t, err)
			}
			b.Exec(t, `UPDATE inbox_messages SET ready_at = ready_at + interval '1 hour'`)
			_, err := in.Store(t.Context(), keyed("evt_5", tt.key))
			require.ErrorIs(t, err, inbox.ErrFull)
			require.ErrorContains(t, err, "MaxStored")

			q := memory.NewQueue("q")
			stop := runs(t, in, memory.NewSource(q))
			for i := range n {
				require.NoError(t, errors.Join(q.Publish(t.Context(), []*handler.Message{keyed(fmt.Sprint("evt_", most+i), tt.key)})...))
			}
			require.Eventually(t, func() bool { return in.Stats().FailedAttempts == tt.failing }, deadline, tick)
			fixed.Store(true)
			testkit.Never(t, "a further attempt or stored message", 100*time.Millisecond, func() bool { return in.Stats().FailedAttempts > tt.failing || b.InboxRows(t) > most })

			b.age(t, time.Hour)
			require.NoError(t, q.Wait(t.Context()))
			testkit.AwaitWithin(t, "an empty inbox", deadline, func() bool { return b.InboxRows(t) == 0 })
			stop()
			b.requireEffectsOnce(t, n+most)
			require.Empty(t, b.Letters(t))
		})
	}
}

// The first callers of StoreTx held all connections of the pool.
// The start checks and the check for room needed one more, so all callers hung.
func TestStoreTx_CallersHoldThePool(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	tests := []struct {
		name     string
		poolSize int32
		cfg      inbox.Config
		work     bool
	}{
		{name: "Default", poolSize: 4},
		{name: "OneConnection", poolSize: 1},
		{name: "StrictWithRoute", poolSize: 3, cfg: inbox.Config{Ordering: inbox.Strict, DeadLetterRoute: route}},
		{name: "WorkStartsToo", poolSize: 3, work: true},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			pool := b.NewPool(t, tt.poolSize)
			in := b.InboxOn(t, pool, "shipping", effect, tt.cfg)
			txs := make([]pgx.Tx, tt.poolSize)
			for i := range txs {
				tx, err := pool.Begin(t.Context())
				require.NoError(t, err)
				defer func() { _ = tx.Rollback(t.Context()) }()
				txs[i] = tx
			}
			if tt.work {
				works(t, in)
			}
			ctx, cancel := context.WithTimeout(t.Context(), deadline)
			defer cancel()

			var callers errgroup.Group
			for i, msg := range distinctKeys(len(txs)) {
				// Key locks span all schemas of a database. With equal keys, two tests would each hold one that the other waits for.
				msg.Key = append(msg.Key, b.Schema...)
				callers.Go(func() error {
					_, stored := in.StoreTx(ctx, txs[i], msg)
					_, copied := in.StoreTx(ctx, txs[i], msg)
					_, dead := in.StoreTx(ctx, txs[i], &handler.Message{Payload: msg.Payload})
					return errors.Join(stored, copied, dead)
				})
			}

			require.NoError(t, callers.Wait())
			for _, tx := range txs {
				require.NoError(t, tx.Commit(t.Context()))
			}
			require.Equal(t, len(txs), b.Count(t, `SELECT count(*) FROM processed WHERE message LIKE 'm%'`))
			require.Len(t, b.Letters(t), len(txs))
		})
	}
}
