package inbox_test

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/stdlib"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/codectest"
	"github.com/semel-go/semel/internal/testkit/inboxkit"
	"github.com/semel-go/semel/internal/testkit/services"
)

func (b *testBundle) timers() inbox.Timers { return inbox.NewTimers(b.Schema, "shipping") }

func (b *testBundle) setTimer(t *testing.T, timer inbox.Timer) error {
	t.Helper()
	return pgx.BeginFunc(t.Context(), b.Pool, func(tx pgx.Tx) error { return b.timers().Set(t.Context(), tx, timer) })
}

func (b *testBundle) cancelTimer(t *testing.T, id string) (cancelled bool) {
	t.Helper()
	require.NoError(t, pgx.BeginFunc(t.Context(), b.Pool, func(tx pgx.Tx) (err error) {
		cancelled, err = b.timers().Cancel(t.Context(), tx, id)
		return err
	}))
	return cancelled
}

func (b *testBundle) begin(t *testing.T) pgx.Tx {
	t.Helper()
	tx, err := b.Pool.Begin(t.Context())
	require.NoError(t, err)
	t.Cleanup(func() { _ = tx.Rollback(context.WithoutCancel(t.Context())) })
	return tx
}

func (b *testBundle) awaitEffect(t *testing.T, id string) {
	t.Helper()
	testkit.Await(t, "the effect of "+id, func() bool { return b.Effects(t, id) > 0 })
}

// timerWay changes a timer in a transaction of its own.
type timerWay struct {
	set    func(inbox.Timer) error
	cancel func(id string) (bool, error)
}

func (b *testBundle) timerWay(t *testing.T, name string, ts inbox.Timers) timerWay {
	t.Helper()
	ctx := t.Context()
	switch name {
	case "SQL":
		db := stdlib.OpenDBFromPool(b.Pool)
		t.Cleanup(func() { require.NoError(t, db.Close()) })
		inTx := func(f func(*sql.Tx) error) error {
			tx, err := db.BeginTx(ctx, nil)
			require.NoError(t, err)
			return errors.Join(f(tx), tx.Commit())
		}
		return timerWay{
			set: func(timer inbox.Timer) error {
				return inTx(func(tx *sql.Tx) error { return ts.SetSQL(ctx, tx, timer) })
			},
			cancel: func(id string) (ok bool, err error) {
				err = inTx(func(tx *sql.Tx) (err error) { ok, err = ts.CancelSQL(ctx, tx, id); return err })
				return ok, err
			},
		}
	case "Queued":
		return timerWay{
			set: func(timer inbox.Timer) error {
				batch := &pgx.Batch{}
				return errors.Join(ts.QueueSet(ctx, batch, timer, nil), b.Pool.SendBatch(ctx, batch).Close())
			},
			cancel: func(id string) (bool, error) {
				batch, ok := &pgx.Batch{}, true
				err := errors.Join(ts.QueueCancel(batch, id, func() error { ok = false; return nil }), b.Pool.SendBatch(ctx, batch).Close())
				return ok, err
			},
		}
	}
	inTx := func(f func(pgx.Tx) error) error {
		tx := b.begin(t)
		return errors.Join(f(tx), tx.Commit(ctx))
	}
	return timerWay{
		set: func(timer inbox.Timer) error { return inTx(func(tx pgx.Tx) error { return ts.Set(ctx, tx, timer) }) },
		cancel: func(id string) (ok bool, err error) {
			err = inTx(func(tx pgx.Tx) (err error) { ok, err = ts.Cancel(ctx, tx, id); return err })
			return ok, err
		},
	}
}

