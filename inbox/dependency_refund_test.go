package inbox_test

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/breaker"
	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/transports/memory"
)

// The attempts that opened a breaker are refunded. This includes permanent
// errors, such as those after a change of credentials.
func TestDependency_FailuresThatOpenedIt(t *testing.T) {
	t.Parallel()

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
			p := newProvider(breaker.Config{Failures: tt.failures})
			cfg := tt.cfg
			cfg.Workers = 4
			if tt.gate {
				cfg.Gates = p.gated().Gates
			}
			in := b.inbox(t, func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
				if err := p.call(ctx, msg); err != nil {
					return tt.mark(err)
				}
				return effect(ctx, tx, msg)
			}, cfg)
			p.down.Store(true)
			queue := memory.NewQueue("payments")
			publish(t, queue, 0, 50)
			stop := runs(t, in, memory.NewSource(queue))
			require.Eventually(t, func() bool {
				return p.calls.Load() > 10 && in.Stats().Running <= 1 && in.Stats().FailedAttempts < int64(tt.failures)
			}, deadline, tick)
			require.Zero(t, b.inboxRows(t))
			require.Empty(t, b.letters(t))
			p.down.Store(false)
			require.NoError(t, queue.Wait(t.Context()))
			stop()
			require.Equal(t, 50, b.count(t, `SELECT count(*) FROM effects`))
			b.requireNothingSpent(t, in)
		})
	}
}

// Attempts fail and are counted while the breaker is closed. The last one opens
// it, and all are refunded. Without a breaker, the message would be a dead
// letter.
func TestDependency_QuickAttemptsGivenBack(t *testing.T) {
	t.Parallel()

	b := setup(t)
	p := newProvider(breaker.Config{Failures: 3})
	in := b.inbox(t, p.handle, inbox.Config{QuickAttempts: 3})
	p.down.Store(true)
	_, err := in.Process(t.Context(), message("evt_1"))
	require.ErrorIs(t, err, inbox.ErrOutage)
	require.ErrorIs(t, err, errUnavailable)
	require.EqualValues(t, 3, p.calls.Load())
	b.requireNothingSpent(t, in)
	require.Len(t, b.events.kinds(inbox.AttemptFailed), 2)

	p.down.Store(false)
	require.Eventually(t, func() bool {
		outcome, err := in.Process(t.Context(), message("evt_1"))
		return err == nil && outcome == handler.Processed
	}, deadline, tick)
	require.Equal(t, 1, b.effects(t, "evt_1"))
}

// A message is stored after failed calls, just before the breaker opens. When
// its retry meets the open breaker, those attempts are refunded, also in its
// row. Unrelated failures, and failures before the breaker last closed, still
// count.
func TestDependency_RefundsStoredAttempts(t *testing.T) {
	t.Parallel()

	b := setup(t)
	p := newProvider(breaker.Config{Failures: 3})
	var own atomic.Bool
	own.Store(true)
	errOwn := errors.New("invalid order")
	in := b.inbox(t, func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		if own.Swap(false) {
			return errOwn
		}
		return p.handle(ctx, tx, msg)
	}, inbox.Config{QuickAttempts: 3, Retry: inbox.Retry{Attempts: 8, Delay: time.Hour, MaxDelay: time.Hour}})
	p.down.Store(true)
	outcome, err := in.Process(t.Context(), message("evt_1")) // one unrelated failure, then two failed calls
	require.NoError(t, err)
	require.Equal(t, handler.Stored, outcome)
	require.Equal(t, 3, b.count(t, `SELECT attempts FROM inbox_messages`))
	require.EqualValues(t, 3, in.Stats().FailedAttempts)

	p.goesDown()
	stop := works(t, in)
	b.exec(t, `UPDATE inbox_messages SET ready_at = clock_timestamp()`)
	require.Eventually(t, func() bool { return b.count(t, `SELECT attempts FROM inbox_messages`) == 1 }, deadline, tick)
	require.EqualValues(t, 1, in.Stats().FailedAttempts)
	require.Equal(t, 1, b.count(t, `SELECT count(*) FROM inbox_messages WHERE first_failed_at IS NOT NULL AND lease_owner IS NOT NULL`))

	p.down.Store(false)
	require.Eventually(t, func() bool { return b.inboxRows(t) == 0 }, deadline, tick)
	stop()
	require.Equal(t, 1, b.effects(t, "evt_1"))
}

