package inbox_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/tables/inboxstore"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/inboxkit"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/transports/memory"
)

// ending returns a handler that writes its effect and sets the outcome.
func ending(outcome handler.Outcome) handler.Func {
	return func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		handler.CauseFrom(ctx).End(outcome)
		return effect(ctx, tx, msg)
	}
}

// outcomeOf returns the recorded outcome of a message.
func (b *testBundle) outcomeOf(t *testing.T, id string) (outcome handler.Outcome) {
	t.Helper()
	require.NoError(t, b.Pool.QueryRow(t.Context(), `SELECT outcome FROM processed_messages WHERE message_id = message_id($1)`, id).Scan(&outcome))
	return outcome
}

// version returns a message with the full state of an order at version n.
func version(id, key string, n int64) *handler.Message {
	return &handler.Message{ID: id, Type: "order.updated", Key: []byte(key), Version: n, Payload: []byte(id)}
}

func (b *testBundle) guarded(h handler.Func, cfg dedup.GuardConfig) handler.Func {
	return dedup.NewStore(b.Schema).VersionGuard(cfg)(h)
}

// An outcome set by the handler is recorded and reported. A later copy is a
// duplicate.
func TestEnd(t *testing.T) {
	t.Parallel()

	for _, tt := range []struct{ asked, want handler.Outcome }{
		{asked: handler.Superseded, want: handler.Superseded},
		{asked: handler.Skipped, want: handler.Skipped},
		{asked: handler.Dead, want: handler.Processed}, // a handler cannot set this outcome
		{asked: handler.Stored, want: handler.Processed},
	} {
		t.Run(tt.asked.String(), func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			in := b.Inbox(t, ending(tt.asked), inbox.Config{})

			outcome, err := in.Process(t.Context(), message("evt_1"))
			require.NoError(t, err)
			require.Equal(t, tt.want, outcome)
			require.Equal(t, tt.want, b.outcomeOf(t, "evt_1"))
			require.Equal(t, 1, b.Effects(t, "evt_1"), "the handler's writes are committed")
			settled := b.Events.Kinds(inbox.Settled)
			require.Len(t, settled, 1)
			require.Equal(t, tt.want, settled[0].Outcome)

			outcome, err = in.Process(t.Context(), message("evt_1"))
			require.NoError(t, err)
			require.Equal(t, handler.Duplicate, outcome)
			stats := in.Stats()
			require.EqualValues(t, 1, stats.Duplicates)
			require.EqualValues(t, 1, map[handler.Outcome]int64{
				handler.Processed: stats.Processed, handler.Superseded: stats.Superseded, handler.Skipped: stats.Skipped,
			}[tt.want])
		})
	}
}

// An outcome set by a failed attempt does not carry over to the next attempt.
func TestEnd_OfAFailedAttempt(t *testing.T) {
	t.Parallel()

	b := setup(t)
	in := b.Inbox(t, func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		if cause := handler.CauseFrom(ctx); cause.Attempt == 1 {
			cause.End(handler.Superseded)
			return errors.Join(effect(ctx, tx, msg), errors.New("stock service unavailable"))
		}
		return effect(ctx, tx, msg)
	}, inbox.Config{})

	outcome, err := in.Process(t.Context(), message("evt_1"))

	require.NoError(t, err)
	require.Equal(t, handler.Processed, outcome)
	require.Equal(t, handler.Processed, b.outcomeOf(t, "evt_1"))
	require.Equal(t, 1, b.Effects(t, "evt_1"))
	require.EqualValues(t, 1, in.Stats().FailedAttempts)
}

// A superseded message leaves the inbox, and its key continues.
func TestEnd_LeavesTheInbox(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	for _, ordering := range []inbox.Ordering{inbox.BestEffort, inbox.Strict, inbox.ViaInbox} {
		t.Run(ordering.String(), func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			in := b.Inbox(t, b.guarded(effect, dedup.GuardConfig{Kind: dedup.OneKind}), inbox.Config{Ordering: ordering})
			for _, msg := range []*handler.Message{version("evt_2", "1", 2), version("evt_1", "1", 1), version("evt_3", "1", 3)} {
				outcome, err := in.Store(t.Context(), msg)
				require.NoError(t, err)
				require.Equal(t, handler.Stored, outcome)
			}

			works(t, in)

			testkit.AwaitWithin(t, "three outcomes and an empty inbox", deadline, func() bool { return b.InboxRows(t) == 0 && in.Stats().Processed+in.Stats().Superseded == 3 })
			stats := in.Stats()
			if ordering != inbox.BestEffort { // BestEffort may start with the last message
				require.Equal(t, handler.Superseded, b.outcomeOf(t, "evt_1"))
				require.EqualValues(t, []int64{2, 1}, []int64{stats.Processed, stats.Superseded})
			}
			require.EqualValues(t, stats.Superseded, b.Count(t, `SELECT count(*) FROM processed_messages WHERE outcome = 2`))
			require.EqualValues(t, stats.Processed, b.Count(t, `SELECT count(*) FROM effects`))
			require.Equal(t, handler.Processed, b.outcomeOf(t, "evt_3"))
		})
	}
}

