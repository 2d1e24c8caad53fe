package inbox_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"runtime"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/breaker"
	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/inboxkit"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/transports/memory"
)

// publish adds n numbered messages to queue.
func publish(t *testing.T, queue *memory.Queue, from, n int) {
	t.Helper()
	for i := range n {
		require.NoError(t, queue.Publish(t.Context(), []*handler.Message{message(fmt.Sprint("evt_", from+i))})[0])
	}
}

// An open breaker spends no attempt, in the handler or in Prepare. Only
// messages that need the dependency wait, without an open transaction. They
// make one trial call at a time.
func TestDependency_Unavailable(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	for _, where := range []string{"Handler", "Prepare"} {
		t.Run(where, func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			p := inboxkit.NewProvider(breaker.Config{})
			p.GoesDown()
			needs := func(msg *handler.Message) bool { return msg.ID[len(msg.ID)-1] == '0' }
			log := &testkit.Log{}
			cfg := inbox.Config{Held: inbox.HeldInMemory, Workers: 4, Logger: slog.New(slog.NewTextHandler(log, nil))}
			h := effect
			if where == "Handler" {
				h = func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
					if needs(msg) {
						return p.Handle(ctx, tx, msg)
					}
					return effect(ctx, tx, msg)
				}
			} else {
				cfg.Prepare = func(ctx context.Context, msg *handler.Message) error {
					if needs(msg) {
						return p.Call(ctx, msg)
					}
					return nil
				}
			}
			in := b.Inbox(t, h, cfg)
			queue := memory.NewQueue("payments")
			publish(t, queue, 0, 100)
			stop := runs(t, in, memory.NewSource(queue))
			testkit.AwaitWithin(t, "the effects of the other messages", deadline, func() bool { return b.Count(t, `SELECT count(*) FROM effects`) == 90 })
			require.Eventually(t, func() bool { return p.Calls.Load() > 3 }, deadline, tick, "trial calls are made")
			require.Eventually(t, func() bool { s := in.Stats(); return s.Waiting == 10 && s.Running == 0 }, deadline, tick, "all ten wait between two trials")
			require.False(t, in.Stats().Paused)
			require.Empty(t, in.Stats().GatesClosed)
			testkit.AwaitWithin(t, "no open transaction", deadline, func() bool { // between two trials
				return b.Count(t, `SELECT count(*) FROM pg_stat_activity WHERE application_name = $1 AND state LIKE 'idle in transaction%'`, b.Schema) == 0
			})
			b.RequireNothingSpent(t, in)

			p.Down.Store(false)
			require.NoError(t, queue.Wait(t.Context()))
			stop()
			require.Equal(t, 100, b.Count(t, `SELECT count(*) FROM effects`))
			require.Equal(t, 1, b.Effects(t, "evt_0"))
			b.RequireNothingSpent(t, in)
			require.True(t, log.Has("level=WARN", "its messages are waiting", "dependency=invoices"))
			require.True(t, log.Has("level=INFO", "its messages resume", "dependency=invoices"))
		})
	}
}

// If the retry budget of a closed breaker is exhausted, the message waits
// briefly.
func TestDependency_BudgetSpent(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	for _, how := range []string{"Run", "Process"} {
		t.Run(how, func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			p := inboxkit.NewProvider(breaker.Config{})
			var refusals atomic.Int64
			in := b.Inbox(t, func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
				if refusals.Add(1) <= 3 {
					return &breaker.OpenError{Breaker: p.Breaker, RetryIn: time.Millisecond, Err: breaker.ErrBudget}
				}
				return p.Handle(ctx, tx, msg)
			}, inbox.Config{QuickAttempts: 3})
			if how == "Run" {
				queue := memory.NewQueue("payments")
				publish(t, queue, 1, 1)
				stop := runs(t, in, memory.NewSource(queue))
				require.NoError(t, queue.Wait(t.Context()))
				stop()
			} else {
				_, err := in.Process(t.Context(), message("evt_1"))
				require.NoError(t, err)
			}
			require.Equal(t, 1, b.Effects(t, "evt_1"))
			b.RequireNothingSpent(t, in)
		})
	}
}

