package inbox_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/tables/inboxstore"
	"github.com/semel-go/semel/internal/tables/stored"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/services"
)

// lockKey makes tx hold the lock that orders the rows of the key b.Schema.
func (b *testBundle) lockKey(t *testing.T, tx pgx.Tx) {
	t.Helper()
	number := stored.LockNumber(dedup.ConsumerID("shipping"), stored.KeyHash([]byte(b.Schema)).Int64)
	_, err := tx.Exec(t.Context(), `SELECT pg_advisory_xact_lock($1)`, number)
	require.NoError(t, err)
}

// A request has passed a message to StoreTx, and its transaction is still open. It may go on to update a row that
// the key's handler has locked. So neither that handler nor a further store of the key may wait for the request.
func TestStoreTx_DelaysNoTransactionOfSemel(t *testing.T) {
	t.Parallel()

	for name, outcome := range map[string]handler.Outcome{"Stored": handler.Stored, "DeadLetter": handler.Dead} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			in := b.Inbox(t, effect, inbox.Config{Ordering: inbox.Strict, MaxPayload: 100})
			b.storeAll(t, in, []*handler.Message{keyed("first", b.Schema)})
			tx, open := b.begin(t), keyed("open", b.Schema)
			if outcome == handler.Dead {
				open.Payload = make([]byte, 101)
			}
			got, err := in.StoreTx(t.Context(), tx, open)
			require.NoError(t, err)
			require.Equal(t, outcome, got)

			works(t, in)

			b.awaitEffect(t, "first")
			_, err = in.Store(t.Context(), keyed("later", b.Schema))
			require.NoError(t, err)
			require.NoError(t, b.setTimer(t, inbox.Timer{ID: "timer", Key: open.Key}))
			b.awaitEffect(t, "timer")
			require.NoError(t, tx.Commit(t.Context()))
			if outcome == handler.Stored {
				b.awaitEffect(t, "open")
			}
		})
	}
}

// A dead letter blocks a key, and StoreTx adds many messages, which are all ready. The pollers must put them
// behind the letter without taking each, and they must run in order after the letter is discarded.
func TestStoreTx_BehindABlockedKey(t *testing.T) {
	t.Parallel()

	b, events := setup(t), &recorder{}
	s := b.sequence(t, func(msg *handler.Message) error {
		if msg.ID == "bad" {
			return handler.Permanent(errors.New("no such order"))
		}
		return nil
	})
	in := b.Inbox(t, s.handle, inbox.Config{Ordering: inbox.Strict, WorkAhead: 2, Observer: events})
	requireOutcome(t, in, keyed("bad", b.Schema), handler.Dead)
	msgs, want := b.ofOneKey(40)
	b.storeInOneTx(t, in, msgs)

	works(t, in)

	testkit.Await(t, "all rows behind the letter", func() bool {
		return b.Count(t, `SELECT count(*) FROM inbox_messages WHERE ready_at IS NOT NULL`) == 0
	})
	var taken int
	for _, e := range events.Kinds(inbox.Taken) {
		taken += e.Messages
	}
	require.Less(t, taken, len(msgs)/2)
	require.Empty(t, s.seen(t))
	require.NoError(t, inboxstore.New(b.Schema).Discard(t.Context(), b.Pool, b.Letters(t)[0].ID, "ann"))
	b.awaitCount(t, "sequence", len(want))
	require.Equal(t, want, s.seen(t))
}

// One replica is running a key, and another takes the key's next message, which StoreTx has left ready. That
// replica's only worker must go on with other keys, and the message must run after its predecessor.
func TestStoreTx_BehindARunningMessageOccupiesNoWorker(t *testing.T) {
	t.Parallel()

	for _, ordering := range []inbox.Ordering{inbox.Strict, inbox.ViaInbox} {
		t.Run(ordering.String(), func(t *testing.T) {
			t.Parallel()

			b, release := setup(t), make(chan struct{})
			s := b.sequence(t, func(*handler.Message) error { return nil })
			cfg := inbox.Config{Ordering: ordering, Workers: 1, WorkAhead: 1, MaxBatch: 1, HandlerTimeout: time.Hour, LockTimeout: time.Hour}
			running, idle := b.Inbox(t, stuckUntil(release, s.handle), cfg), b.InboxOn(t, b.PoolWith(t, nil), "shipping", s.handle, cfg)
			b.storeAll(t, running, []*handler.Message{keyed("stuck", b.Schema)})
			works(t, running)
			finish := sync.OnceFunc(func() { close(release) })
			defer finish()
			testkit.Await(t, "the first handler", func() bool { return len(b.Events.Kinds(inbox.Claimed)) == 1 })

			b.storeInOneTx(t, idle, []*handler.Message{keyed("next", b.Schema), keyed("other", b.Schema+"other")})
			works(t, idle)

			b.awaitCount(t, "sequence", 1)
			finish()
			b.awaitCount(t, "sequence", 3)
			require.Equal(t, []string{"other", "stuck", "next"}, s.seen(t))
		})
	}
}