// The timers are set before their consumer has ever started, as in a first deploy.
func TestTimers_SetMoveCancel(t *testing.T) {
	t.Parallel()

	for name, cfg := range map[string]inbox.Config{
		"Pgx":    {Ordering: inbox.BestEffort, Shadow: true},
		"SQL":    {Ordering: inbox.Strict, Codec: codectest.New("k1")},
		"Queued": {Ordering: inbox.ViaInbox, MaxBatch: 10},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			way := b.timerWay(t, name, b.timers().WithCodec(cfg.Codec))
			cancel := func(id string) bool {
				cancelled, err := way.cancel(id)
				require.NoError(t, err)
				return cancelled
			}
			soon := time.Now().Add(300 * time.Millisecond)
			for _, id := range []string{"moved", "cancelled", "reused", "waits"} {
				require.NoError(t, way.set(inbox.Timer{ID: id, After: time.Hour, Type: "old", Payload: []byte("first")}))
			}
			require.True(t, cancel("cancelled"))
			require.False(t, cancel("cancelled"))
			require.True(t, cancel("reused"))
			require.NoError(t, way.set(inbox.Timer{ID: "reused"}))
			require.NoError(t, way.set(inbox.Timer{ID: "moved", At: soon, Type: "new", Payload: []byte("second")}))
			require.False(t, cancel("reused"), "it is due, although no worker has taken it")
			require.ErrorIs(t, way.set(inbox.Timer{ID: "reused", After: time.Hour}), inbox.ErrTimerDue)
			plain := b.Count(t, `SELECT count(*) FROM timers WHERE payload = 'first'`)
			require.Equal(t, cfg.Codec == nil, plain == 1)

			in := b.Inbox(t, func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
				seen := fmt.Sprintf("%s %s %q %v %s %v", msg.ID, msg.Type, msg.Payload, msg.Payload == nil, msg.Origin.Transport, msg.Headers)
				_, err := tx.Exec(ctx, `INSERT INTO effects (message_id) VALUES ($1)`, seen)
				return err
			}, cfg)
			stop := works(t, in)
			b.awaitEffect(t, `moved new "second" false timer []`)
			b.awaitEffect(t, `reused  "" true timer []`)
			stop()

			require.Equal(t, 2, b.Count(t, `SELECT count(*) FROM effects`))
			require.Equal(t, 1, b.Count(t, `SELECT count(*) FROM processed_messages WHERE message_text = 'moved' AND processed_at >= $1 AND fingerprint IN ($2, $3)`,
				soon, dedup.Fingerprint("new", []byte("second")), dedup.Fingerprint("new", nil))) // the latter with a codec
			require.False(t, cancel("moved"))
			require.ErrorIs(t, way.set(inbox.Timer{ID: "moved"}), inbox.ErrTimerDue)
			require.Equal(t, 1, b.Count(t, `SELECT count(*) FROM stored`))
			require.Equal(t, 1, b.Count(t, `SELECT count(*) FROM stored WHERE (consumer, message, state) = ('shipping', 'waits', 'scheduled')`))
		})
	}
}

// The hash of the plain payload stood beside the encrypted one, and Config.Fingerprint could not
// replace it. A reader of the database could confirm a guess, such as an order's id.
func TestTimers_CodecLeavesNoHashOfThePayload(t *testing.T) {
	t.Parallel()

	b := setup(t)
	way := b.timerWay(t, "Pgx", b.timers().WithCodec(codectest.New("k1")))
	for _, id := range []string{"7", "8"} {
		require.NoError(t, way.set(inbox.Timer{ID: id, After: time.Hour, Payload: []byte(id)}))
	}

	require.Equal(t, 1, b.Count(t, `SELECT count(*) FROM (SELECT fingerprint FROM timers UNION SELECT fingerprint FROM processed_messages) AS kept`))
	outcomes := processAll(t, b.Inbox(t, effect, inbox.Config{}), message("7"))
	require.Equal(t, []handler.Outcome{handler.Mismatch}, outcomes, "another message of that id must not pass for a copy")
}

