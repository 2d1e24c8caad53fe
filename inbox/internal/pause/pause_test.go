package pause_test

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
	"github.com/semel-go/semel/internal/operator/history"
	"github.com/semel-go/semel/internal/tables/consumerpause"
	"github.com/semel-go/semel/internal/tables/inboxstore"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/inboxkit"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/transports/memory"
	"github.com/semel-go/semel/transports/webhook"
)

// awaitRefusal calls Process with a message that was handled before, until the pause refuses it.
func awaitRefusal(t *testing.T, in *inbox.Inbox) {
	t.Helper()
	testkit.Await(t, "a refusal", func() bool {
		_, err := in.Process(t.Context(), inboxkit.Message("before"))
		return errors.Is(err, inbox.ErrOutage)
	})
}

func TestPause_UnknownConsumer(t *testing.T) {
	t.Parallel()

	b := inboxkit.SetupQuiet(t)
	_, err := inboxstore.New(b.Schema).Pause(t.Context(), b.Pool, "shipment", "ann", "")
	require.ErrorIs(t, err, consumerpause.ErrNoConsumer)
	_, err = inboxstore.New(b.Schema).Resume(t.Context(), b.Pool, "shipment", "ann")
	require.ErrorIs(t, err, consumerpause.ErrNoConsumer)
}

// A handler runs when the pause begins, and finishes. No other code of the user starts until
// the resume, although the source ignores its pause. Another consumer continues.
func TestPause_Run(t *testing.T) {
	t.Parallel()
	services.Slow(t)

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

			b, cfg := inboxkit.SetupQuiet(t), tt.cfg
			running := &inboxkit.Blocking{Release: make(chan struct{})}
			var calls atomic.Int32
			call := func(context.Context, *handler.Message) error { calls.Add(1); return nil }
			h := running.Handle
			if tt.prepare {
				cfg.Prepare = call
			}
			if tt.prepared {
				h = inboxkit.PreparedForAnyPayload(call, h)
			}
			cfg.HandlerTimeout, cfg.Lease = time.Minute, 5*time.Minute
			in := b.Pausable(t, b.Pool, h, cfg)
			src := &inboxkit.Pausing{Scripted: inboxkit.NewScripted()}
			r := inboxkit.StartSource(t, in, src, src.Scripted)
			require.NoError(t, r.Sink.Deliver(t.Context(), src.Delivery(inboxkit.Message("running"), nil)))
			testkit.Await(t, "a running handler", func() bool { return running.Running.Load() == 1 })
			callsBefore := calls.Load()

			b.Pause(t)
			inboxkit.AwaitPausedBy(t, in, "operator")
			require.True(t, src.Paused.Load())
			for i := range 10 {
				require.NoError(t, r.Sink.Deliver(t.Context(), src.Delivery(inboxkit.Message(fmt.Sprint("evt_", i)), nil)))
				_, err := in.Store(t.Context(), inboxkit.Message(fmt.Sprint("stored_", i)))
				require.NoError(t, err)
			}
			close(running.Release)
			testkit.Await(t, "the running handler's effect", func() bool { return b.Effects(t, "running") == 1 })
			_, err := b.InboxOn(t, b.Pool, "billing", handler.Skip, inbox.Config{}).Process(t.Context(), inboxkit.Message("other"))
			require.NoError(t, err)
			require.NoError(t, in.Ready(t.Context()))
			require.EqualValues(t, 1, running.Running.Load())
			require.Equal(t, callsBefore, calls.Load())

			b.Resume(t)
			src.Out.Wait()
			testkit.Await(t, "an empty inbox", func() bool { return b.InboxRows(t) == 0 })
			inboxkit.AwaitPausedBy(t, in)
			require.False(t, src.Paused.Load())
			r.Stop()
			require.NoError(t, r.Wait(t))
			require.Equal(t, 21, b.Count(t, `SELECT count(*) FROM effects`))
			b.RequireNothingSpent(t, in)
		})
	}
}