// The deletion of an order arrived before its last update, and the
// update recreated the order (cashier-stripe#1759).
func TestVersionGuard_DeletedBeforeUpdated(t *testing.T) {
	t.Parallel()

	b := setup(t)
	b.Exec(t, `CREATE TABLE orders (id text PRIMARY KEY, status text NOT NULL)`)
	updated := func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		_, err := tx.Exec(ctx, `INSERT INTO orders VALUES ($1, $2) ON CONFLICT (id) DO UPDATE SET status = excluded.status`, string(msg.Key), string(msg.Payload))
		return err
	}
	deleted := func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		_, err := tx.Exec(ctx, `DELETE FROM orders WHERE id = $1`, string(msg.Key))
		return err
	}
	mux := handler.Mux(map[string]handler.Func{"order.updated": updated, "order.deleted": deleted}, nil)
	in := b.Inbox(t, b.guarded(mux, dedup.GuardConfig{Kind: dedup.OneKind}), inbox.Config{})
	queue := memory.NewQueue("orders")
	last := version("evt_3", "1", 3)
	last.Type = "order.deleted"
	errs := queue.Publish(t.Context(), []*handler.Message{
		version("evt_1", "1", 1), last, version("evt_2", "1", 2), version("other", "2", 2), version("evt_2", "1", 2),
	})
	require.NoError(t, errors.Join(errs...))
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() { ended <- in.Run(ctx, memory.NewSource(queue)) }()
	waiting, stop := context.WithTimeout(t.Context(), deadline)
	defer stop()
	require.NoError(t, queue.Wait(waiting))
	cancel()
	require.NoError(t, <-ended)

	require.Equal(t, 1, b.Count(t, `SELECT count(*) FROM orders`), "only the other order")
	require.Equal(t, handler.Superseded, b.outcomeOf(t, "evt_2"))
	stats := in.Stats()
	require.EqualValues(t, []int64{3, 1, 1}, []int64{stats.Processed, stats.Superseded, stats.Duplicates})
	require.Empty(t, b.Letters(t))
}

// A newer version was handled before the replay of a dead letter. The replay
// reports Superseded.
func TestReplay_Superseded(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	var r inboxkit.Refusing
	in := b.Inbox(t, b.guarded(r.Handle, dedup.GuardConfig{Kind: dedup.OneKind}), inbox.Config{})
	for i := range 4 {
		_, err := in.Process(t.Context(), version(fmt.Sprint("old_", i), fmt.Sprint(i), 1))
		require.NoError(t, err)
	}
	r.Fixed.Store(true)
	for i := range 3 {
		_, err := in.Process(t.Context(), version(fmt.Sprint("new_", i), fmt.Sprint(i), 2))
		require.NoError(t, err)
	}
	other := version("new_1", "1", 1) // a different payload under a known id
	other.Payload = []byte("of another order")
	_, err := in.Process(t.Context(), other)
	require.NoError(t, err)
	var ids []int64
	for _, l := range b.Letters(t) {
		ids = append(ids, l.ID)
		require.Zero(t, l.Outcome)
	}
	require.Len(t, ids, 5)

	outcome, err := in.Replay(t.Context(), ids[0])
	require.NoError(t, err)
	require.Equal(t, handler.Superseded, outcome)
	require.Zero(t, b.Effects(t, "old_0"))

	// The same holds for replays that a poller handles.
	for _, id := range ids[1:] {
		require.NoError(t, inboxstore.New(b.Schema).Replay(t.Context(), b.Pool, id, "ann"))
	}
	works(t, in)
	testkit.AwaitWithin(t, "an empty inbox", deadline, func() bool { return b.InboxRows(t) == 0 })
	var outcomes []handler.Outcome
	for _, l := range b.Letters(t) {
		require.Equal(t, dlq.Resolved, l.State)
		outcomes = append(outcomes, l.Outcome)
	}
	require.Equal(t, []handler.Outcome{handler.Superseded, handler.Superseded, handler.Superseded, handler.Processed, handler.Superseded}, outcomes)
}

