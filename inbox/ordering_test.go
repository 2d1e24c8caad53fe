package inbox_test

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/tables/inboxstore"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/services"
)

// retries is a retry schedule with short delays.
var retries = inbox.Retry{Attempts: 8, Delay: time.Millisecond, MaxDelay: 20 * time.Millisecond}

// sequence records the order in which messages take effect.
type sequence struct {
	b    *testBundle
	fail func(msg *handler.Message) error
}

func (b *testBundle) sequence(t *testing.T, fail func(msg *handler.Message) error) *sequence {
	t.Helper()
	b.Exec(t, `CREATE TABLE sequence (n bigint GENERATED ALWAYS AS IDENTITY, id text NOT NULL)`)
	return &sequence{b: b, fail: fail}
}

func (s *sequence) handle(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
	if err := s.fail(msg); err != nil {
		return err
	}
	_, err := tx.Exec(ctx, `INSERT INTO sequence (id) VALUES ($1)`, msg.ID)
	return err
}

func (s *sequence) seen(t *testing.T) []string {
	t.Helper()
	rows, err := s.b.Pool.Query(t.Context(), `SELECT id FROM sequence ORDER BY n`)
	require.NoError(t, err)
	ids, err := pgx.CollectRows(rows, pgx.RowTo[string])
	require.NoError(t, err)
	return ids
}

// A poison message blocks its ordered key, while other keys continue.
// Replaying or discarding it releases its successors in order (Axon sequenced
// dead letters).
func TestStrict_PoisonAtTheHead(t *testing.T) {
	t.Parallel()
	for _, way := range []string{"Replayed", "Discarded"} {
		t.Run(way, func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			var fixed atomic.Bool
			h := b.sequence(t, func(msg *handler.Message) error {
				if msg.ID == "a1" && !fixed.Load() {
					return handler.Permanent(errors.New("no such order"))
				}
				return nil
			})
			in := b.Inbox(t, h.handle, inbox.Config{Ordering: inbox.Strict, Retry: retries})
			process := func(id, key string, want handler.Outcome) {
				outcome, err := in.Process(t.Context(), keyed(id, key))
				require.NoError(t, err)
				require.Equal(t, want, outcome, id)
			}
			process("a1", "a", handler.Dead)
			process("a2", "a", handler.Stored)
			process("b1", "b", handler.Processed)
			stop := works(t, in)
			process("a3", "a", handler.Stored)
			process("b2", "b", handler.Processed)
			process("a2", "a", handler.Duplicate)
			stop() // the key stays blocked after a restart
			works(t, b.Inbox(t, h.handle, inbox.Config{Ordering: inbox.Strict, Retry: retries}))
			process("a4", "a", handler.Stored)
			require.Equal(t, []string{"b1", "b2"}, h.seen(t))
			require.Equal(t, 4, b.InboxRows(t))

			store, letters := inboxstore.New(b.Schema), b.Letters(t)
			want := []string{"b1", "b2", "a2", "a3", "a4"}
			if way == "Replayed" {
				fixed.Store(true)
				want = []string{"b1", "b2", "a1", "a2", "a3", "a4"}
				require.NoError(t, store.Replay(t.Context(), b.Pool, letters[0].ID, "ann"))
			} else {
				require.NoError(t, store.Discard(t.Context(), b.Pool, letters[0].ID, "ann"))
			}
			testkit.AwaitWithin(t, "all effects and an empty inbox", deadline, func() bool { return len(h.seen(t)) == len(want) && b.InboxRows(t) == 0 })
			require.Equal(t, want, h.seen(t))
			process("a5", "a", handler.Processed)
			require.Equal(t, "ann", b.Letters(t)[0].DecidedBy)
		})
	}
}

var behindFlag = flag.Int("behind", 0, "the number of messages that wait behind a failed one (default 30, or 300 among the long tests)")

