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
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/transports/memory"
)

var (
	errUnavailable = errors.New("503 service unavailable")
	errBadRequest  = errors.New("500 for this message")
)

// provider is an external service behind a breaker.
type provider struct {
	breaker *breaker.Breaker
	down    atomic.Bool
	poison  atomic.Value // id of a message that always gets status 500
	calls   atomic.Int64 // calls that passed the breaker
}

func newProvider(cfg breaker.Config) *provider {
	if cfg.OpenFor == 0 {
		cfg.OpenFor, cfg.OpenMax = 20*time.Millisecond, 100*time.Millisecond
	}
	p := &provider{breaker: breaker.New("invoices", cfg)}
	p.poison.Store("")
	return p
}

func (p *provider) call(ctx context.Context, msg *handler.Message) error {
	return p.breaker.Do(ctx, func(context.Context) error {
		p.calls.Add(1)
		switch {
		case p.down.Load():
			return errUnavailable
		case p.poison.Load() == msg.ID:
			return errBadRequest
		}
		return nil
	})
}

// handle calls the provider in the handler.
func (p *provider) handle(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
	if err := p.call(ctx, msg); err != nil {
		return err
	}
	return effect(ctx, tx, msg)
}

// goesDown makes the provider fail and opens the breaker with another
// consumer's calls.
func (p *provider) goesDown() {
	p.down.Store(true)
	for p.breaker.State() == breaker.Closed {
		_ = p.call(context.Background(), message("other-consumer"))
	}
	p.calls.Store(0)
}

// publish adds n numbered messages to queue.
func publish(t *testing.T, queue *memory.Queue, from, n int) {
	t.Helper()
	for i := range n {
		require.NoError(t, queue.Publish(t.Context(), []*handler.Message{message(fmt.Sprint("evt_", from+i))})[0])
	}
}

// requireNothingSpent requires that there are no failed attempts or dead
// letters.
func (b *testBundle) requireNothingSpent(t *testing.T, in *inbox.Inbox) {
	t.Helper()
	require.Zero(t, in.Stats().FailedAttempts)
	require.Zero(t, b.count(t, `SELECT count(*) FROM inbox_messages WHERE attempts > 0 OR first_failed_at IS NOT NULL`))
	require.Empty(t, b.letters(t))
}

// An open breaker spends no attempt, in the handler or in Prepare. Only
// messages that need the dependency wait, without an open transaction. They
// make one trial call at a time.
func TestDependency_Unavailable(t *testing.T) {
	t.Parallel()

	for _, where := range []string{"Handler", "Prepare"} {
		t.Run(where, func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			p := newProvider(breaker.Config{})
			p.goesDown()
			needs := func(msg *handler.Message) bool { return msg.ID[len(msg.ID)-1] == '0' }
			log := &lines{}
			cfg := inbox.Config{Workers: 4, Logger: slog.New(slog.NewTextHandler(log, nil))}
			h := effect
			if where == "Handler" {
				h = func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
					if needs(msg) {
						return p.handle(ctx, tx, msg)
					}
					return effect(ctx, tx, msg)
				}
			} else {
				cfg.Prepare = func(ctx context.Context, msg *handler.Message) error {
					if needs(msg) {
						return p.call(ctx, msg)
					}
					return nil
				}
			}
			in := b.inbox(t, h, cfg)
			queue := memory.NewQueue("payments")
			publish(t, queue, 0, 100)
			stop := runs(t, in, memory.NewSource(queue))
			require.Eventually(t, func() bool { return b.count(t, `SELECT count(*) FROM effects`) == 90 }, deadline, tick, "other messages continue")
			require.Eventually(t, func() bool { return p.calls.Load() > 3 && in.Stats().Running == 0 }, deadline, tick, "trial calls are made")
			require.Equal(t, 10, in.Stats().Waiting)
			require.False(t, in.Stats().Paused)
			require.Empty(t, in.Stats().GatesClosed)
			require.Eventually(t, func() bool { // between two trials
				return b.count(t, `SELECT count(*) FROM pg_stat_activity WHERE application_name = $1 AND state LIKE 'idle in transaction%'`, b.Schema) == 0
			}, deadline, tick)
			b.requireNothingSpent(t, in)

			p.down.Store(false)
			require.NoError(t, queue.Wait(t.Context()))
			stop()
			require.Equal(t, 100, b.count(t, `SELECT count(*) FROM effects`))
			require.Equal(t, 1, b.effects(t, "evt_0"))
			b.requireNothingSpent(t, in)
			require.True(t, log.has("level=WARN", "its messages wait", "dependency=invoices"))
			require.True(t, log.has("level=INFO", "its messages resume", "dependency=invoices"))
		})
	}
}