// A version waits in the inbox for its predecessor.
func TestVersionGuard_HeldUntilGapCloses(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	in := b.Inbox(t, b.guarded(effect, dedup.GuardConfig{Kind: dedup.OneKind, Hold: 100 * time.Millisecond, First: 1}), inbox.Config{
		Retry: inbox.Retry{Attempts: 1000},
	})
	for _, msg := range []*handler.Message{version("evt_3", "1", 3), version("evt_2", "1", 2)} {
		outcome, err := in.Process(t.Context(), msg)
		require.NoError(t, err)
		require.Equal(t, handler.Stored, outcome)
	}
	works(t, in)

	outcome, err := in.Process(t.Context(), version("evt_1", "1", 1))
	require.NoError(t, err)
	require.Equal(t, handler.Processed, outcome)
	testkit.AwaitWithin(t, "an empty inbox", deadline, func() bool { return b.InboxRows(t) == 0 })
	require.Equal(t, 3, b.Count(t, `SELECT count(*) FROM effects`))
	require.Zero(t, in.Stats().Superseded)
}

// If the missing version never arrives, the message becomes a dead letter. A
// replay handles it despite the gap.
func TestVersionGuard_GapNeverCloses(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	in := b.Inbox(t, b.guarded(effect, dedup.GuardConfig{Kind: dedup.OneKind, Hold: time.Millisecond, First: 1}), inbox.Config{Retry: inbox.Retry{Attempts: 3}})
	works(t, in)
	_, err := in.Process(t.Context(), version("evt_2", "1", 2))
	require.NoError(t, err)
	testkit.AwaitWithin(t, "the dead letter", deadline, func() bool { return len(b.Letters(t)) == 1 })
	letter := b.Letters(t)[0]
	require.Equal(t, dlq.Exhausted, letter.Reason)
	require.Contains(t, letter.Errors[0], dedup.ErrGap.Error())

	outcome, err := in.Replay(t.Context(), letter.ID)
	require.NoError(t, err)
	require.Equal(t, handler.Processed, outcome)
	gaps, err := dedup.NewStore(b.Schema).Gaps(t.Context(), b.Pool, "shipping", 10)
	require.NoError(t, err)
	require.Len(t, gaps, 1)
	require.EqualValues(t, 1, gaps[0].Gaps)
}

// manyVersions is the number of versions that both processes handle in total.
const manyVersions = 200

// writeState is a handler that overwrites the state and logs the version.
func writeState(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
	_, err := tx.Exec(ctx, `WITH written AS (UPDATE state SET version = $1) INSERT INTO trace (version) VALUES ($1)`, msg.Version)
	return err
}

// processVersions handles the odd or even versions in random order.
func processVersions(ctx context.Context, pool *pgxpool.Pool, schemaName string, odd bool) error {
	h := dedup.NewStore(schemaName).VersionGuard(dedup.GuardConfig{Kind: dedup.OneKind})(writeState)
	in, err := inbox.New(pool, "shipping", h, inbox.Config{Schema: schemaName})
	if err != nil {
		return err
	}
	errs := make(chan error, manyVersions)
	n := 0
	for _, i := range rand.Perm(manyVersions) {
		if v := int64(i + 1); v%2 == 1 == odd {
			n++
			go func() {
				_, err := in.Process(ctx, version(fmt.Sprint("evt_", v), "1", v))
				errs <- err
			}()
		}
	}
	for range n {
		err = errors.Join(err, <-errs)
	}
	return err
}

// Two processes handle the versions of one entity concurrently. An older
// version never overwrites a newer one, and the highest remains.
func TestVersionGuard_TwoProcesses(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	b.Exec(t, `CREATE TABLE state (version bigint NOT NULL)`)
	b.Exec(t, `INSERT INTO state VALUES (0)`)
	b.Exec(t, `CREATE TABLE trace (n bigint GENERATED ALWAYS AS IDENTITY, version bigint NOT NULL)`)
	second := b.peer(t, childVersions)
	second.proceed(t)
	require.NoError(t, processVersions(t.Context(), b.Pool, b.Schema, false))
	require.NoError(t, second.Wait())

	require.Equal(t, manyVersions, b.Count(t, `SELECT version FROM state`))
	require.Zero(t, b.Count(t, `SELECT count(*) FROM (SELECT version, lag(version) OVER (ORDER BY n) AS before FROM trace) AS t WHERE version <= before`))
	require.Equal(t, manyVersions, b.Count(t, `SELECT count(*) FROM processed_messages`))
	require.Equal(t, b.Count(t, `SELECT count(*) FROM trace`), b.Count(t, `SELECT count(*) FROM processed_messages WHERE outcome = 1`))
}