// The log, the observer and the activity each report the pause once, with its own cause.
func TestPause_IsReported(t *testing.T) {
	t.Parallel()

	b, log := inboxkit.SetupQuiet(t), &testkit.Log{}
	in := b.Pausable(t, b.Pool, inboxkit.Effect, inbox.Config{Logger: log.Logger(slog.LevelInfo)})
	stop := inboxkit.Runs(t, in, memory.NewSource(memory.NewQueue("payments")))

	b.Pause(t)
	testkit.Await(t, "the event Paused", func() bool { return len(b.Events.Kinds(inbox.Paused)) > 0 })
	b.Resume(t)
	testkit.Await(t, "the event Resumed", func() bool { return len(b.Events.Kinds(inbox.Resumed)) > 0 })
	stop()

	require.False(t, in.Stats().Paused)
	require.Len(t, b.Events.Kinds(inbox.Paused), 1)
	require.EqualError(t, b.Events.Kinds(inbox.Paused)[0].Err, "paused by an operator")
	require.Len(t, log.Lines("paused by an operator: intake paused", "level=WARN", "by=ann", `reason="bad deploy"`), 1)
	require.Len(t, log.Lines("resumed by an operator: intake resumed"), 1)
	pauses, err := history.NewStore(b.Schema).Pauses(t.Context(), b.Pool, time.Time{})
	require.NoError(t, err)
	require.Len(t, pauses, 1)
	require.Equal(t, history.PauseOperator, pauses[0].Cause)
	require.NotZero(t, pauses[0].EndedAt)
}

// A process that starts during a pause handles nothing first, even if it never reads again.
// Its shutdown returns the waiting message without using the drain time.
func TestPause_StartAndShutdown(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	for _, name := range []string{"NewInbox", "CheckedBeforeThePause"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			b, cfg := inboxkit.SetupQuiet(t), inbox.Config{DrainTimeout: time.Hour}
			in := b.Inbox(t, inboxkit.Effect, cfg)
			_, err := in.Store(t.Context(), inboxkit.Message("stored"))
			require.NoError(t, err)
			b.Pause(t)
			if name == "NewInbox" {
				in = b.Inbox(t, inboxkit.Effect, cfg)
				_, err = in.Process(t.Context(), inboxkit.Message("called"))
				require.ErrorIs(t, err, inbox.ErrOutage)
			}

			src := &inboxkit.Pausing{Scripted: inboxkit.NewScripted()}
			r := inboxkit.StartSource(t, in, src, src.Scripted)
			require.True(t, src.Paused.Load())
			require.NoError(t, r.Sink.Deliver(t.Context(), src.Delivery(inboxkit.Message("evt_1"), nil)))
			inboxkit.AwaitHeld(t, in, 1)
			r.Stop()

			require.NoError(t, r.Wait(t))
			require.Equal(t, inbox.ErrDraining.Error(), src.Answer("evt_1"))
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
		return inboxkit.Effect(ctx, tx, msg)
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

	b, h := inboxkit.SetupQuiet(t), &failsOnce{fail: make(chan struct{})}
	in := b.Pausable(t, b.Pool, h.handle, inbox.Config{HandlerTimeout: time.Minute, Lease: 5 * time.Minute, DrainTimeout: time.Hour})
	src := inboxkit.NewScripted()
	r := inboxkit.Start(t, in, src)
	require.NoError(t, r.Sink.Deliver(t.Context(), src.Delivery(inboxkit.Message("retried"), nil)))
	testkit.Await(t, "a running handler", func() bool { return h.runs.Load() == 1 })
	b.Pause(t)
	inboxkit.AwaitPausedBy(t, in, "operator")

	close(h.fail)
	inboxkit.AwaitHeld(t, in, 1)
	r.Stop()

	require.NoError(t, r.Wait(t))
	require.Equal(t, inbox.ErrDraining.Error(), src.Answer("retried"))
	require.EqualValues(t, 1, h.runs.Load())
}

// An inbox without a run learns of the pause and of its end through its callers.
func TestPause_Callers(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	pools := map[string]func(*testing.T, *inboxkit.Bundle) *pgxpool.Pool{
		"OneConnection": func(t *testing.T, b *inboxkit.Bundle) *pgxpool.Pool { t.Helper(); return b.NewPool(t, 1) },
		"PgBouncer": func(t *testing.T, b *inboxkit.Bundle) *pgxpool.Pool {
			t.Helper()
			return inboxkit.PoolThrough(t, b.PgBouncer(t), "&default_query_exec_mode=exec")
		},
		"ReleasedGrants": func(t *testing.T, b *inboxkit.Bundle) *pgxpool.Pool {
			t.Helper()
			pool := b.AsApplication(t)
			b.Exec(t, `REVOKE UPDATE (paused_at, resumed_at, paused_by, pause_reason) ON consumers FROM `+pool.Config().ConnConfig.User)
			return pool
		},
	}
	for name, pool := range pools {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			b := inboxkit.SetupQuiet(t)
			in := b.Pausable(t, pool(t, b), inboxkit.Effect, inbox.Config{})
			inboxkit.ProcessAll(t, in, inboxkit.Message("before"))

			b.Pause(t)
			awaitRefusal(t, in)
			_, err := in.Process(t.Context(), inboxkit.Message("evt_1"))
			require.EqualError(t, err, `handle message "evt_1" for consumer "shipping": paused by an operator`)
			results, err := in.ProcessBatch(t.Context(), inboxkit.DistinctKeys(2))
			require.ErrorIs(t, err, inbox.ErrOutage)
			require.ErrorIs(t, results[1].Err, inbox.ErrOutage)
			require.True(t, in.Stats().Paused)
			require.Equal(t, 1, b.Count(t, `SELECT count(*) FROM processed_messages`))

			b.Resume(t)
			testkit.Await(t, "a handled message", func() bool {
				_, err := in.Process(t.Context(), inboxkit.Message("evt_1"))
				return err == nil
			})
			require.False(t, in.Stats().Paused)
			b.RequireNothingSpent(t, in)
		})
	}
}