// A drain immediately returns the messages that wait for a dependency.
func TestDependency_Drain(t *testing.T) {
	t.Parallel()

	b := setup(t)
	p := inboxkit.NewProvider(breaker.Config{OpenFor: time.Hour})
	p.GoesDown()
	in := b.Inbox(t, p.Handle, inbox.Config{Held: inbox.HeldInMemory, DrainTimeout: time.Hour})
	src := newScripted()
	r := start(t, in, src)
	for i := range 20 {
		require.NoError(t, r.Sink.Deliver(t.Context(), src.Delivery(keyed(fmt.Sprint("evt_", i), fmt.Sprint(i%4)), nil)))
	}
	require.Eventually(t, func() bool { s := in.Stats(); return s.Waiting == 20 && s.Running == 0 }, deadline, tick)
	r.Stop()
	require.NoError(t, r.Wait(t))
	for i := range 20 {
		require.Equal(t, inbox.ErrDraining.Error(), src.Answer(fmt.Sprint("evt_", i)))
	}
	b.RequireNothingSpent(t, in)
}

// A source can revoke a message that waits for a dependency.
func TestDependency_Revoked(t *testing.T) {
	t.Parallel()

	b := setup(t)
	p := inboxkit.NewProvider(breaker.Config{OpenFor: time.Hour})
	p.GoesDown()
	in := b.Inbox(t, p.Handle, inbox.Config{Held: inbox.HeldInMemory})
	src := newScripted()
	r := start(t, in, src)
	revoked := make(chan struct{})
	require.NoError(t, r.Sink.Deliver(t.Context(), src.Delivery(message("evt_1"), revoked)))
	require.Eventually(t, func() bool { s := in.Stats(); return s.Waiting == 1 && s.Running == 0 }, deadline, tick)
	close(revoked)
	require.Eventually(t, func() bool { return src.Answer("evt_1") == inbox.ErrRevoked.Error() }, deadline, tick)
	r.Stop()
	require.NoError(t, r.Wait(t))
}

// Crash suspects run one at a time. While one waits for a dependency, another
// may run, but they never overlap.
func TestDependency_Suspect(t *testing.T) {
	t.Parallel()

	b := setup(t)
	p := inboxkit.NewProvider(breaker.Config{})
	p.GoesDown()
	second, release := make(chan struct{}), make(chan struct{})
	var running, together atomic.Int64
	in := b.Inbox(t, func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		together.Store(max(together.Load(), running.Add(1)))
		defer running.Add(-1)
		if msg.ID == "evt_1" {
			return p.Handle(ctx, tx, msg)
		}
		close(second)
		<-release
		return effect(ctx, tx, msg)
	}, inbox.Config{Held: inbox.HeldInMemory})
	src := newScripted()
	r := start(t, in, src)
	deliver := func(id string) {
		msg := message(id)
		msg.Origin.Redelivered = true
		b.Exec(t, `INSERT INTO attempt_journal (consumer_id, message_id) VALUES (consumer_id('shipping'), message_id($1))`, id)
		require.NoError(t, r.Sink.Deliver(t.Context(), src.Delivery(msg, nil)))
	}

	deliver("evt_1")
	require.Eventually(t, func() bool { s := in.Stats(); return s.Waiting == 1 && s.Running == 0 }, deadline, tick)
	deliver("evt_2")
	select {
	case <-second:
	case <-time.After(deadline):
		t.Fatal("evt_2 waits for a dependency that it does not need")
	}
	p.Down.Store(false)
	require.Eventually(t, func() bool { return p.Breaker.RetryIn() == 0 }, deadline, tick)
	close(release)
	for _, id := range []string{"evt_1", "evt_2"} {
		require.Eventually(t, func() bool { return src.Answer(id) == "settled" }, deadline, tick)
	}
	require.Equal(t, int64(1), together.Load())
	require.Zero(t, b.Count(t, `SELECT count(*) FROM attempt_journal`))
	r.Stop()
	require.NoError(t, r.Wait(t))
}

