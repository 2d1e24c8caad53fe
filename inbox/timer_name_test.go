package inbox_test

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/breaker"
	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/tables/inboxstore"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/inboxkit"
	"github.com/semel-go/semel/internal/testkit/services"
)

var nextMonth = inbox.Timer{Name: "renew", After: 30 * day}

func (b *testBundle) awaitCount(t *testing.T, rows string, n int) {
	t.Helper()
	testkit.AwaitCount(t, "rows in "+rows, n, func() int { return b.Count(t, `SELECT count(*) FROM `+rows) })
}

func (b *testBundle) loadTimer(t *testing.T, name string) *inboxstore.Whole {
	t.Helper()
	whole, err := inboxstore.New(b.Schema).Load(t.Context(), b.Pool, "shipping", name)
	require.NoError(t, err)
	return whole
}

// A renewal is set, moved and cancelled under one name. Its handler sets the next one, month after month.
func TestTimerName_MonthAfterMonth(t *testing.T) {
	t.Parallel()

	for _, name := range []string{"Pgx", "SQL", "Queued"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			way := b.timerWay(t, name, b.timers())
			cancel := func() bool {
				cancelled, err := way.cancel("renew")
				require.NoError(t, err)
				return cancelled
			}
			require.NoError(t, way.set(inbox.Timer{Name: "renew", Key: []byte("ann"), After: day}))
			first := b.loadTimer(t, "renew").Message
			require.Equal(t, "ann", string(first.Key))
			require.NoError(t, way.set(nextMonth))
			require.Equal(t, first.ID, b.loadTimer(t, "renew").Message.ID)
			require.Empty(t, b.loadTimer(t, "renew").Message.Key)
			require.True(t, cancel())
			require.False(t, cancel())
			require.NoError(t, way.set(nextMonth))

			for month := range 3 {
				results, err := inboxstore.New(b.Schema).RunNow(t.Context(), b.Pool, "shipping", "renew")
				require.NoError(t, err)
				require.True(t, results[0].Changed)
				err = way.set(nextMonth)
				require.ErrorIs(t, err, inbox.ErrTimerDue)
				require.False(t, handler.IsPermanent(err), "the name will be free again")
				stop := works(t, b.Inbox(t, func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
					return errors.Join(effect(ctx, tx, msg), b.timers().Set(ctx, tx, nextMonth), b.timers().Set(ctx, tx, nextMonth))
				}, inbox.Config{}))
				b.awaitCount(t, "effects", month+1)
				stop()
			}

			require.Equal(t, 3, b.Count(t, `SELECT count(DISTINCT message_id) FROM effects`))
			require.True(t, cancel())
			require.Zero(t, b.Count(t, `SELECT count(*) FROM stored`))
		})
	}
}

// A move must not set a second timer while the first can still run, wherever that waits and however long.
func TestTimerName_MoveNeverRunsItTwice(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	// Each function holds up the due timer, and returns the function that lets it go on.
	for name, hold := range map[string]func(*testing.T, *testBundle) func(){
		"Due": func(t *testing.T, b *testBundle) func() {
			return func() { works(t, b.Inbox(t, effect, inbox.Config{})) }
		},
		"Retry": func(t *testing.T, b *testBundle) func() {
			stop := works(t, b.Inbox(t, func(context.Context, pgx.Tx, *handler.Message) error {
				return handler.RetryAfter(time.Hour, errors.New("not yet"))
			}, inbox.Config{Retry: inbox.Retry{Attempts: 10, MaxDelay: time.Hour}}))
			b.awaitCount(t, `stored WHERE state = 'delayed'`, 1)
			stop()
			return func() {
				_, err := inboxstore.New(b.Schema).RunNow(t.Context(), b.Pool, "shipping", "renew")
				require.NoError(t, err)
				works(t, b.Inbox(t, effect, inbox.Config{}))
			}
		},
		"Backlog": func(t *testing.T, b *testBundle) func() {
			provider := inboxkit.NewProvider(breaker.Config{OpenFor: time.Hour, OpenMax: time.Hour})
			provider.GoesDown()
			cfg := inbox.Config{Held: inbox.HeldInInbox}
			stop := works(t, b.Inbox(t, provider.Handle, cfg))
			b.awaitCount(t, `inbox_messages WHERE waits_for IS NOT NULL`, 1)
			stop()
			return func() { works(t, b.Inbox(t, inboxkit.NewProvider(breaker.Config{}).Handle, cfg)) }
		},
		"Dead": func(t *testing.T, b *testBundle) func() {
			h := &inboxkit.Refusing{}
			in := b.Inbox(t, h.Handle, inbox.Config{})
			works(t, in)
			b.awaitCount(t, "dead_letters", 1)
			h.Fixed.Store(true)
			return func() { inboxkit.RequireReplayed(t, in, b.Letters(t)[0].ID, handler.Processed) }
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			require.NoError(t, b.setTimer(t, inbox.Timer{Name: "renew", Key: []byte(b.Schema)}))
			release := hold(t, b)
			purge := func() {
				b.Exec(t, `UPDATE processed_messages SET processed_at = now() - interval '100 days'`)
				_, err := dedup.NewStore(b.Schema).Purge(t.Context(), b.Pool, 14*day, dedup.PurgeConfig{})
				require.NoError(t, err)
			}
			purge()

			require.ErrorIs(t, b.setTimer(t, nextMonth), inbox.ErrTimerDue)
			require.False(t, b.cancelTimer(t, "renew"))

			release()
			b.awaitCount(t, "effects", 1)
			require.Zero(t, b.Count(t, `SELECT count(*) FROM stored`))
			require.NoError(t, b.setTimer(t, nextMonth))
			require.True(t, b.cancelTimer(t, "renew"))
			purge()
			require.Zero(t, b.Count(t, `SELECT count(*) FROM processed_messages`), "a name leaves nothing behind")
		})
	}
}

