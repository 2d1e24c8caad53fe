package inbox_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/breaker"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/story"
	"github.com/semel-go/semel/transports/memory"
	"github.com/semel-go/semel/transports/webhook"
)

// pausable returns a started inbox that notices a pause at once.
func (b *testBundle) pausable(t *testing.T, pool *pgxpool.Pool, h handler.Func, cfg inbox.Config) *inbox.Inbox {
	t.Helper()
	in := b.InboxOn(t, pool, "shipping", h, cfg)
	inbox.ReadPauseEvery(in, 10*time.Millisecond)
	require.NoError(t, in.Ready(t.Context()))
	return in
}

func (b *testBundle) pause(t *testing.T) {
	t.Helper()
	changed, err := inbox.NewStore(b.Schema).Pause(t.Context(), b.Pool, "shipping", "ann", "bad deploy")
	require.NoError(t, err)
	require.True(t, changed)
}

func (b *testBundle) resume(t *testing.T) {
	t.Helper()
	changed, err := inbox.NewStore(b.Schema).Resume(t.Context(), b.Pool, "shipping", "ben")
	require.NoError(t, err)
	require.True(t, changed)
}

func awaitPausedBy(t *testing.T, in *inbox.Inbox, causes ...string) {
	t.Helper()
	testkit.Await(t, fmt.Sprint("the pauses ", causes), func() bool { return slices.Equal(in.Stats().PausedBy, causes) })
}

// awaitHeld waits until n messages are in the process, and none of them runs.
func awaitHeld(t *testing.T, in *inbox.Inbox, n int) {
	t.Helper()
	testkit.Await(t, fmt.Sprint(n, " held messages"), func() bool {
		stats := in.Stats()
		return stats.Waiting == n && stats.Running == 0
	})
}

// awaitRefusal calls Process with a message that was handled before, until the pause refuses it.
func awaitRefusal(t *testing.T, in *inbox.Inbox) {
	t.Helper()
	testkit.Await(t, "a refusal", func() bool {
		_, err := in.Process(t.Context(), message("before"))
		return errors.Is(err, inbox.ErrOutage)
	})
}

func TestPause_UnknownConsumer(t *testing.T) {
	t.Parallel()

	b := setup(t)
	_, err := inbox.NewStore(b.Schema).Pause(t.Context(), b.Pool, "shipment", "ann", "")
	require.ErrorIs(t, err, inbox.ErrNoConsumer)
	_, err = inbox.NewStore(b.Schema).Resume(t.Context(), b.Pool, "shipment", "ann")
	require.ErrorIs(t, err, inbox.ErrNoConsumer)
}

// A handler runs when the pause begins, and finishes. No other code of the user starts until
// the resume, although the source ignores its pause. Another consumer continues.
func TestPause_Run(t *testing.T) {
	t.Parallel()

	tests := []struct {
		name     string
		cfg      inbox.Config
		prepare  bool
		prepared bool
	}{
		{name: "Plain", cfg: inbox.Config{MaxBatch: 1}},
		{name: "Batches", cfg: inbox.Config{MaxBatch: 8}},
		{name: "ViaInbox", cfg: inbox.Config{Ordering: inbox.ViaInbox}},
		{name: "Shadow", cfg: inbox.Config{Shadow: true}},
		{name: "WithoutActivity", cfg: inbox.Config{Activity: inbox.ActivityOff}},
		{name: "Prepare", prepare: true},
		{name: "Prepared", prepared: true},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			b, cfg := setup(t), tt.cfg
			running := &blocking{release: make(chan struct{})}
			var calls atomic.Int32
			call := func(context.Context, *handler.Message) error { calls.Add(1); return nil }
			h := running.handle
			if tt.prepare {
				cfg.Prepare = call
			}
			if tt.prepared {
				h = preparedForAnyPayload(call, h)
			}
			cfg.HandlerTimeout, cfg.Lease = time.Minute, 5*time.Minute
			in := b.pausable(t, b.Pool, h, cfg)
			src := &pausing{scripted: newScripted()}
			r := startSource(t, in, src, src.scripted)
			require.NoError(t, r.sink.Deliver(t.Context(), src.delivery(message("running"), nil)))
			testkit.Await(t, "a running handler", func() bool { return running.running.Load() == 1 })
			callsBefore := calls.Load()

			b.pause(t)
			awaitPausedBy(t, in, "operator")
			require.True(t, src.paused.Load())
			for i := range 10 {
				require.NoError(t, r.sink.Deliver(t.Context(), src.delivery(message(fmt.Sprint("evt_", i)), nil)))
				_, err := in.Store(t.Context(), message(fmt.Sprint("stored_", i)))
				require.NoError(t, err)
			}
			close(running.release)
			testkit.Await(t, "the running handler's effect", func() bool { return b.Effects(t, "running") == 1 })
			_, err := b.InboxOn(t, b.Pool, "billing", handler.Skip, inbox.Config{}).Process(t.Context(), message("other"))
			require.NoError(t, err)
			require.NoError(t, in.Ready(t.Context()))
			require.EqualValues(t, 1, running.running.Load())
			require.Equal(t, callsBefore, calls.Load())

			b.resume(t)
			src.out.Wait()
			testkit.Await(t, "an empty inbox", func() bool { return b.inboxRows(t) == 0 })
			awaitPausedBy(t, in)
			require.False(t, src.paused.Load())
			r.stop()
			require.NoError(t, r.wait(t))
			require.Equal(t, 21, b.Count(t, `SELECT count(*) FROM effects`))
			b.requireNothingSpent(t, in)
		})
	}
}