func TestTimers_Refused(t *testing.T) {
	t.Parallel()

	ts, failing := inbox.NewTimers("", "shipping"), codectest.New("k1")
	failing.Fail(errors.New("vault is sealed"))
	tests := []struct {
		name   string
		timers inbox.Timers
		timer  inbox.Timer
		want   string
	}{
		{"ZeroValue", inbox.Timers{}, inbox.Timer{ID: "a"}, "consumer"},
		{"NoID", ts, inbox.Timer{}, "it is empty"},
		{"IDAndName", ts, inbox.Timer{ID: "a", Name: "a"}, "choose one"},
		{"LongName", ts, inbox.Timer{Name: strings.Repeat("n", 201)}, "at most 200"},
		{"BinaryName", ts, inbox.Timer{Name: "a\x00"}, "NUL"},
		{"LongKey", ts, inbox.Timer{ID: "a", Key: make([]byte, 64<<10+1)}, "65537 bytes"},
		{"TwoTimes", ts, inbox.Timer{ID: "a", After: 1, At: time.Now()}, "choose one"},
		{"LongestDuration", ts, inbox.Timer{ID: "a", After: math.MaxInt64}, "100 years"},
		{"FarTime", ts, inbox.Timer{ID: "a", At: time.Date(300_000, 1, 1, 0, 0, 0, 0, time.UTC)}, "100 years"},
		{"BinaryType", ts, inbox.Timer{ID: "a", Type: "a\x00"}, "without NUL"},
		{"LongType", ts, inbox.Timer{ID: "a", Type: strings.Repeat("t", 256)}, "at most 255 bytes"},
		{"LargePayload", ts, inbox.Timer{ID: "a", Payload: make([]byte, 256<<10+1)}, "262145 bytes"},
		{"Codec", ts.WithCodec(failing), inbox.Timer{ID: "a", Payload: []byte("x")}, "vault is sealed"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			batch := &pgx.Batch{}
			require.ErrorContains(t, tt.timers.QueueSet(t.Context(), batch, tt.timer, nil), tt.want)
			require.ErrorContains(t, tt.timers.Set(t.Context(), nil, tt.timer), tt.want)
			require.Zero(t, batch.Len())
		})
	}
	require.ErrorIs(t, ts.QueueCancel(&pgx.Batch{}, "", nil), dedup.ErrBadID)
}

// A time in the past must not look like an old backlog, which would call a person.
func TestTimers_ExtremeTimes(t *testing.T) {
	t.Parallel()

	b := setup(t)
	for _, timer := range []inbox.Timer{
		{ID: "negative", After: math.MinInt64},
		{ID: "ancient", At: time.Date(-10_000, 1, 1, 0, 0, 0, 0, time.UTC)},
		{ID: "last year", At: time.Now().AddDate(-1, 0, 0)},
		{ID: "far", After: 99 * 365 * 24 * time.Hour, Payload: make([]byte, 256<<10)},
		{ID: "fine", At: time.Date(2100, 1, 1, 1, 0, 0, 1, time.FixedZone("", 3600))},
	} {
		require.NoError(t, b.setTimer(t, timer))
	}

	require.Equal(t, 3, b.Count(t, `SELECT count(*) FROM stored WHERE state = 'ready' AND ready_at > now() - interval '1 hour'`))
	require.Equal(t, 1, b.Count(t, `SELECT count(*) FROM stored WHERE ready_at = '2100-01-01 00:00:00.000001Z'`))
}

func TestTimers_InAHandler(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	var failed atomic.Bool
	in := b.Inbox(t, func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		switch msg.ID {
		case "order":
			if !failed.Swap(true) {
				return errors.Join(b.timers().Set(ctx, tx, inbox.Timer{ID: "rolled back"}), errors.New("first attempt"))
			}
			return b.timers().Set(ctx, tx, inbox.Timer{ID: "remind:1"})
		case "remind:1":
			if err := b.timers().Set(ctx, tx, inbox.Timer{ID: msg.ID}); !errors.Is(err, inbox.ErrTimerDue) {
				return fmt.Errorf("its own id: %w", err)
			}
			return b.timers().Set(ctx, tx, inbox.Timer{ID: "remind:2"})
		}
		return effect(ctx, tx, message(msg.ID+" "+msg.CorrelationID+" "+msg.CausationID))
	}, inbox.Config{})
	processAll(t, in, message("order"))

	works(t, in)

	b.awaitEffect(t, "remind:2 order remind:1")
	require.Zero(t, b.Count(t, `SELECT count(*) FROM processed_messages WHERE message_text = 'rolled back'`))
}