// A waiting stored message keeps its lease, so other pollers do not treat it as
// abandoned.
func TestDependency_LeaseIsKept(t *testing.T) {
	t.Parallel()
	services.Long(t) // a stall of the machine lets the lease expire

	b := setup(t)
	p := inboxkit.NewProvider(breaker.Config{OpenFor: 2 * time.Second})
	p.GoesDown()
	cfg := inbox.Config{Held: inbox.HeldInMemory, Lease: 300 * time.Millisecond}
	in := b.Inbox(t, p.Handle, cfg)
	_, err := in.Store(t.Context(), message("evt_1"))
	require.NoError(t, err)
	stop := works(t, in)
	require.Eventually(t, func() bool { s := in.Stats(); return s.Waiting == 1 && s.Running == 0 }, deadline, tick)
	other := b.Inbox(t, func(context.Context, pgx.Tx, *handler.Message) error { return errors.New("taken by another worker") }, cfg)
	works(t, other)
	p.Down.Store(false)
	testkit.AwaitWithin(t, "the effect of evt_1", deadline, func() bool { return b.Effects(t, "evt_1") == 1 })
	require.Zero(t, other.Stats().FailedAttempts)
	stop()
}

// A trial call exits its goroutine, panics, times out or ignores its deadline.
// The consumer continues with the next trial.
func TestDependency_TrialEndsBadly(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	tests := []struct {
		name string
		call func(ctx context.Context, release <-chan struct{}) error
	}{
		{name: "Goexit", call: func(context.Context, <-chan struct{}) error { runtime.Goexit(); return nil }},
		{name: "Panic", call: func(context.Context, <-chan struct{}) error { panic("no") }},
		{name: "Hangs", call: func(ctx context.Context, _ <-chan struct{}) error { <-ctx.Done(); return ctx.Err() }},
		{name: "Stuck", call: func(_ context.Context, release <-chan struct{}) error { <-release; return inboxkit.ErrUnavailable }},
	}
	for _, tt := range tests {
		for _, gate := range []bool{true, false} {
			t.Run(fmt.Sprintf("%s/Gate=%t", tt.name, gate), func(t *testing.T) {
				t.Parallel()

				b := setup(t)
				p := inboxkit.NewProvider(breaker.Config{OpenFor: 20 * time.Millisecond, OpenMax: 50 * time.Millisecond, TrialTimeout: 400 * time.Millisecond})
				p.GoesDown()
				p.Down.Store(false)
				release := make(chan struct{})
				var trials atomic.Int64
				// On a busy machine, healthy handlers time out too. They must not run out of attempts.
				cfg := inbox.Config{Workers: 3, HandlerTimeout: 300 * time.Millisecond, WatchdogGrace: 100 * time.Millisecond, QuickAttempts: 50}
				if gate {
					cfg.Gates = []*breaker.Breaker{p.Breaker}
				}
				in := b.Inbox(t, func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
					err := p.Breaker.Do(ctx, func(ctx context.Context) error {
						if trials.Add(1) <= 2 {
							return tt.call(ctx, release)
						}
						return nil
					})
					if err != nil {
						return err
					}
					return effect(ctx, tx, msg)
				}, cfg)
				queue := memory.NewQueue("payments")
				publish(t, queue, 0, 20)
				stop := runs(t, in, memory.NewSource(queue))
				require.NoError(t, queue.Wait(t.Context()))
				testkit.AwaitWithin(t, "an empty inbox", deadline, func() bool { return b.InboxRows(t) == 0 })
				close(release)
				require.Eventually(t, func() bool { return in.Stats().Stuck == 0 }, deadline, tick)
				stop()
				require.Equal(t, 20, b.Count(t, `SELECT count(*) FROM effects`))
				require.Empty(t, b.Letters(t))
			})
		}
	}
}