// The log, the observer and the activity each report the pause once, with its own cause.
func TestPause_IsReported(t *testing.T) {
	t.Parallel()

	b, log := setup(t), &testkit.Log{}
	in := b.pausable(t, b.Pool, effect, inbox.Config{Logger: log.Logger(slog.LevelInfo)})
	stop := runs(t, in, memory.NewSource(memory.NewQueue("payments")))

	b.pause(t)
	testkit.Await(t, "the event Paused", func() bool { return len(b.Events.Kinds(inbox.Paused)) > 0 })
	b.resume(t)
	testkit.Await(t, "the event Resumed", func() bool { return len(b.Events.Kinds(inbox.Resumed)) > 0 })
	stop()

	require.False(t, in.Stats().Paused)
	require.Len(t, b.Events.Kinds(inbox.Paused), 1)
	require.EqualError(t, b.Events.Kinds(inbox.Paused)[0].Err, "paused by an operator")
	require.Len(t, log.Lines("paused by an operator: intake paused", "level=WARN", "by=ann", `reason="bad deploy"`), 1)
	require.Len(t, log.Lines("resumed by an operator: intake resumed"), 1)
	pauses, err := story.NewStore(b.Schema).Pauses(t.Context(), b.Pool, time.Time{})
	require.NoError(t, err)
	require.Len(t, pauses, 1)
	require.Equal(t, story.PauseOperator, pauses[0].Cause)
	require.NotZero(t, pauses[0].EndedAt)
}

// A process that starts during a pause handles nothing first, even if it never reads again.
// Its shutdown returns the waiting message without using the drain time.
func TestPause_StartAndShutdown(t *testing.T) {
	t.Parallel()

	for _, name := range []string{"NewInbox", "CheckedBeforeThePause"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			b, cfg := setup(t), inbox.Config{DrainTimeout: time.Hour}
			in := b.Inbox(t, effect, cfg)
			_, err := in.Store(t.Context(), message("stored"))
			require.NoError(t, err)
			b.pause(t)
			if name == "NewInbox" {
				in = b.Inbox(t, effect, cfg)
				_, err = in.Process(t.Context(), message("called"))
				require.ErrorIs(t, err, inbox.ErrOutage)
			}

			src := &pausing{scripted: newScripted()}
			r := startSource(t, in, src, src.scripted)
			require.True(t, src.paused.Load())
			require.NoError(t, r.sink.Deliver(t.Context(), src.delivery(message("evt_1"), nil)))
			awaitHeld(t, in, 1)
			r.stop()

			require.NoError(t, r.wait(t))
			require.Equal(t, inbox.ErrDraining.Error(), src.answer("evt_1"))
			require.Zero(t, b.Count(t, `SELECT count(*) FROM effects`))
			require.NotEmpty(t, b.Events.Kinds(inbox.Paused))
		})
	}
}