// In a batch, a used id must harm no neighbour.
func TestTimers_QueuedMeetsAUsedID(t *testing.T) {
	t.Parallel()

	b := setup(t)
	require.NoError(t, b.setTimer(t, inbox.Timer{ID: "used"}))
	in := b.Inbox(t, handler.Queued(func(ctx context.Context, batch *pgx.Batch, msg *handler.Message) error {
		switch msg.ID {
		case "insists":
			return b.timers().QueueSet(ctx, batch, inbox.Timer{ID: "used"}, nil)
		case "accepts":
			return errors.Join(b.timers().QueueCancel(batch, "used", nil),
				b.timers().QueueSet(ctx, batch, inbox.Timer{ID: "used"}, func() error { return nil }))
		}
		payload := []byte("kept")
		defer clear(payload)
		return b.timers().QueueSet(ctx, batch, inbox.Timer{ID: "free", After: time.Hour, Payload: payload}, nil)
	}), inbox.Config{MaxBatch: 10})

	outcomes := processAll(t, in, keyed("insists", "a"), keyed("accepts", "b"), keyed("sets", "c"))

	require.Equal(t, []handler.Outcome{handler.Dead, handler.Processed, handler.Processed}, outcomes)
	require.Equal(t, 1, b.Letters(t)[0].Attempts)
	require.Equal(t, 1, b.Count(t, `SELECT count(*) FROM stored WHERE message = 'free' AND payload = 'kept'`))
}

// A Set that has waited for another transaction acts on its result.
func TestTimers_SetWaitsForAnotherWriter(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	for _, first := range []string{"Sets", "Moves", "Cancels"} {
		t.Run(first, func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			require.NoError(t, dedup.NewStore(b.Schema).Register(t.Context(), b.Pool, "shipping"))
			timer := inbox.Timer{ID: "a", After: time.Hour}
			if first != "Sets" {
				require.NoError(t, b.setTimer(t, timer))
			}
			tx := b.begin(t)
			if first == "Cancels" {
				_, err := b.timers().Cancel(t.Context(), tx, "a")
				require.NoError(t, err)
			} else {
				require.NoError(t, b.timers().Set(t.Context(), tx, timer))
			}
			second := make(chan error, 1)
			go func() { second <- b.setTimer(t, inbox.Timer{ID: "a", After: time.Hour, Type: "second"}) }()
			testkit.Await(t, "the wait", func() bool {
				return b.Count(t, `SELECT count(*) FROM pg_stat_activity WHERE $1 = ANY (pg_blocking_pids(pid))`, tx.Conn().PgConn().PID()) > 0
			})

			require.NoError(t, tx.Commit(t.Context()))

			require.NoError(t, <-second)
			require.Equal(t, 1, b.Count(t, `SELECT count(*) FROM timers JOIN processed_messages USING (message_id, fingerprint) WHERE message_type = 'second'`))
		})
	}
}