// The attempts that opened a breaker are refunded. This includes permanent
// errors, such as those after a change of credentials.
func TestDependency_FailuresThatOpenedIt(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	tests := []struct {
		name     string
		failures uint32
		gate     bool
		mark     func(error) error
		cfg      inbox.Config
	}{
		{name: "Failed", failures: 3, mark: func(err error) error { return err }},
		{name: "FailedAtAGate", failures: 3, gate: true, mark: func(err error) error { return err }},
		{name: "Unavailable", failures: 3, mark: handler.Unavailable},
		{name: "Stored", failures: 1, mark: func(err error) error { return err }, cfg: inbox.Config{QuickAttempts: 1, Retry: retries}},
		{name: "Permanent", failures: 1, mark: handler.Permanent},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			p := inboxkit.NewProvider(breaker.Config{Failures: tt.failures})
			cfg := tt.cfg
			cfg.Workers, cfg.Held = 4, inbox.HeldInMemory
			if tt.gate {
				cfg.Gates = p.Gated().Gates
			}
			in := b.Inbox(t, func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
				if err := p.Call(ctx, msg); err != nil {
					return tt.mark(err)
				}
				return effect(ctx, tx, msg)
			}, cfg)
			p.Down.Store(true)
			queue := memory.NewQueue("payments")
			publish(t, queue, 0, 50)
			stop := runs(t, in, memory.NewSource(queue))
			require.Eventually(t, func() bool {
				return p.Calls.Load() > 10 && in.Stats().Running <= 1 && in.Stats().FailedAttempts < int64(tt.failures)
			}, deadline, tick)
			require.Zero(t, b.InboxRows(t))
			require.Empty(t, b.Letters(t))
			p.Down.Store(false)
			require.NoError(t, queue.Wait(t.Context()))
			stop()
			require.Equal(t, 50, b.Count(t, `SELECT count(*) FROM effects`))
			b.RequireNothingSpent(t, in)
		})
	}
}

// A call fails during an outage, and another call closes the breaker before the handler has returned.
// That failure used an attempt, and a permanent error became a dead letter.
func TestDependency_RecoversDuringTheAttempt(t *testing.T) {
	t.Parallel()

	marks := map[string]func(error) error{"Failed": func(err error) error { return err }, "Permanent": handler.Permanent}
	for name, mark := range marks {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			b, p := setup(t), inboxkit.NewProvider(breaker.Config{Failures: 1})
			in := b.Inbox(t, func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
				err := p.Handle(ctx, tx, msg)
				if err == nil {
					return nil
				}
				p.Down.Store(false)
				testkit.Await(t, "the recovery", func() bool {
					return p.Call(ctx, message("other")) == nil && p.Breaker.State() == breaker.Closed
				})
				return mark(err)
			}, inbox.Config{})
			p.Down.Store(true)

			requireOutcome(t, in, message("evt_1"), handler.Processed)
			b.RequireNothingSpent(t, in)
		})
	}
}

// An account's breaker is created by its first call. That is no recovery, so the failure counts.
func TestDependency_CreatedDuringTheAttempt(t *testing.T) {
	t.Parallel()

	b := setup(t)
	var calls atomic.Int64
	in := b.Inbox(t, func(ctx context.Context, _ pgx.Tx, msg *handler.Message) error {
		calls.Add(1)
		p := inboxkit.NewProvider(breaker.Config{})
		p.Down.Store(true)
		return handler.Permanent(p.Call(ctx, msg))
	}, inbox.Config{})

	requireOutcome(t, in, message("evt_1"), handler.Dead)
	require.EqualValues(t, 1, calls.Load())
}