// A message has found no successor to make ready, but has not committed when another replica takes the key's next
// message. That one must not wait behind a row that is gone: among many keys, the search would find it late.
func TestStoreTx_BehindAMessageThatIsCommitting(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b, log, leaving, commit := setup(t), &testkit.Log{}, make(chan struct{}), make(chan struct{})
	b.Exec(t, `INSERT INTO inbox_messages (consumer_id, message_id, key_hash, ready_at)
		SELECT $1, gen_random_uuid(), key * 900000000000000, ready_at
		FROM unnest(ARRAY[now() + interval '1 day', NULL]) AS ready_at, generate_series(-5000, 4999) AS key
		ORDER BY ready_at`, dedup.ConsumerID("shipping"))
	s := b.sequence(t, func(*handler.Message) error { return nil })
	cfg := inbox.Config{Ordering: inbox.Strict, Workers: 1, WorkAhead: 1, MaxBatch: 1, HandlerTimeout: time.Hour, LockTimeout: time.Hour, Logger: log.Logger(slog.LevelInfo)}
	second := b.InboxOn(t, b.PoolWith(t, map[string]string{"application_name": b.Schema}), "shipping", s.handle, cfg)
	cfg.Observer = inbox.ObserverFunc(func(_ context.Context, e inbox.Event) {
		if e.Kind == inbox.Leaving && e.Message.ID == "first" {
			close(leaving)
			<-commit
		}
	})
	first := b.Inbox(t, s.handle, cfg)
	b.storeAll(t, first, []*handler.Message{keyed("first", b.Schema)})
	works(t, first)
	finish := sync.OnceFunc(func() { close(commit) })
	defer finish()
	<-leaving

	b.storeInOneTx(t, second, []*handler.Message{keyed("next", b.Schema)})
	works(t, second)
	testkit.Await(t, "a message that waits for a lock or behind its key", func() bool {
		return b.Count(t, `SELECT (SELECT count(*) FROM pg_stat_activity WHERE application_name = $1 AND wait_event = 'advisory')
			+ (SELECT count(*) FROM inbox_messages WHERE message_text = 'next' AND ready_at IS NULL)`, b.Schema) > 0
	})
	finish()

	b.awaitCount(t, "sequence", 2)
	require.Equal(t, []string{"first", "next"}, s.seen(t))
	require.Empty(t, log.Lines("unblocked messages"))
}

// Two requests each store a message with a customer's new address, and then write that address. The
// messages must run in the order of the writes, or the handler would end with the outdated address.
func TestStoreTx_CallersKeepTheOrderOfTheirCommits(t *testing.T) {
	t.Parallel()

	for _, ordering := range []inbox.Ordering{inbox.BestEffort, inbox.Strict} {
		t.Run(ordering.String(), func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			b.Exec(t, `CREATE TABLE customer AS SELECT '' AS writes`)
			s := b.sequence(t, func(*handler.Message) error { return nil })
			in := b.Inbox(t, s.handle, inbox.Config{Ordering: ordering})
			request := func(id string, between func()) error {
				return pgx.BeginFunc(t.Context(), b.Pool, func(tx pgx.Tx) error {
					if _, err := in.StoreTx(t.Context(), tx, keyed(id, b.Schema)); err != nil {
						return err
					}
					between()
					_, err := tx.Exec(t.Context(), `UPDATE customer SET writes = writes || $1`, id)
					return err
				})
			}
			second := make(chan error, 1)
			require.NoError(t, request("a", func() {
				go func() { second <- request("b", func() {}) }()
				b.awaitKeyLockWaiter(t)
			}))
			require.NoError(t, <-second)

			works(t, in)

			b.awaitCount(t, "sequence", 2)
			var writes string
			require.NoError(t, b.Pool.QueryRow(t.Context(), `SELECT writes FROM customer`).Scan(&writes))
			require.Equal(t, writes, strings.Join(s.seen(t), ""))
		})
	}
}