// failsOnce is a handler whose first run waits for fail, and then fails.
type failsOnce struct {
	runs atomic.Int32
	fail chan struct{}
}

func (h *failsOnce) handle(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
	if msg.ID != "retried" || h.runs.Add(1) > 1 {
		return effect(ctx, tx, msg)
	}
	select {
	case <-h.fail:
	case <-ctx.Done():
	}
	return errors.New("no stock")
}

// A quick retry waits in memory when the pause begins. It does not run, and no shutdown waits for it.
func TestPause_HoldsQuickRetry(t *testing.T) {
	t.Parallel()

	b, h := setup(t), &failsOnce{fail: make(chan struct{})}
	in := b.pausable(t, b.Pool, h.handle, inbox.Config{HandlerTimeout: time.Minute, Lease: 5 * time.Minute, DrainTimeout: time.Hour})
	src := newScripted()
	r := start(t, in, src)
	require.NoError(t, r.sink.Deliver(t.Context(), src.delivery(message("retried"), nil)))
	testkit.Await(t, "a running handler", func() bool { return h.runs.Load() == 1 })
	b.pause(t)
	awaitPausedBy(t, in, "operator")

	close(h.fail)
	awaitHeld(t, in, 1)
	r.stop()

	require.NoError(t, r.wait(t))
	require.Equal(t, inbox.ErrDraining.Error(), src.answer("retried"))
	require.EqualValues(t, 1, h.runs.Load())
}

// An inbox without a run learns of the pause and of its end through its callers.
func TestPause_Callers(t *testing.T) {
	t.Parallel()

	pools := map[string]func(*testing.T, *testBundle) *pgxpool.Pool{
		"OneConnection": func(t *testing.T, b *testBundle) *pgxpool.Pool { t.Helper(); return b.NewPool(t, 1) },
		"PgBouncer": func(t *testing.T, b *testBundle) *pgxpool.Pool {
			t.Helper()
			return through(t, b.PgBouncer(t), "&default_query_exec_mode=exec")
		},
		"ReleasedGrants": func(t *testing.T, b *testBundle) *pgxpool.Pool {
			t.Helper()
			pool := b.asApplication(t)
			b.Exec(t, `REVOKE UPDATE (paused_at, resumed_at, paused_by, pause_reason) ON consumers FROM `+pool.Config().ConnConfig.User)
			return pool
		},
	}
	for name, pool := range pools {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			in := b.pausable(t, pool(t, b), effect, inbox.Config{})
			processAll(t, in, message("before"))

			b.pause(t)
			awaitRefusal(t, in)
			_, err := in.Process(t.Context(), message("evt_1"))
			require.EqualError(t, err, `handle message "evt_1" for consumer "shipping": paused by an operator`)
			results, err := in.ProcessBatch(t.Context(), distinctKeys(2))
			require.ErrorIs(t, err, inbox.ErrOutage)
			require.ErrorIs(t, results[1].Err, inbox.ErrOutage)
			require.True(t, in.Stats().Paused)
			require.Equal(t, 1, b.Count(t, `SELECT count(*) FROM processed_messages`))

			b.resume(t)
			testkit.Await(t, "a handled message", func() bool {
				_, err := in.Process(t.Context(), message("evt_1"))
				return err == nil
			})
			require.False(t, in.Stats().Paused)
			b.requireNothingSpent(t, in)
		})
	}
}

// A call is in progress when the pause begins. Neither its quick retry nor the rest of its batch starts.
func TestPause_EndsACallInProgress(t *testing.T) {
	t.Parallel()

	b, h := setup(t), &failsOnce{fail: make(chan struct{})}
	in := b.pausable(t, b.Pool, h.handle, inbox.Config{Workers: 1, MaxBatch: 1, HandlerTimeout: time.Minute, Lease: 5 * time.Minute})
	works(t, in)
	answered := make(chan []inbox.Result, 1)
	go func() {
		results, _ := in.ProcessBatch(t.Context(), []*handler.Message{message("retried"), message("next")})
		answered <- results
	}()
	testkit.Await(t, "a running handler", func() bool { return h.runs.Load() == 1 })
	b.pause(t)
	awaitPausedBy(t, in, "operator")

	close(h.fail)

	for _, r := range <-answered {
		require.ErrorIs(t, r.Err, inbox.ErrOutage)
	}
	require.Zero(t, b.Count(t, `SELECT count(*) FROM effects`))
}