// Two pollers handle a long backlog of one key in order. The flag -behind sets
// its length (make soak: 10,000).
func TestStrict_ManyBehind(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	n := cmp.Or(*behindFlag, services.Size(30, 300))
	b := setup(t)
	var fixed atomic.Bool
	h := b.sequence(t, func(*handler.Message) error {
		if !fixed.Load() {
			return errors.New("not yet")
		}
		return nil
	})
	in := b.Inbox(t, h.handle, inbox.Config{Ordering: inbox.Strict, Retry: inbox.Retry{Attempts: 1000, Delay: time.Millisecond, MaxDelay: 20 * time.Millisecond}})
	var want []string
	var msgs []*handler.Message
	for i := range n {
		id := fmt.Sprintf("m%05d", i)
		want = append(want, id)
		if i < 10 { // covers both Process and StoreAll
			outcome, err := in.Process(t.Context(), keyed(id, "k"))
			require.NoError(t, err)
			require.Equal(t, handler.Stored, outcome)
		} else {
			msgs = append(msgs, keyed(id, "k"))
		}
	}
	_, err := in.StoreAll(t.Context(), msgs)
	require.NoError(t, err)
	works(t, in)
	works(t, b.Inbox(t, h.handle, inbox.Config{Ordering: inbox.Strict}))
	fixed.Store(true)
	testkit.AwaitCount(t, "stored messages", 0, func() int { return b.InboxRows(t) })
	require.Equal(t, want, h.seen(t))
}

// A transaction that removes a message must see successors that were stored
// after it began.
func TestStrict_NeedsReadCommitted(t *testing.T) {
	t.Parallel()

	b := setup(t)
	pool := b.PoolWith(t, map[string]string{"default_transaction_isolation": "repeatable read"})
	in := b.InboxOn(t, pool, "shipping", effect, inbox.Config{Ordering: inbox.Strict})
	_, err := in.Process(t.Context(), message("evt_1"))
	require.ErrorIs(t, err, inbox.ErrIsolation)
	require.ErrorContains(t, err, "repeatable read")
	in = b.InboxOn(t, pool, "shipping", effect, inbox.Config{Ordering: inbox.Strict, TxOptions: pgx.TxOptions{IsoLevel: pgx.ReadCommitted}})
	_, err = in.Process(t.Context(), message("evt_1"))
	require.NoError(t, err)
}

// Strict rejects a source that does not declare ordered delivery.
func TestStrict_NeedsAnOrderedSource(t *testing.T) {
	t.Parallel()

	b := setup(t)
	in := b.Inbox(t, effect, inbox.Config{Ordering: inbox.Strict})
	err := in.Run(t.Context(), sourceFunc(func(context.Context, handler.Sink) error { return nil }))
	require.ErrorIs(t, err, inbox.ErrUnordered)
}

// A consumer changes from Strict to BestEffort. Messages stored behind others must
// then run without waiting for a predecessor or an operator.
func TestOrdering_ChangedToBestEffort(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	s := b.sequence(t, func(msg *handler.Message) error {
		if msg.ID == "dead" {
			return handler.Permanent(errors.New("unknown account"))
		}
		return nil
	})
	strict := b.Inbox(t, s.handle, inbox.Config{Ordering: inbox.Strict})
	outcome, err := strict.Process(t.Context(), keyed("dead", "k"))
	require.NoError(t, err)
	require.Equal(t, handler.Dead, outcome)
	for _, id := range []string{"evt_1", "evt_2", "evt_3", "evt_4"} {
		_, err := strict.Store(t.Context(), keyed(id, "k"))
		require.NoError(t, err)
	}

	works(t, b.Inbox(t, s.handle, inbox.Config{Ordering: inbox.BestEffort}))
	testkit.AwaitWithin(t, "one remaining message", deadline, func() bool { return b.InboxRows(t) == 1 }) // the parked row
	require.Equal(t, []string{"evt_1", "evt_2", "evt_3", "evt_4"}, s.seen(t))
	require.NoError(t, inboxstore.New(b.Schema).Discard(t.Context(), b.Pool, b.Letters(t)[0].ID, "ann"))
	require.Zero(t, b.InboxRows(t))
}