// Requests store messages and then update the account that the handlers update too. Some roll back, others use
// Store, and some messages block their key until a replay. On two replicas, each committed message must
// run once, in the order of the commits, and no row may need the repair of stuck keys.
func TestStoreTx_UnderContention(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	const callers, requests, keys = 4, 50, 2
	b, log := setup(t), &testkit.Log{}
	b.Exec(t, `CREATE TABLE accounts AS SELECT $1::text || n AS key, 0 AS changes FROM generate_series(0, $2::int - 1) AS n`, b.Schema, keys)
	b.Exec(t, `CREATE TABLE commits (n bigint GENERATED ALWAYS AS IDENTITY, key text, id text)`)
	update := func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		_, err := tx.Exec(ctx, `UPDATE accounts SET changes = changes + 1 WHERE key = $1`, string(msg.Key))
		return err
	}
	var failedOnce sync.Map
	s := b.sequence(t, func(msg *handler.Message) error {
		if _, hasFailed := failedOnce.LoadOrStore(msg.ID, true); !hasFailed && strings.HasSuffix(msg.ID, "7") {
			return handler.Permanent(errors.New("no such order"))
		}
		return nil
	})
	var replicas [2]*inbox.Inbox
	for i := range replicas {
		replicas[i] = b.InboxOn(t, b.PoolWith(t, nil), "shipping", func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
			return errors.Join(update(ctx, tx, msg), s.handle(ctx, tx, msg))
		}, inbox.Config{Ordering: inbox.Strict, Workers: 2, Logger: log.Logger(slog.LevelInfo)})
		works(t, replicas[i])
	}

	var accepted, failed atomic.Int64
	var calling sync.WaitGroup
	ctx, rollBack := t.Context(), errors.New("roll back")
	for caller := range callers {
		calling.Go(func() {
			random := rand.New(rand.NewPCG(1, uint64(caller)))
			for i := range requests {
				in, msg := replicas[random.IntN(2)], keyed(fmt.Sprint(caller, "/", i), fmt.Sprint(b.Schema, random.IntN(keys)))
				var err error
				if i%10 == 3 {
					_, err = in.Store(ctx, msg)
				} else {
					err = pgx.BeginFunc(ctx, b.Pool, func(tx pgx.Tx) error {
						if _, err := in.StoreTx(ctx, tx, msg); err != nil {
							return err
						}
						time.Sleep(time.Duration(random.IntN(5)) * time.Millisecond)
						if err := update(ctx, tx, msg); err != nil {
							return err
						}
						if i%10 == 5 {
							return rollBack
						}
						_, err := tx.Exec(ctx, `INSERT INTO commits (key, id) VALUES ($1, $2)`, string(msg.Key), msg.ID)
						return err
					})
				}
				if err == nil {
					accepted.Add(1)
				} else if !errors.Is(err, rollBack) {
					failed.Add(1)
				}
			}
		})
	}
	var called atomic.Bool
	go func() { calling.Wait(); called.Store(true) }()
	testkit.AwaitWithin(t, "an empty inbox", 2*time.Minute, func() bool {
		for _, letter := range b.Letters(t) {
			if letter.State == dlq.Open {
				require.NoError(t, inboxstore.New(b.Schema).Replay(ctx, b.Pool, letter.ID, "ann"))
			}
		}
		return called.Load() && b.InboxRows(t) == 0
	})

	require.Equal(t, map[string]int{"failed requests": 0, "lost": 0, "doubled": 0, "reordered": 0, "repaired": 0}, map[string]int{
		"failed requests": int(failed.Load()),
		"lost":            int(accepted.Load()) - b.Count(t, `SELECT count(DISTINCT id) FROM sequence`),
		"doubled":         b.Count(t, `SELECT count(*) - count(DISTINCT id) FROM sequence`),
		"reordered": b.Count(t, `SELECT count(*) FROM (
			SELECT c.n < lag(c.n) OVER (PARTITION BY c.key ORDER BY s.n) AS wrong FROM commits AS c JOIN sequence AS s USING (id)
		) AS pairs WHERE wrong`),
		"repaired": len(log.Lines("unblocked messages")),
	})
}