// A message fails on a dependency, then with an unrelated final error. It still
// waits for the dependency, and its dead letter counts only the unrelated
// failures.
func TestDependency_UnrelatedFinalError(t *testing.T) {
	t.Parallel()

	for _, mark := range []func(error) error{handler.Permanent, func(err error) error { return err }} {
		b := setup(t)
		p := newProvider(breaker.Config{OpenFor: 20 * time.Millisecond})
		var attempts atomic.Int64
		in := b.inbox(t, func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
			switch attempts.Add(1) {
			case 1:
				p.down.Store(true)
				return p.call(ctx, msg)
			case 2:
				p.goesDown()
			}
			return mark(errors.New("invalid order"))
		}, inbox.Config{QuickAttempts: 2, Retry: inbox.Retry{Attempts: 2}})
		queue := memory.NewQueue("payments")
		publish(t, queue, 1, 1)
		stop := runs(t, in, memory.NewSource(queue))
		require.NoError(t, queue.Wait(t.Context()))
		stop()
		require.EqualValues(t, 3, attempts.Load(), "the handler ran once more")
		letter := b.letters(t)[0]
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

	b := setup(t)
	p := newProvider(breaker.Config{Failures: 3})
	p.poison.Store("poison")
	in := b.inbox(t, p.handle, inbox.Config{Workers: 4, QuickAttempts: 2, Retry: inbox.Retry{Attempts: 4, Delay: time.Millisecond, MaxDelay: 20 * time.Millisecond}})
	queue := memory.NewQueue("payments")
	stop := runs(t, in, memory.NewSource(queue))
	require.NoError(t, queue.Publish(t.Context(), []*handler.Message{message("poison")})[0])
	sent := 0
	for ; b.count(t, `SELECT count(*) FROM dead_letters`) == 0; sent += 10 {
		publish(t, queue, sent, 10)
		require.NoError(t, queue.Wait(t.Context()))
	}
	stop()
	letter := b.letters(t)[0]
	require.Equal(t, dlq.Exhausted, letter.Reason)
	require.Equal(t, 4, letter.Attempts)
	require.Contains(t, letter.Errors[0], errBadRequest.Error())
	require.Equal(t, sent, b.count(t, `SELECT count(*) FROM effects`))
}

// Without a breaker, an Unavailable error is a failed attempt.
func TestDependency_NoBreaker(t *testing.T) {
	t.Parallel()

	b := setup(t)
	in := b.inbox(t, func(context.Context, pgx.Tx, *handler.Message) error { return handler.Unavailable(errUnavailable) }, inbox.Config{})
	outcome, err := in.Process(t.Context(), message("evt_1"))
	require.NoError(t, err)
	require.Equal(t, handler.Dead, outcome)
	require.Equal(t, 3, b.letters(t)[0].Attempts)
}

// A provider in maintenance sends Retry-After. The quick attempts still run and
// open the breaker, which honours the delay. Otherwise each attempt could run
// in another process, and the message be exhausted before any breaker opened.
func TestDependency_RetryAfter(t *testing.T) {
	t.Parallel()

	b := setup(t)
	p := newProvider(breaker.Config{})
	p.down.Store(true)
	in := b.inbox(t, func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		if err := p.handle(ctx, tx, msg); err != nil {
			return handler.Unavailable(handler.RetryAfter(time.Hour, err))
		}
		return nil
	}, inbox.Config{Workers: 1, QuickDelay: time.Millisecond, QuickMaxDelay: 5 * time.Millisecond})
	queue := memory.NewQueue("payments")
	publish(t, queue, 0, 2)
	stop := runs(t, in, memory.NewSource(queue))
	require.Eventually(t, func() bool { return p.calls.Load() > 5 && in.Stats().Waiting == 2 }, deadline, tick)
	require.Zero(t, b.inboxRows(t))

	p.down.Store(false)
	require.NoError(t, queue.Wait(t.Context()))
	stop()
	require.Equal(t, 2, b.count(t, `SELECT count(*) FROM effects`))
	b.requireNothingSpent(t, in)
}