// Webhooks get status 200 and wait in the inbox, also those that Accept would handle at once. So does a replay.
func TestPause_WebhooksAndReplaysWait(t *testing.T) {
	t.Parallel()

	b := setup(t)
	var r refusing
	in := b.pausable(t, b.Pool, r.handle, inbox.Config{})
	processAll(t, in, message("before"))
	r.fixed.Store(true)
	b.pause(t)
	awaitRefusal(t, in)

	receive(t, in, webhook.Stripe(providerSecret), webhook.Config{Endpoint: "stored"})
	receive(t, nil, webhook.Stripe(providerSecret), webhook.Config{Endpoint: "at-once", Accept: in.Process})
	outcome, err := in.Replay(t.Context(), b.Letters(t)[0].ID)
	require.NoError(t, err)
	require.Equal(t, handler.Stored, outcome)
	require.Equal(t, 3, b.Count(t, `SELECT count(*) FROM inbox_messages WHERE lease_owner IS NULL AND attempts = 0`))
	require.Zero(t, b.Count(t, `SELECT count(*) FROM effects`))

	works(t, in)
	b.resume(t)
	testkit.Await(t, "an empty inbox", func() bool { return b.inboxRows(t) == 0 })
	require.Equal(t, 3, b.Count(t, `SELECT count(*) FROM effects`))
}

// After the resume, a webhook that Accept would handle at once must not overtake those of the pause.
func TestPause_WebhooksKeepTheirOrder(t *testing.T) {
	t.Parallel()

	for name, ordering := range map[string]inbox.Ordering{"PerKey": inbox.PerKey, "Strict": inbox.Strict} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			in := b.pausable(t, b.Pool, effect, inbox.Config{Ordering: ordering})
			send := func(endpoint, key string) {
				keyOf := func(*handler.Message) []byte { return []byte(key) }
				receive(t, nil, webhook.Stripe(providerSecret), webhook.Config{Endpoint: endpoint, Key: keyOf, Accept: in.Process})
			}
			processAll(t, in, message("before"))
			b.pause(t)
			awaitRefusal(t, in)
			send("paid", "order-1")
			b.resume(t)
			testkit.Await(t, "the resume", func() bool {
				_, err := in.Process(t.Context(), message("before"))
				return err == nil
			})

			send("refunded", "order-1")
			send("other", "order-2")

			require.Equal(t, 2, b.inboxRows(t), "only the webhooks of the first order wait")
			works(t, in)
			testkit.Await(t, "an empty inbox", func() bool { return b.inboxRows(t) == 0 })
			send("closed", "order-1")
			require.Equal(t, 5, b.Count(t, `SELECT count(*) FROM effects`))
		})
	}
}

// A pause lasts longer than the retention. A purge would make the messages in the broker too old.
func TestPause_HoldsThePurge(t *testing.T) {
	t.Parallel()

	b, cfg := setup(t), inbox.Config{Retention: 2 * day}
	purge := func() int64 {
		purged, err := inbox.PurgeOnce(t.Context(), b.pausable(t, b.Pool, effect, cfg))
		require.NoError(t, err)
		return purged
	}
	require.NoError(t, b.Inbox(t, effect, cfg).Ready(t.Context()))
	b.insertRecords(t, "shipping", "old-", 1, "4 days")

	b.pause(t)
	require.Zero(t, purge())
	b.resume(t)
	require.Zero(t, purge())
	outcome, err := b.Inbox(t, effect, cfg).Process(t.Context(), old("waited", 3*day))
	require.NoError(t, err)
	require.Equal(t, handler.Processed, outcome)

	b.Exec(t, `UPDATE consumers SET resumed_at = now() - interval '7 hours'`)
	require.EqualValues(t, 1, purge())
}