// The handler has set the next timer, and waits for a row of the caller. A wait for that handler would be a deadlock.
func TestTimerName_NeverWaitsForTheHandler(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b, h := setup(t), &inboxkit.Blocking{Release: make(chan struct{})}
	require.NoError(t, b.setTimer(t, inbox.Timer{Name: "renew"}))
	works(t, b.Inbox(t, func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		return errors.Join(b.timers().Set(ctx, tx, nextMonth), h.Handle(ctx, tx, msg))
	}, inbox.Config{}))
	defer close(h.Release)
	testkit.Await(t, "the handler", func() bool { return h.Running.Load() > 0 })

	for _, level := range []string{"READ COMMITTED", "REPEATABLE READ"} {
		tx := b.begin(t)
		_, err := tx.Exec(t.Context(), `SET LOCAL lock_timeout = 1; SET TRANSACTION ISOLATION LEVEL `+level)
		require.NoError(t, err)

		require.ErrorIs(t, b.timers().Set(t.Context(), tx, nextMonth), inbox.ErrTimerDue)
	}
}

// Two transactions set a free name at once: first a new name, then a used one. The later one moves the timer of the earlier.
func TestTimerName_TwoWriters(t *testing.T) {
	t.Parallel()

	b := setup(t)
	require.NoError(t, dedup.NewStore(b.Schema).Register(t.Context(), b.Pool, "shipping"))
	for range 2 {
		first, second := b.begin(t), make(chan error, 1)
		require.NoError(t, b.timers().Set(t.Context(), first, nextMonth))
		go func() { second <- b.setTimer(t, inbox.Timer{Name: "renew", After: day, Type: "later"}) }()
		b.awaitCount(t, fmt.Sprintf(`pg_locks WHERE NOT granted AND %d = ANY (pg_blocking_pids(pid))`, first.Conn().PgConn().PID()), 1)

		require.NoError(t, errors.Join(first.Commit(t.Context()), <-second))

		require.Equal(t, "later", b.loadTimer(t, "renew").Message.Type)
		require.True(t, b.cancelTimer(t, "renew"))
		require.Zero(t, b.Count(t, `SELECT count(*) FROM stored`))
	}
}

// A customer subscribes again just after the last renewal has ended without a successor. An older
// snapshot still showed that renewal. So Set returned ErrTimerDue, and the subscription got no timer.
func TestTimerName_FinishedAfterTheSnapshot(t *testing.T) {
	t.Parallel()

	for name, level := range map[string]pgx.TxIsoLevel{"RepeatableRead": pgx.RepeatableRead, "Serializable": pgx.Serializable} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			b, ctx := setup(t), t.Context()
			require.NoError(t, b.setTimer(t, inbox.Timer{Name: "renew"}))

			err := pgx.BeginTxFunc(ctx, b.Pool, pgx.TxOptions{IsoLevel: level}, func(tx pgx.Tx) error {
				require.ErrorIs(t, b.timers().Set(ctx, tx, nextMonth), inbox.ErrTimerDue)
				works(t, b.Inbox(t, effect, inbox.Config{}))
				b.awaitCount(t, "effects", 1) // the refusal has left no lock
				return b.timers().Set(ctx, tx, nextMonth)
			})

			require.ErrorContains(t, err, "SQLSTATE 40001")
			require.NoError(t, b.setTimer(t, nextMonth))
		})
	}
}

// A batch claims all its messages first. Its other handlers would take a named timer for finished, and set a second one.
func TestTimerName_JoinsNoBatch(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	for i := range 10 {
		require.NoError(t, b.setTimer(t, inbox.Timer{ID: fmt.Sprint("plain ", i), Type: "plain"}))
	}
	for i := range 10 {
		require.NoError(t, b.setTimer(t, inbox.Timer{Name: fmt.Sprint("named ", i), Type: "named"}))
	}

	works(t, b.Inbox(t, func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		shares, err := inboxkit.InBatch(ctx, tx)
		return errors.Join(err, effect(ctx, tx, message(fmt.Sprint(msg.Type, " ", shares))))
	}, inbox.Config{MaxBatch: 10, Workers: 1, WorkAhead: 20}))

	b.awaitCount(t, "effects", 20)
	require.Positive(t, b.Effects(t, "plain true"))
	require.Equal(t, 10, b.Effects(t, "named false"))
}

// After a restore, a message sets its timer again. Under another id, that timer would charge under another idempotency key.
func TestTimerName_IDFollowsFromItsCause(t *testing.T) {
	t.Parallel()

	b := setup(t)
	in := b.Inbox(t, func(ctx context.Context, tx pgx.Tx, _ *handler.Message) error {
		return b.timers().Set(ctx, tx, nextMonth)
	}, inbox.Config{})

	processAll(t, in, message("subscribed"))

	require.Equal(t, "renew#879b22656134039f", b.loadTimer(t, "renew").Message.ID)
}

// A deploy changes ID to Name. A move must not leave the earlier timer beside a new one.
func TestTimerName_ContinuesAnID(t *testing.T) {
	t.Parallel()

	b := setup(t)
	require.NoError(t, errors.Join(b.setTimer(t, inbox.Timer{ID: "renew", After: day}), b.setTimer(t, inbox.Timer{ID: "due"})))

	require.NoError(t, b.setTimer(t, nextMonth))
	require.ErrorIs(t, b.setTimer(t, inbox.Timer{Name: "due"}), inbox.ErrTimerDue)

	require.Equal(t, 2, b.Count(t, `SELECT count(*) FROM timers`))
}