// A call is in progress when the pause begins. Neither its quick retry nor the rest of its batch starts.
func TestPause_EndsACallInProgress(t *testing.T) {
	t.Parallel()

	b, h := inboxkit.SetupQuiet(t), &failsOnce{fail: make(chan struct{})}
	in := b.Pausable(t, b.Pool, h.handle, inbox.Config{Workers: 1, MaxBatch: 1, HandlerTimeout: time.Minute, Lease: 5 * time.Minute})
	inboxkit.Works(t, in)
	answered := make(chan []inbox.Result, 1)
	go func() {
		results, _ := in.ProcessBatch(t.Context(), []*handler.Message{inboxkit.Message("retried"), inboxkit.Message("next")})
		answered <- results
	}()
	testkit.Await(t, "a running handler", func() bool { return h.runs.Load() == 1 })
	b.Pause(t)
	inboxkit.AwaitPausedBy(t, in, "operator")

	close(h.fail)

	for _, r := range <-answered {
		require.ErrorIs(t, r.Err, inbox.ErrOutage)
	}
	require.Zero(t, b.Count(t, `SELECT count(*) FROM effects`))
}

// Webhooks get status 200 and wait in the inbox, also those that Accept would handle at once. So does a replay.
func TestPause_WebhooksAndReplaysWait(t *testing.T) {
	t.Parallel()

	b := inboxkit.SetupQuiet(t)
	var r inboxkit.Refusing
	in := b.Pausable(t, b.Pool, r.Handle, inbox.Config{})
	inboxkit.ProcessAll(t, in, inboxkit.Message("before"))
	r.Fixed.Store(true)
	b.Pause(t)
	awaitRefusal(t, in)

	inboxkit.Receive(t, in, webhook.Stripe(inboxkit.ProviderSecret), webhook.Config{Endpoint: "stored"})
	inboxkit.Receive(t, nil, webhook.Stripe(inboxkit.ProviderSecret), webhook.Config{Endpoint: "at-once", Accept: in.Process})
	outcome, err := in.Replay(t.Context(), b.Letters(t)[0].ID)
	require.NoError(t, err)
	require.Equal(t, handler.Stored, outcome)
	require.Equal(t, 3, b.Count(t, `SELECT count(*) FROM inbox_messages WHERE lease_owner IS NULL AND attempts = 0`))
	require.Zero(t, b.Count(t, `SELECT count(*) FROM effects`))

	inboxkit.Works(t, in)
	b.Resume(t)
	testkit.Await(t, "an empty inbox", func() bool { return b.InboxRows(t) == 0 })
	require.Equal(t, 3, b.Count(t, `SELECT count(*) FROM effects`))
}

