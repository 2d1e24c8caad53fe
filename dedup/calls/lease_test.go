package calls_test

import (
	"context"
	"log/slog"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/dedup/calls"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/tables/callstore"
	"github.com/semel-go/semel/internal/testkit/services"
)

// outcome holds the results of a Do in another goroutine.
type outcome struct {
	result []byte
	err    error
}

// frozen simulates a stalled process: it starts a call that returns only when
// thaw is called.
func (b *testBundle) frozen(t *testing.T, o calls.Options, result []byte, err error) (thaw func() outcome) {
	t.Helper()
	sent, answers, done := make(chan struct{}), make(chan struct{}), make(chan outcome, 1)
	go func() {
		result, err := b.ledger.Do(b.context(context.Background()), b.msg, step, func(context.Context, string) ([]byte, error) {
			close(sent)
			<-answers
			return result, err
		}, o)
		done <- outcome{result, err}
	}()
	select {
	case <-sent:
	case <-time.After(time.Minute):
		t.Fatal("the call was not sent")
	}
	return func() outcome {
		close(answers)
		return <-done
	}
}

func TestLease_Held(t *testing.T) {
	t.Parallel()

	b := setup(t)
	thaw := b.frozen(t, calls.Options{KeyTTL: hour}, []byte("invoice 7"), nil)

	_, err := b.do(t, calls.Options{KeyTTL: hour})
	require.ErrorIs(t, err, calls.ErrInProgress)
	require.True(t, handler.IsInFlight(err))

	require.NoError(t, thaw().err)
	result, err := b.do(t, calls.Options{KeyTTL: hour})
	require.NoError(t, err)
	require.Equal(t, "invoice 7", string(result))
	require.Empty(t, b.provider.requests())
}

// Of many concurrent copies in several processes, only one makes the call.
func TestLease_ManyAtOnce(t *testing.T) {
	t.Parallel()

	b := setup(t)
	var made atomic.Int64
	once := func(context.Context, string) ([]byte, error) {
		made.Add(1)
		return []byte("invoice 7"), nil
	}
	ledgers := []*calls.Ledger{b.ledger, b.newLedger(t), b.newLedger(t)}
	var waiting sync.WaitGroup
	results := make([]outcome, 30)
	for i := range results {
		waiting.Go(func() {
			for {
				r, err := ledgers[i%len(ledgers)].Do(b.context(context.Background()), b.msg, step, once, calls.Options{KeyTTL: calls.NoKeys})
				results[i] = outcome{r, err}
				if !handler.IsInFlight(err) {
					return
				}
			}
		})
	}
	waiting.Wait()
	for _, r := range results {
		require.NoError(t, r.err)
		require.Equal(t, "invoice 7", string(r.result))
	}
	require.Equal(t, int64(1), made.Load())
}

// After a crash, other workers wait until the lease expires.
func TestLease_AfterACrash(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t, func(cfg *calls.Config) { cfg.Lease = time.Minute })
	thaw := b.frozen(t, calls.Options{KeyTTL: hour}, nil, errReset) // stalled until the test ends
	defer thaw()

	b.age(t, 59*time.Second)
	_, err := b.do(t, calls.Options{KeyTTL: hour})
	require.ErrorIs(t, err, calls.ErrInProgress)
	b.age(t, time.Second)
	_, err = b.do(t, calls.Options{KeyTTL: hour})
	require.NoError(t, err)
	require.Equal(t, row{State: "done", Generation: 1, Attempts: 2, Sent: true}, b.row(t))
}