// A pause and a gate's outage end independently. No message tests the gate during the pause.
func TestPause_BesideAGate(t *testing.T) {
	t.Parallel()

	for _, first := range []string{"PauseEndsFirst", "GateRecoversFirst"} {
		t.Run(first, func(t *testing.T) {
			t.Parallel()

			b, p := setup(t), newProvider(breaker.Config{})
			in := b.pausable(t, b.Pool, p.handle, p.gated())
			b.pause(t)
			src := &pausing{scripted: newScripted()}
			r := startSource(t, in, src, src.scripted)
			p.goesDown()
			awaitPausedBy(t, in, "dependency", "operator")
			calls := p.calls.Load()
			require.NoError(t, r.sink.Deliver(t.Context(), src.delivery(message("evt_1"), nil)))
			testkit.Await(t, "a due trial", func() bool { return p.breaker.RetryIn() == 0 })

			if first == "PauseEndsFirst" {
				b.resume(t)
				awaitPausedBy(t, in, "dependency")
				testkit.Await(t, "a trial", func() bool { return p.calls.Load() > calls })
				p.down.Store(false)
			} else {
				p.down.Store(false)
				testkit.Await(t, "another user of the breaker", func() bool {
					_ = p.breaker.Do(t.Context(), func(context.Context) error { return nil })
					return p.breaker.State() == breaker.Closed
				})
				awaitPausedBy(t, in, "operator")
				require.True(t, src.paused.Load())
				require.Equal(t, calls, p.calls.Load())
				b.resume(t)
			}

			testkit.Await(t, "a settled message", func() bool { return src.answer("evt_1") == "settled" })
			r.stop()
			require.NoError(t, r.wait(t))
			b.requireNothingSpent(t, in)
		})
	}
}

// While the pause cannot be read, a paused process stays paused and a working one works.
func TestPause_UnreadableKeepsTheLastState(t *testing.T) {
	t.Parallel()

	for name, wantErr := range map[string]error{"Paused": inbox.ErrOutage, "Working": nil} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			b, log := setup(t), &testkit.Log{}
			in := b.pausable(t, b.Pool, effect, inbox.Config{Logger: log.Logger(slog.LevelWarn)})
			works(t, in)
			if wantErr != nil {
				b.pause(t)
				awaitPausedBy(t, in, "operator")
			}

			b.Exec(t, `ALTER TABLE consumers RENAME paused_at TO unreadable`)
			testkit.Await(t, "a warning", func() bool { return log.Has("operator's pause not read") })

			_, err := in.Process(t.Context(), message("evt_1"))
			require.ErrorIs(t, err, wantErr)
		})
	}
}

// After a restore, the end of the outage was logged as "intake resumed", although another
// cause kept intake paused. Only the last cause that ends may say so.
func TestPause_OnlyTheLastCauseLogsTheResume(t *testing.T) {
	t.Parallel()

	for _, first := range []string{"dependency recovered", "resumed by an operator"} {
		t.Run(first, func(t *testing.T) {
			t.Parallel()

			b, log, p := setup(t), &testkit.Log{}, newProvider(breaker.Config{})
			cfg := p.gated()
			cfg.Logger = log.Logger(slog.LevelInfo)
			in := b.pausable(t, b.Pool, p.handle, cfg)
			defer runs(t, in, memory.NewSource(memory.NewQueue("payments")))()
			awaitLog := func(text string) { testkit.Await(t, text, func() bool { return log.Has(text) }) }
			ends := []func(){
				func() {
					p.down.Store(false)
					testkit.Await(t, "a closed breaker", func() bool {
						return p.breaker.Do(t.Context(), func(context.Context) error { return nil }) == nil && p.breaker.State() == breaker.Closed
					})
				},
				func() { b.resume(t) },
			}
			if first == "resumed by an operator" {
				slices.Reverse(ends)
			}
			p.goesDown()
			b.pause(t)
			awaitLog("dependency unavailable: intake paused")
			awaitLog("paused by an operator: intake paused")

			ends[0]()
			awaitLog(first)
			require.Empty(t, log.Lines("intake resumed"))
			require.True(t, log.Has(first+": intake stays paused"))

			ends[1]()
			awaitLog("intake resumed")
		})
	}
}