// If the retry budget of a closed breaker is exhausted, the message waits
// briefly.
func TestDependency_BudgetSpent(t *testing.T) {
	t.Parallel()

	for _, how := range []string{"Run", "Process"} {
		t.Run(how, func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			p := newProvider(breaker.Config{})
			var refusals atomic.Int64
			in := b.inbox(t, func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
				if refusals.Add(1) <= 3 {
					return &breaker.OpenError{Breaker: p.breaker, RetryIn: time.Millisecond, Err: breaker.ErrBudget}
				}
				return p.handle(ctx, tx, msg)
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
			require.Equal(t, 1, b.effects(t, "evt_1"))
			b.requireNothingSpent(t, in)
		})
	}
}

// A drain immediately returns the messages that wait for a dependency.
func TestDependency_Drain(t *testing.T) {
	t.Parallel()

	b := setup(t)
	p := newProvider(breaker.Config{OpenFor: time.Hour})
	p.goesDown()
	in := b.inbox(t, p.handle, inbox.Config{DrainTimeout: time.Hour})
	src := newScripted()
	r := start(t, in, src)
	for i := range 20 {
		require.NoError(t, r.sink.Deliver(t.Context(), src.delivery(keyed(fmt.Sprint("evt_", i), fmt.Sprint(i%4)), nil)))
	}
	require.Eventually(t, func() bool { s := in.Stats(); return s.Waiting == 20 && s.Running == 0 }, deadline, tick)
	r.stop()
	require.NoError(t, r.wait(t))
	for i := range 20 {
		require.Equal(t, inbox.ErrDraining.Error(), src.answer(fmt.Sprint("evt_", i)))
	}
	b.requireNothingSpent(t, in)
}

// A source can revoke a message that waits for a dependency.
func TestDependency_Revoked(t *testing.T) {
	t.Parallel()

	b := setup(t)
	p := newProvider(breaker.Config{OpenFor: time.Hour})
	p.goesDown()
	in := b.inbox(t, p.handle, inbox.Config{})
	src := newScripted()
	r := start(t, in, src)
	revoked := make(chan struct{})
	require.NoError(t, r.sink.Deliver(t.Context(), src.delivery(message("evt_1"), revoked)))
	require.Eventually(t, func() bool { s := in.Stats(); return s.Waiting == 1 && s.Running == 0 }, deadline, tick)
	close(revoked)
	require.Eventually(t, func() bool { return src.answer("evt_1") == inbox.ErrRevoked.Error() }, deadline, tick)
	r.stop()
	require.NoError(t, r.wait(t))
}