// After the resume, a webhook that Accept would handle at once must not overtake those of the pause.
func TestPause_WebhooksKeepTheirOrder(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	for name, ordering := range map[string]inbox.Ordering{"BestEffort": inbox.BestEffort, "Strict": inbox.Strict} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			b := inboxkit.SetupQuiet(t)
			in := b.Pausable(t, b.Pool, inboxkit.Effect, inbox.Config{Ordering: ordering})
			send := func(endpoint, key string) {
				keyOf := func(*handler.Message) []byte { return []byte(key) }
				inboxkit.Receive(t, nil, webhook.Stripe(inboxkit.ProviderSecret), webhook.Config{Endpoint: endpoint, Key: keyOf, Accept: in.Process})
			}
			inboxkit.ProcessAll(t, in, inboxkit.Message("before"))
			b.Pause(t)
			awaitRefusal(t, in)
			send("paid", "order-1")
			b.Resume(t)
			testkit.Await(t, "the resume", func() bool {
				_, err := in.Process(t.Context(), inboxkit.Message("before"))
				return err == nil
			})

			send("refunded", "order-1")
			send("other", "order-2")

			require.Equal(t, 2, b.InboxRows(t), "only the webhooks of the first order wait")
			inboxkit.Works(t, in)
			testkit.Await(t, "an empty inbox", func() bool { return b.InboxRows(t) == 0 })
			send("closed", "order-1")
			require.Equal(t, 5, b.Count(t, `SELECT count(*) FROM effects`))
		})
	}
}

// A pause lasts longer than the retention. A purge would make the messages in the broker too old.
func TestPause_HoldsThePurge(t *testing.T) {
	t.Parallel()

	b, cfg := inboxkit.SetupQuiet(t), inbox.Config{Retention: 2 * inboxkit.Day}
	purge := func() int64 {
		purged, err := inboxkit.PurgeOnce(t.Context(), b.Pausable(t, b.Pool, inboxkit.Effect, cfg))
		require.NoError(t, err)
		return purged
	}
	require.NoError(t, b.Inbox(t, inboxkit.Effect, cfg).Ready(t.Context()))
	b.InsertRecords(t, "shipping", "old-", 1, "4 days")

	b.Pause(t)
	require.Zero(t, purge())
	b.Resume(t)
	require.Zero(t, purge())
	outcome, err := b.Inbox(t, inboxkit.Effect, cfg).Process(t.Context(), inboxkit.Old("waited", 3*inboxkit.Day))
	require.NoError(t, err)
	require.Equal(t, handler.Processed, outcome)

	b.Exec(t, `UPDATE consumers SET resumed_at = now() - interval '7 hours'`)
	require.EqualValues(t, 1, purge())
}

