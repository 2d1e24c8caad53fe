package calls_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"runtime"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/dedup/calls"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/postgres/sqlstate"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/services"
)

// The provider performs the call and its answer is lost. The repeat has the
// same key.
func TestDo_AnswerLost(t *testing.T) {
	t.Parallel()

	b := setup(t)
	b.provider.fails, b.provider.works = []error{errReset}, true

	_, err := b.do(t, calls.Options{KeyTTL: hour})
	require.ErrorIs(t, err, errReset)
	require.ErrorContains(t, err, "has an unknown outcome")
	require.False(t, handler.IsPermanent(err) || handler.IsInFlight(err) || sqlstate.IsMarkedOutage(err))
	require.Equal(t, row{State: "started", Generation: 1, Attempts: 1, Sent: true}, b.row(t))

	result, err := b.do(t, calls.Options{KeyTTL: hour})
	require.NoError(t, err)
	require.Equal(t, "invoice 1", string(result))
	keys := b.provider.requests()
	require.Len(t, keys, 2)
	require.Equal(t, keys[0], keys[1])
	require.Equal(t, 1, b.provider.effects())
}

// A refusal is a known failure, so a retry of the message uses a new key.
func TestDo_Refused(t *testing.T) {
	t.Parallel()

	b := setup(t)
	refusal := handler.Permanent(errors.New("422: no such customer"))
	b.provider.fails = []error{refusal, errReset}

	_, err := b.do(t, calls.Options{KeyTTL: hour})
	require.ErrorIs(t, err, refusal)
	require.Equal(t, row{State: "failed", Generation: 1, Attempts: 1, Sent: true}, b.row(t))
	_, err = b.result(t)
	require.ErrorIs(t, err, calls.ErrNotDone)
	require.ErrorContains(t, err, "its state is failed")

	_, err = b.do(t, calls.Options{KeyTTL: hour})
	require.ErrorIs(t, err, errReset)
	require.Equal(t, row{State: "started", Generation: 2, Attempts: 2, Sent: true}, b.row(t))
	_, err = b.do(t, calls.Options{KeyTTL: hour})
	require.NoError(t, err)
	require.Equal(t, row{State: "done", Generation: 2, Attempts: 3, Sent: true}, b.row(t))

	keys := b.provider.requests()
	require.NotEqual(t, keys[0], keys[1])
	require.Equal(t, keys[1], keys[2])
}

// unsent is the error of a breaker: the provider has seen nothing.
type unsent struct{ error }

func (unsent) NotSent() bool { return true }

func TestDo_NotSent(t *testing.T) {
	t.Parallel()

	b := setup(t)
	open := unsent{errors.New("breaker is open")}
	none := calls.Options{KeyTTL: calls.NoKeys} // without keys, a sent call would go to an operator

	b.provider.fails = []error{fmt.Errorf("call provider: %w", open)}
	_, err := b.do(t, none)
	require.ErrorIs(t, err, open)
	require.Equal(t, row{State: "ready", Generation: 1, Attempts: 1}, b.row(t))

	b.provider.fails = []error{errReset}
	_, err = b.do(t, none)
	require.ErrorIs(t, err, errReset)
	require.Equal(t, row{State: "started", Generation: 1, Attempts: 2, Sent: true}, b.row(t))

	// An unsent attempt does not resolve the earlier attempt.
	b.provider.fails = []error{open}
	_, err = b.do(t, calls.Options{KeyTTL: hour})
	require.ErrorIs(t, err, open)
	require.Equal(t, row{State: "started", Generation: 1, Attempts: 3, Sent: true}, b.row(t))
	_, err = b.do(t, none)
	require.ErrorIs(t, err, handler.ErrCallUnknown)
}

// A refusal starts a new generation. An unsent attempt does not.
func TestDo_NotSentAfterRefusal(t *testing.T) {
	t.Parallel()

	b := setup(t)
	b.provider.fails = []error{handler.Permanent(errReset), unsent{errReset}, nil}
	for range 2 {
		_, err := b.do(t, calls.Options{KeyTTL: calls.NoKeys})
		require.Error(t, err)
	}
	require.Equal(t, row{State: "ready", Generation: 2, Attempts: 2}, b.row(t))

	_, err := b.do(t, calls.Options{KeyTTL: calls.NoKeys})

	require.NoError(t, err)
	keys := b.provider.requests()
	require.NotEqual(t, keys[0], keys[1])
	require.Equal(t, keys[1], keys[2])
}

// A call that does not return keeps its intent and releases its lease.
func TestDo_PanicAndGoexit(t *testing.T) {
	t.Parallel()

	for name, end := range map[string]func(){"Panic": func() { panic("boom") }, "Goexit": runtime.Goexit} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			done := make(chan any)
			go func() {
				defer close(done)
				defer func() { _ = recover() }()
				_, _ = b.doWith(t, func(context.Context, string) ([]byte, error) {
					end()
					return nil, nil
				}, calls.Options{KeyTTL: hour})
			}()
			<-done

			require.Equal(t, row{State: "started", Generation: 1, Attempts: 1, Sent: true}, b.row(t))
			_, err := b.do(t, calls.Options{KeyTTL: hour})
			require.NoError(t, err)
		})
	}
}