// A worker takes over the lease of a stalled process. Then both get an answer.
func TestLease_LateOwner(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	done := func(b *testBundle) calls.Func { return b.provider.call }
	tests := []struct {
		name   string
		next   func(b *testBundle) calls.Func // the new owner's call, made before the late answer
		result []byte                         // the late answer
		err    error
		want   string // the late owner's result
		is     error
		state  string
	}{
		{name: "BothDone", next: done, result: []byte("late"), want: "invoice 1", state: "done"}, // one result for both
		{name: "LateDone", next: fails(errReset), result: []byte("late"), want: "late", state: "done"},
		{name: "LateDoneAfterUnknown", next: fails(handler.ErrCallUnknown), result: []byte("late"), want: "late", state: "done"},
		{name: "LateRefusal", next: done, err: handler.Permanent(errReset), is: calls.ErrInProgress, state: "done"},
		{name: "LateRefusalOfUnknown", next: fails(errReset), err: handler.Permanent(errReset), is: calls.ErrInProgress, state: "started"},
		{name: "LateUnknown", next: done, err: handler.ErrCallUnknown, is: calls.ErrInProgress, state: "done"},
		{name: "LateError", next: done, err: errReset, is: errReset, state: "done"},
		{name: "LateDoneAfterARefusal", next: fails(handler.Permanent(errReset)), result: []byte("late"), want: "late", state: "done"}, // it was done after all
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			b := setup(t, func(cfg *calls.Config) { cfg.Logger = slog.New(slog.DiscardHandler) })
			thaw := b.frozen(t, calls.Options{KeyTTL: hour}, tt.result, tt.err)
			b.age(t, callTime)
			_, _ = b.doWith(t, tt.next(b), calls.Options{KeyTTL: hour})

			late := thaw()

			require.Equal(t, tt.state, b.row(t).State)
			if tt.is != nil {
				require.ErrorIs(t, late.err, tt.is)
				require.False(t, handler.IsPermanent(late.err), "a late owner must not dead-letter the message")
				return
			}
			require.NoError(t, late.err)
			require.Equal(t, tt.want, string(late.result))
			result, err := b.result(t)
			require.NoError(t, err)
			require.Equal(t, tt.want, string(result))
		})
	}
}

func fails(err error) func(*testBundle) calls.Func {
	return func(*testBundle) calls.Func {
		return func(context.Context, string) ([]byte, error) { return nil, err }
	}
}

// The late answer arrives during the new owner's call. Both owners return it.
func TestLease_LateAnswerDuringTheNextCall(t *testing.T) {
	t.Parallel()

	b := setup(t)
	thaw := b.frozen(t, calls.Options{KeyTTL: hour}, []byte("late"), nil)
	b.age(t, callTime)
	thawNext := b.frozen(t, calls.Options{KeyTTL: hour}, []byte("next"), nil)

	require.Equal(t, outcome{result: []byte("late")}, thaw())
	require.Equal(t, outcome{result: []byte("late")}, thawNext())
}

// An operator's decision takes precedence over a late answer.
func TestLease_OperatorWins(t *testing.T) {
	t.Parallel()

	tests := []struct {
		name  string
		r     callstore.Resolution
		late  []byte
		err   error
		want  string
		state string
	}{
		{name: "Done", r: callstore.Resolution{Decision: callstore.WasDone, Result: []byte("manual")}, late: []byte("late"), want: "manual", state: "done"},
		{name: "NotDone", r: callstore.Resolution{Decision: callstore.NotDone}, late: []byte("late"), state: "failed"},
		{name: "Retry", r: callstore.Resolution{Decision: callstore.Retry}, late: []byte("late"), want: "late", state: "done"}, // the retry becomes unnecessary
		{name: "DoneRefused", r: callstore.Resolution{Decision: callstore.WasDone}, err: handler.Permanent(errReset), state: "done"},
		{name: "RetryRefused", r: callstore.Resolution{Decision: callstore.Retry}, err: handler.Permanent(errReset), state: "ready"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			b := setup(t, func(cfg *calls.Config) { cfg.Logger = slog.New(slog.DiscardHandler) })
			thaw := b.frozen(t, calls.Options{KeyTTL: hour}, tt.late, tt.err)
			require.Empty(t, b.resolve(t, tt.r), "it is in progress")
			b.age(t, callTime)
			require.Len(t, b.resolve(t, tt.r), 1)

			late := thaw()

			require.Equal(t, tt.state, b.row(t).State)
			if tt.want == "" {
				require.True(t, handler.IsInFlight(late.err))
				require.False(t, handler.IsPermanent(late.err))
				return
			}
			require.NoError(t, late.err)
			require.Equal(t, tt.want, string(late.result))
		})
	}
}

// An operator resolves a call as done, and the provider's answer arrives afterwards. Only a success confirms
// the call, so that no later decision can say that it was not done.
func TestLease_LateSuccessConfirmsTheOperator(t *testing.T) {
	t.Parallel()

	for name, answer := range map[string]error{"Success": nil, "Refusal": handler.Permanent(errReset)} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			b := setup(t, func(cfg *calls.Config) { cfg.Logger = slog.New(slog.DiscardHandler) })
			thaw := b.frozen(t, calls.Options{KeyTTL: hour}, []byte("late"), answer)
			b.age(t, callTime)
			require.Len(t, b.resolve(t, callstore.Resolution{Decision: callstore.WasDone, Result: []byte("manual")}), 1)

			thaw()

			call, err := b.store().Load(t.Context(), b.Pool, b.ref())
			require.NoError(t, err)
			require.Equal(t, answer != nil, call.Facts.DoneByOperator)
			require.True(t, call.Facts.Entered, "the result can still be replaced")
		})
	}
}