// A pause and a gate's outage end independently. No message tests the gate during the pause.
func TestPause_BesideAGate(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	for _, first := range []string{"PauseEndsFirst", "GateRecoversFirst"} {
		t.Run(first, func(t *testing.T) {
			t.Parallel()

			b, p := inboxkit.SetupQuiet(t), inboxkit.NewProvider(breaker.Config{})
			in := b.Pausable(t, b.Pool, p.Handle, p.Gated())
			b.Pause(t)
			src := &inboxkit.Pausing{Scripted: inboxkit.NewScripted()}
			r := inboxkit.StartSource(t, in, src, src.Scripted)
			p.GoesDown()
			inboxkit.AwaitPausedBy(t, in, "dependency", "operator")
			calls := p.Calls.Load()
			require.NoError(t, r.Sink.Deliver(t.Context(), src.Delivery(inboxkit.Message("evt_1"), nil)))
			testkit.Await(t, "a due trial", func() bool { return p.Breaker.RetryIn() == 0 })

			if first == "PauseEndsFirst" {
				b.Resume(t)
				inboxkit.AwaitPausedBy(t, in, "dependency")
				testkit.Await(t, "a trial", func() bool { return p.Calls.Load() > calls })
				p.Down.Store(false)
			} else {
				p.Down.Store(false)
				testkit.Await(t, "another user of the breaker", func() bool {
					_ = p.Breaker.Do(t.Context(), func(context.Context) error { return nil })
					return p.Breaker.State() == breaker.Closed
				})
				inboxkit.AwaitPausedBy(t, in, "operator")
				require.True(t, src.Paused.Load())
				require.Equal(t, calls, p.Calls.Load())
				b.Resume(t)
			}

			testkit.Await(t, "a settled message", func() bool { return src.Answer("evt_1") == "settled" })
			r.Stop()
			require.NoError(t, r.Wait(t))
			b.RequireNothingSpent(t, in)
		})
	}
}

// While the pause cannot be read, a paused process stays paused and a working one works.
func TestPause_UnreadableKeepsTheLastState(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	for name, wantErr := range map[string]error{"Paused": inbox.ErrOutage, "Working": nil} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			b, log := inboxkit.SetupQuiet(t), &testkit.Log{}
			in := b.Pausable(t, b.Pool, inboxkit.Effect, inbox.Config{Logger: log.Logger(slog.LevelWarn)})
			inboxkit.Works(t, in)
			if wantErr != nil {
				b.Pause(t)
				inboxkit.AwaitPausedBy(t, in, "operator")
			}

			b.Exec(t, `ALTER TABLE consumers RENAME paused_at TO unreadable`)
			testkit.Await(t, "a warning", func() bool { return log.Has("could not read whether an operator has paused") })

			_, err := in.Process(t.Context(), inboxkit.Message("evt_1"))
			require.ErrorIs(t, err, wantErr)
		})
	}
}

// After a restore, the end of the outage was logged as "intake resumed", although another
// cause kept intake paused. Only the last cause that ends may say so.
func TestPause_OnlyTheLastCauseLogsTheResume(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	for _, first := range []string{"dependency recovered", "resumed by an operator"} {
		t.Run(first, func(t *testing.T) {
			t.Parallel()

			b, log, p := inboxkit.SetupQuiet(t), &testkit.Log{}, inboxkit.NewProvider(breaker.Config{})
			cfg := p.Gated()
			cfg.Logger = log.Logger(slog.LevelInfo)
			in := b.Pausable(t, b.Pool, p.Handle, cfg)
			defer inboxkit.Runs(t, in, memory.NewSource(memory.NewQueue("payments")))()
			awaitLog := func(text string) { testkit.Await(t, text, func() bool { return log.Has(text) }) }
			ends := []func(){
				func() {
					p.Down.Store(false)
					testkit.Await(t, "a closed breaker", func() bool {
						return p.Breaker.Do(t.Context(), func(context.Context) error { return nil }) == nil && p.Breaker.State() == breaker.Closed
					})
				},
				func() { b.Resume(t) },
			}
			if first == "resumed by an operator" {
				slices.Reverse(ends)
			}
			p.GoesDown()
			b.Pause(t)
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