// Attempts fail and are counted while the breaker is closed. The last one opens
// it, and all are refunded. Without a breaker, the message would be a dead
// letter.
func TestDependency_QuickAttemptsGivenBack(t *testing.T) {
	t.Parallel()

	b := setup(t)
	p := inboxkit.NewProvider(breaker.Config{Failures: 3})
	in := b.Inbox(t, p.Handle, inbox.Config{QuickAttempts: 3})
	p.Down.Store(true)
	_, err := in.Process(t.Context(), message("evt_1"))
	require.ErrorIs(t, err, inbox.ErrOutage)
	require.ErrorIs(t, err, inboxkit.ErrUnavailable)
	require.EqualValues(t, 3, p.Calls.Load())
	b.RequireNothingSpent(t, in)
	require.Len(t, b.Events.Kinds(inbox.AttemptFailed), 2)

	p.Down.Store(false)
	testkit.AwaitWithin(t, "a processed message", deadline, func() bool {
		outcome, err := in.Process(t.Context(), message("evt_1"))
		return err == nil && outcome == handler.Processed
	})
	require.Equal(t, 1, b.Effects(t, "evt_1"))
}

// A message is stored after failed calls, just before the breaker opens. When
// its retry meets the open breaker, those attempts are refunded, also in its
// row. Unrelated failures, and failures before the breaker last closed, still
// count.
func TestDependency_RefundsStoredAttempts(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	p := inboxkit.NewProvider(breaker.Config{Failures: 3})
	var own atomic.Bool
	own.Store(true)
	errOwn := errors.New("invalid order")
	in := b.Inbox(t, func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		if own.Swap(false) {
			return errOwn
		}
		return p.Handle(ctx, tx, msg)
	}, inbox.Config{QuickAttempts: 3, Retry: inbox.Retry{Attempts: 8, Delay: time.Hour, MaxDelay: time.Hour}})
	p.Down.Store(true)
	outcome, err := in.Process(t.Context(), message("evt_1")) // one unrelated failure, then two failed calls
	require.NoError(t, err)
	require.Equal(t, handler.Stored, outcome)
	require.Equal(t, 3, b.Count(t, `SELECT attempts FROM inbox_messages`))
	require.EqualValues(t, 3, in.Stats().FailedAttempts)

	p.GoesDown()
	stop := works(t, in)
	b.Exec(t, `UPDATE inbox_messages SET ready_at = clock_timestamp()`)
	testkit.AwaitWithin(t, "the refund of two attempts", deadline, func() bool { return b.Count(t, `SELECT attempts FROM inbox_messages`) == 1 })
	testkit.Await(t, "the refund in Stats", func() bool { return in.Stats().FailedAttempts == 1 })
	require.Equal(t, 1, b.Count(t, `SELECT count(*) FROM inbox_messages WHERE first_failed_at IS NOT NULL`))

	p.Down.Store(false)
	testkit.AwaitWithin(t, "an empty inbox", deadline, func() bool { return b.InboxRows(t) == 0 })
	stop()
	require.Equal(t, 1, b.Effects(t, "evt_1"))
}

// A message fails on a dependency, then with an unrelated final error. It still
// waits for the dependency, and its dead letter counts only the unrelated
// failures.
func TestDependency_UnrelatedFinalError(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	for _, mark := range []func(error) error{handler.Permanent, func(err error) error { return err }} {
		b := setup(t)
		p := inboxkit.NewProvider(breaker.Config{OpenFor: 20 * time.Millisecond})
		var attempts atomic.Int64
		in := b.Inbox(t, func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
			switch attempts.Add(1) {
			case 1:
				p.Down.Store(true)
				return p.Call(ctx, msg)
			case 2:
				p.GoesDown()
			}
			return mark(errors.New("invalid order"))
		}, inbox.Config{QuickAttempts: 2, Retry: inbox.Retry{Attempts: 2}})
		queue := memory.NewQueue("payments")
		publish(t, queue, 1, 1)
		stop := runs(t, in, memory.NewSource(queue))
		require.NoError(t, queue.Wait(t.Context()))
		testkit.AwaitWithin(t, "an empty inbox", deadline, func() bool { return b.InboxRows(t) == 0 })
		stop()
		require.EqualValues(t, 3, attempts.Load(), "the handler ran once more")
		letter := b.Letters(t)[0]
		require.Equal(t, "invalid order", letter.Errors[0])
		require.EqualValues(t, in.Stats().FailedAttempts, letter.Attempts)
		if letter.Reason == dlq.Permanent {
			require.Equal(t, 1, letter.Attempts)
		} else {
			require.Equal(t, 2, letter.Attempts)
		}
	}
}