// A process that stalled between the intent and the call sends nothing, because
// another worker may have taken over.
func TestLease_StalledBeforeCall(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	stops := func(cfg *calls.Config) {
		cfg.Trace = func(_ context.Context, p calls.Point, _ calls.Call) {
			for began := time.Now(); p == calls.BeforeCall && time.Since(began) < 20*time.Millisecond; {
				<-time.After(time.Millisecond)
			}
		}
	}
	b := setup(t, stops)

	_, err := b.do(t, calls.Options{KeyTTL: hour, Timeout: 10 * time.Millisecond})

	require.True(t, handler.IsInFlight(err))
	require.ErrorContains(t, err, "process stalled for")
	require.Empty(t, b.provider.requests())
	require.Equal(t, row{State: "ready", Generation: 1, Attempts: 1}, b.row(t))
}

// A process stalls before the intent until the key has expired. It must not
// repeat the call, even if no other worker took over.
func TestLease_StalledBeforeIntent(t *testing.T) {
	t.Parallel()

	b := setup(t)
	b.lost(t, calls.Options{KeyTTL: hour})
	intents := 0
	b.ledger = b.newLedger(t, func(cfg *calls.Config) {
		cfg.Trace = func(_ context.Context, p calls.Point, _ calls.Call) {
			if p != calls.BeforeIntent {
				return
			}
			intents++
			if intents == 2 { // the lease is held
				b.age(t, 25*hour)
			}
		}
	})

	_, err := b.do(t, calls.Options{KeyTTL: hour})

	require.ErrorIs(t, err, calls.ErrInProgress)
	require.Len(t, b.provider.requests(), 1)
	_, err = b.do(t, calls.Options{KeyTTL: hour})
	require.ErrorIs(t, err, handler.ErrCallUnknown)
	require.Len(t, b.provider.requests(), 1)
}

// A process that loses its lease during WasItDone sends nothing.
func TestLease_LostWhileAsking(t *testing.T) {
	t.Parallel()

	b := setup(t)
	asking, answers := make(chan struct{}), make(chan struct{})
	slow := calls.Options{KeyTTL: calls.NoKeys, WasItDone: func(context.Context, calls.Call) ([]byte, calls.Answer, error) {
		close(asking)
		<-answers
		return nil, calls.No, nil
	}}
	b.lost(t, slow)
	b.age(t, callTime)
	done := make(chan outcome, 1)
	go func() {
		result, err := b.ledger.Do(b.context(context.Background()), b.msg, step, b.provider.call, slow)
		done <- outcome{result, err}
	}()
	<-asking
	b.age(t, callTime)
	_, err := b.do(t, calls.Options{KeyTTL: calls.NoKeys, WasItDone: (&lookup{answer: calls.No}).ask})
	require.NoError(t, err)
	close(answers)

	late := <-done
	require.ErrorIs(t, late.err, calls.ErrInProgress)
	require.Len(t, b.provider.requests(), 2)
}

func TestTrace(t *testing.T) {
	t.Parallel()

	var points []calls.Point
	b := setup(t, func(cfg *calls.Config) {
		cfg.Trace = func(_ context.Context, p calls.Point, c calls.Call) {
			if c.Step == step {
				points = append(points, p)
			}
		}
	})
	once := []calls.Point{calls.BeforeIntent, calls.AfterIntent, calls.BeforeCall, calls.AfterAnswer, calls.BeforeResult, calls.AfterResult}

	b.lost(t, calls.Options{KeyTTL: hour})
	require.Equal(t, once, points)
	points = nil
	_, err := b.do(t, calls.Options{KeyTTL: hour})
	require.NoError(t, err)
	require.Equal(t, append([]calls.Point{calls.BeforeIntent}, once...), points)
	points = nil
	_, err = b.do(t, calls.Options{KeyTTL: hour})
	require.NoError(t, err)
	require.Equal(t, once[:1], points)

	b.msg, points = &handler.Message{ID: "evt_2"}, nil
	_, err = b.do(t, calls.Options{AskFirst: true, WasItDone: (&lookup{answer: calls.No}).ask})
	require.NoError(t, err)
	require.Equal(t, append([]calls.Point{calls.BeforeIntent, calls.BeforeAsk}, once...), points)
}