// A transaction cancels two timers in time, and stays open beyond that time. Other timers run
// meanwhile. Only the timer whose cancel is rolled back runs too.
func TestTimers_CancelOutlastsTheDueTime(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	var open []pgx.Tx
	for _, id := range []string{"committed", "rolled back"} {
		require.NoError(t, b.setTimer(t, inbox.Timer{ID: id, After: time.Hour}))
		for cancelled, wait := false, 100*time.Millisecond; !cancelled; wait *= 2 { // a busy machine can come too late
			b.Exec(t, `UPDATE timers SET due_at = clock_timestamp() + $2::interval WHERE message_text = $1`, id, wait)
			tx := b.begin(t)
			var err error
			cancelled, err = b.timers().Cancel(t.Context(), tx, id)
			require.NoError(t, err)
			if cancelled {
				open = append(open, tx)
			} else {
				require.NoError(t, tx.Rollback(t.Context()))
			}
		}
	}
	testkit.Await(t, "the due time", func() bool { return b.Count(t, `SELECT count(*) FROM stored WHERE state = 'ready'`) == 2 })
	require.NoError(t, b.setTimer(t, inbox.Timer{ID: "later"}))
	works(t, b.InboxOn(t, b.NewPool(t, 4), "shipping", effect, inbox.Config{Workers: 1}))
	b.awaitEffect(t, "later")
	require.Equal(t, 1, b.Count(t, `SELECT count(*) FROM effects`))

	require.NoError(t, errors.Join(open[0].Commit(t.Context()), open[1].Rollback(t.Context())))

	b.awaitEffect(t, "rolled back")
	require.Zero(t, b.Effects(t, "committed"))
	require.Zero(t, b.Count(t, `SELECT count(*) FROM stored`))
}

// A payment holds the order's row, for which the timer's handler waits. A wait for that handler would be a deadlock.
func TestTimers_NeverWaitForTheHandler(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	h := &inboxkit.Blocking{Release: make(chan struct{})}
	require.NoError(t, b.setTimer(t, inbox.Timer{ID: "a"}))
	works(t, b.Inbox(t, h.Handle, inbox.Config{}))
	defer close(h.Release)
	testkit.Await(t, "the handler", func() bool { return h.Running.Load() > 0 })
	tx := b.begin(t)
	_, err := tx.Exec(t.Context(), `SET LOCAL lock_timeout = 1`)
	require.NoError(t, err)

	require.ErrorIs(t, b.timers().Set(t.Context(), tx, inbox.Timer{ID: "a", After: time.Hour}), inbox.ErrTimerDue)
	cancelled, err := b.timers().Cancel(t.Context(), tx, "a")

	require.NoError(t, err)
	require.False(t, cancelled)
}

// A deploy added a type of timer. A process of the previous deploy took one, and its Mux dropped
// it through the fallback Skip.
func TestTimers_FallbackSkipDropsNone(t *testing.T) {
	t.Parallel()

	const letter = `SELECT count(*) FROM dead_letters WHERE reason = 'unknown_type'`
	remind := func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		_, err := tx.Exec(ctx, `INSERT INTO effects (message_id) VALUES ($1)`, msg.ID)
		return err
	}
	// The timer was set long ago. Its wait for a route must begin only when it is due.
	setTimer := func(t *testing.T) *testBundle {
		t.Helper()
		b := setup(t)
		require.NoError(t, b.setTimer(t, inbox.Timer{ID: "remind:7", Type: "remind"}))
		b.Exec(t, `UPDATE timers SET set_at = set_at - interval '30 days'`)
		return b
	}
	leaveToOthers := func(t *testing.T, b *testBundle) {
		t.Helper()
		var log testkit.Log
		stop := works(t, b.Inbox(t, handler.Mux(nil, handler.Skip), inbox.Config{Logger: log.Logger(slog.LevelWarn)}))
		testkit.Await(t, "the first attempt", func() bool {
			return log.Has("leaving it in the inbox for other processes") || b.Count(t, `SELECT count(*) FROM stored`) == 0
		})
		stop()
		require.Equal(t, 1, b.Count(t, `SELECT count(*) FROM stored`))
		b.Exec(t, `UPDATE inbox_messages SET ready_at = now()`)
	}

	t.Run("NewProcessHandlesIt", func(t *testing.T) {
		t.Parallel()

		b := setTimer(t)
		leaveToOthers(t, b)

		works(t, b.Inbox(t, handler.Mux(map[string]handler.Func{"remind": remind}, handler.Skip), inbox.Config{}))

		b.awaitEffect(t, "remind:7")
	})
	t.Run("NoProcessKnowsIt", func(t *testing.T) {
		t.Parallel()

		b := setTimer(t)
		leaveToOthers(t, b)
		b.Exec(t, `UPDATE inbox_messages SET stored_at = stored_at - interval '25 hours'`)

		works(t, b.Inbox(t, handler.Mux(nil, handler.Skip), inbox.Config{}))

		testkit.Await(t, "the dead letter", func() bool { return b.Count(t, letter) == 1 })
	})
	t.Run("RouteToSkip", func(t *testing.T) {
		t.Parallel()

		in := setTimer(t).Inbox(t, handler.Mux(map[string]handler.Func{"remind": handler.Skip}, handler.Skip), inbox.Config{})

		works(t, in)

		testkit.Await(t, "the skip", func() bool { return in.Stats().Skipped == 1 })
	})
	t.Run("OtherFallback", func(t *testing.T) {
		t.Parallel()

		b := setTimer(t)

		works(t, b.Inbox(t, handler.Mux(nil, remind), inbox.Config{}))

		b.awaitEffect(t, "remind:7")
	})
}