// If only one message's calls fail, there is no outage. Its attempts count, and
// it becomes a dead letter.
func TestDependency_PoisonAmongOthers(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	p := inboxkit.NewProvider(breaker.Config{Failures: 3})
	p.Poison.Store("poison")
	in := b.Inbox(t, p.Handle, inbox.Config{Workers: 4, QuickAttempts: 2, Retry: inbox.Retry{Attempts: 4, Delay: time.Millisecond, MaxDelay: 20 * time.Millisecond}})
	queue := memory.NewQueue("payments")
	stop := runs(t, in, memory.NewSource(queue))
	require.NoError(t, queue.Publish(t.Context(), []*handler.Message{message("poison")})[0])
	sent := 0
	for ; b.Count(t, `SELECT count(*) FROM dead_letters`) == 0; sent += 10 {
		publish(t, queue, sent, 10)
		require.NoError(t, queue.Wait(t.Context()))
	}
	testkit.AwaitWithin(t, "an empty inbox", deadline, func() bool { return b.InboxRows(t) == 0 })
	stop()
	letter := b.Letters(t)[0]
	require.Equal(t, dlq.Exhausted, letter.Reason)
	require.Equal(t, 4, letter.Attempts)
	require.Contains(t, letter.Errors[0], inboxkit.ErrBadRequest.Error())
	require.Equal(t, sent, b.Count(t, `SELECT count(*) FROM effects`))
}

// Without a breaker, an Unavailable error is a failed attempt.
func TestDependency_NoBreaker(t *testing.T) {
	t.Parallel()

	b := setup(t)
	in := b.Inbox(t, func(context.Context, pgx.Tx, *handler.Message) error {
		return handler.Unavailable(inboxkit.ErrUnavailable)
	}, inbox.Config{})
	outcome, err := in.Process(t.Context(), message("evt_1"))
	require.NoError(t, err)
	require.Equal(t, handler.Dead, outcome)
	require.Equal(t, 3, b.Letters(t)[0].Attempts)
}

// A provider in maintenance sends Retry-After. The quick attempts still run and
// open the breaker, which honours the delay. Otherwise each attempt could run
// in another process, and the message be exhausted before any breaker opened.
func TestDependency_RetryAfter(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	p := inboxkit.NewProvider(breaker.Config{})
	p.Down.Store(true)
	in := b.Inbox(t, func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		if err := p.Handle(ctx, tx, msg); err != nil {
			return handler.Unavailable(handler.RetryAfter(time.Hour, err))
		}
		return nil
	}, inbox.Config{Held: inbox.HeldInMemory, Workers: 1, QuickDelay: time.Millisecond, QuickMaxDelay: 5 * time.Millisecond})
	queue := memory.NewQueue("payments")
	publish(t, queue, 0, 2)
	stop := runs(t, in, memory.NewSource(queue))
	require.Eventually(t, func() bool { return p.Calls.Load() > 5 && in.Stats().Waiting == 2 }, deadline, tick)
	require.Zero(t, b.InboxRows(t))

	p.Down.Store(false)
	require.NoError(t, queue.Wait(t.Context()))
	stop()
	require.Equal(t, 2, b.Count(t, `SELECT count(*) FROM effects`))
	b.RequireNothingSpent(t, in)
}