func TestDo_Timeout(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	slow := func(ctx context.Context, _ string) ([]byte, error) {
		<-ctx.Done()
		require.Equal(t, calls.ErrTimeout, context.Cause(ctx))
		return nil, ctx.Err()
	}

	_, err := b.doWith(t, slow, calls.Options{KeyTTL: hour, Timeout: testkit.ShortTimeout})

	require.ErrorIs(t, err, calls.ErrTimeout)
	require.ErrorIs(t, err, context.DeadlineExceeded)
	require.Equal(t, row{State: "started", Generation: 1, Attempts: 1, Sent: true}, b.row(t))
	var noted string
	require.NoError(t, b.Pool.QueryRow(t.Context(), `SELECT error FROM calls`).Scan(&noted))
	require.Contains(t, noted, calls.ErrTimeout.Error())
	require.NotContains(t, noted, step, "the step has its own column")
}

// A cancellation leaves the outcome unknown.
func TestDo_Cancelled(t *testing.T) {
	t.Parallel()

	b := setup(t)
	ctx, cancel := context.WithCancel(t.Context())
	_, err := b.ledger.Do(b.context(ctx), b.msg, step, func(ctx context.Context, _ string) ([]byte, error) {
		cancel()
		<-ctx.Done()
		return nil, ctx.Err()
	}, calls.Options{KeyTTL: hour})
	require.ErrorIs(t, err, context.Canceled)
	require.Equal(t, row{State: "started", Generation: 1, Attempts: 1, Sent: true}, b.row(t), "the call stays started and its lease is released")

	// With a cancelled context, Do sends nothing.
	b.msg = &handler.Message{ID: "evt_2"}
	_, err = b.ledger.Do(b.context(ctx), b.msg, step, b.provider.call, calls.Options{KeyTTL: hour})
	require.ErrorIs(t, err, context.Canceled)
	require.Empty(t, b.provider.requests())
}

// A call whose result is too large is not repeated.
func TestDo_TooLarge(t *testing.T) {
	t.Parallel()

	b := setup(t, func(cfg *calls.Config) { cfg.MaxResult, cfg.Logger = 10, slog.New(slog.DiscardHandler) })
	var times int
	large := func(context.Context, string) ([]byte, error) {
		times++
		return []byte(strings.Repeat("secret ", 2)), nil
	}
	for range 2 {
		_, err := b.doWith(t, large, calls.Options{KeyTTL: hour})
		require.ErrorIs(t, err, calls.ErrNotKept)
		require.True(t, handler.IsPermanent(err))
		require.ErrorContains(t, err, "it has 14 bytes, at most 10 are allowed")
		require.NotContains(t, err.Error(), "secret")
	}
	require.Equal(t, 1, times)
	_, err := b.result(t)
	require.ErrorIs(t, err, calls.ErrNotKept)
	require.Equal(t, row{State: "done", Generation: 1, Attempts: 1, Sent: true}, b.row(t))
}

// An unavailable database is an outage, not a failure of the message.
func TestDo_Outage(t *testing.T) {
	t.Parallel()

	b := setup(t)
	closed := b.NewPool(t, 1)
	closed.Close()
	ledger, err := calls.New(closed, calls.Config{Schema: b.Schema})
	require.NoError(t, err)

	_, err = ledger.Do(b.context(t.Context()), b.msg, step, b.provider.call, calls.Options{KeyTTL: hour})

	require.True(t, sqlstate.IsMarkedOutage(err))
	require.Empty(t, b.provider.requests())
}

// The database is unavailable when the answer arrives. Do retries the write.
func TestDo_ResultWriteIsRetried(t *testing.T) {
	t.Parallel()

	b := setup(t)
	config, err := pgxpool.ParseConfig(b.URL)
	require.NoError(t, err)
	var refuse atomic.Bool
	var refused atomic.Int64
	config.PrepareConn = func(context.Context, *pgx.Conn) (bool, error) {
		if refuse.Load() && refused.Add(1) <= 2 {
			return true, errors.New("connection unavailable")
		}
		return true, nil
	}
	pool, err := pgxpool.NewWithConfig(t.Context(), config)
	require.NoError(t, err)
	defer pool.Close()
	b.ledger, err = calls.New(pool, calls.Config{Schema: b.Schema, Grace: time.Minute})
	require.NoError(t, err)

	result, err := b.doWith(t, func(ctx context.Context, key string) ([]byte, error) {
		refuse.Store(true)
		return b.provider.call(ctx, key)
	}, calls.Options{KeyTTL: hour})

	require.NoError(t, err)
	require.Equal(t, "invoice 1", string(result))
	require.Equal(t, int64(3), refused.Load())
	require.Equal(t, "done", b.row(t).State)
}