var traceHeaders = handler.Headers{
	{Name: handler.HeaderTraceparent, Value: []byte("00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01")},
	{Name: handler.HeaderTracestate, Value: []byte("shop=7")},
}

// A timer continues the trace of its cause. Its headers must not displace that of the codec, or the handler gets ciphertext.
func TestTimers_Trace(t *testing.T) {
	t.Parallel()

	// This is the move of release schema25, which knows neither key nor trace.
	const olderMove = `
		WITH t AS (DELETE FROM timers RETURNING *)
		INSERT INTO inbox_messages (consumer_id, message_id, message_text, ready_at, origin_transport, payload, header_names, header_values, header_tags)
		SELECT consumer_id, message_id, message_text, due_at, 'timer', payload, '{semel-key-id}', ARRAY[key_id::bytea], '*' FROM t`
	traced := &handler.Message{ID: "cause", Headers: traceHeaders}
	tests := []struct {
		name  string
		cause handler.Cause
		move  string
		want  handler.Headers
	}{
		{name: "Received", cause: handler.Cause{Message: traced}, want: traceHeaders},
		{name: "OfTheAttempt", cause: handler.Cause{Message: traced, Trace: traceHeaders[:1]}, want: traceHeaders[:1]},
		{name: "Invalid", cause: handler.Cause{Trace: handler.Headers{{Name: handler.HeaderTraceparent, Value: []byte{0}}}}},
		{name: "OlderProcess", cause: handler.Cause{Trace: traceHeaders}, move: olderMove, want: traceHeaders},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			b, codec, ctx := setup(t), codectest.New("k1"), handler.WithCause(t.Context(), &tt.cause)
			require.NoError(t, pgx.BeginFunc(ctx, b.Pool, func(tx pgx.Tx) error {
				return b.timers().WithCodec(codec).Set(ctx, tx, inbox.Timer{ID: "a", Key: []byte(b.Schema), Payload: []byte("secret")})
			}))
			b.Exec(t, tt.move)
			var seen atomic.Pointer[handler.Message]

			works(t, b.Inbox(t, func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
				seen.Store(new(*msg))
				return effect(ctx, tx, msg)
			}, inbox.Config{Codec: codec}))

			b.awaitEffect(t, "a")
			msg := seen.Load()
			require.Equal(t, []string{b.Schema, "secret"}, []string{string(msg.Key), string(msg.Payload)})
			require.Len(t, msg.Headers, len(tt.want))
			for _, h := range tt.want {
				value, _ := msg.Headers.First(h.Name)
				require.Equal(t, h.Value, value)
			}
		})
	}
}