// Crash suspects run one at a time. While one waits for a dependency, another
// may run, but they never overlap.
func TestDependency_Suspect(t *testing.T) {
	t.Parallel()

	b := setup(t)
	p := newProvider(breaker.Config{})
	p.goesDown()
	second, release := make(chan struct{}), make(chan struct{})
	var running, together atomic.Int64
	in := b.inbox(t, func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		together.Store(max(together.Load(), running.Add(1)))
		defer running.Add(-1)
		if msg.ID == "evt_1" {
			return p.handle(ctx, tx, msg)
		}
		close(second)
		<-release
		return effect(ctx, tx, msg)
	}, inbox.Config{})
	src := newScripted()
	r := start(t, in, src)
	deliver := func(id string) {
		msg := message(id)
		msg.Origin.Redelivered = true
		b.exec(t, `INSERT INTO attempt_journal (consumer_id, message_id) VALUES (consumer_id('shipping'), message_id($1))`, id)
		require.NoError(t, r.sink.Deliver(t.Context(), src.delivery(msg, nil)))
	}

	deliver("evt_1")
	require.Eventually(t, func() bool { s := in.Stats(); return s.Waiting == 1 && s.Running == 0 }, deadline, tick)
	deliver("evt_2")
	select {
	case <-second:
	case <-time.After(deadline):
		t.Fatal("evt_2 waits for a dependency that it does not need")
	}
	p.down.Store(false)
	require.Eventually(t, func() bool { return p.breaker.RetryIn() == 0 }, deadline, tick)
	close(release)
	for _, id := range []string{"evt_1", "evt_2"} {
		require.Eventually(t, func() bool { return src.answer(id) == "settled" }, deadline, tick)
	}
	require.Equal(t, int64(1), together.Load())
	require.Zero(t, b.count(t, `SELECT count(*) FROM attempt_journal`))
	r.stop()
	require.NoError(t, r.wait(t))
}

// A waiting stored message keeps its lease, so other workers do not treat it as
// abandoned.
func TestDependency_LeaseIsKept(t *testing.T) {
	t.Parallel()

	b := setup(t)
	p := newProvider(breaker.Config{OpenFor: 2 * time.Second})
	p.goesDown()
	cfg := inbox.Config{Lease: 300 * time.Millisecond}
	in := b.inbox(t, p.handle, cfg)
	_, err := in.Store(t.Context(), message("evt_1"))
	require.NoError(t, err)
	stop := works(t, in)
	require.Eventually(t, func() bool { s := in.Stats(); return s.Waiting == 1 && s.Running == 0 }, deadline, tick)
	other := b.inbox(t, func(context.Context, pgx.Tx, *handler.Message) error { return errors.New("taken by another worker") }, cfg)
	works(t, other)
	p.down.Store(false)
	require.Eventually(t, func() bool { return b.effects(t, "evt_1") == 1 }, deadline, tick)
	require.Zero(t, other.Stats().FailedAttempts)
	stop()
}

// A trial call exits its goroutine, panics, times out or ignores its deadline.
// The consumer continues with the next trial.
func TestDependency_TrialEndsBadly(t *testing.T) {
	t.Parallel()

	tests := []struct {
		name string
		call func(ctx context.Context, release <-chan struct{}) error
	}{
		{name: "Goexit", call: func(context.Context, <-chan struct{}) error { runtime.Goexit(); return nil }},
		{name: "Panic", call: func(context.Context, <-chan struct{}) error { panic("no") }},
		{name: "Hangs", call: func(ctx context.Context, _ <-chan struct{}) error { <-ctx.Done(); return ctx.Err() }},
		{name: "Stuck", call: func(_ context.Context, release <-chan struct{}) error { <-release; return errUnavailable }},
	}
	for _, tt := range tests {
		for _, gate := range []bool{true, false} {
			t.Run(fmt.Sprintf("%s/Gate=%t", tt.name, gate), func(t *testing.T) {
				t.Parallel()

				b := setup(t)
				p := newProvider(breaker.Config{OpenFor: 20 * time.Millisecond, OpenMax: 50 * time.Millisecond, TrialTimeout: 400 * time.Millisecond})
				p.goesDown()
				p.down.Store(false)
				release := make(chan struct{})
				var trials atomic.Int64
				cfg := inbox.Config{Workers: 3, HandlerTimeout: 300 * time.Millisecond, WatchdogGrace: 100 * time.Millisecond, QuickAttempts: 5}
				if gate {
					cfg.Gates = []*breaker.Breaker{p.breaker}
				}
				in := b.inbox(t, func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
					err := p.breaker.Do(ctx, func(ctx context.Context) error {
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
				close(release)
				require.Eventually(t, func() bool { return in.Stats().Stuck == 0 }, deadline, tick)
				stop()
				require.Equal(t, 20, b.count(t, `SELECT count(*) FROM effects`))
				require.Empty(t, b.letters(t))
			})
		}
	}
}
