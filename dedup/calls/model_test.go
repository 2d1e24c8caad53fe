package calls_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/dedup/calls"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/tables/callstore"
	"github.com/semel-go/semel/internal/testkit/services"
)

// modelProvider is a provider that has its own clock and loses answers.
type modelProvider struct {
	mu      sync.Mutex
	now     time.Duration
	keys    bool                     // supports idempotency keys, which last a day
	seen    map[string]time.Duration // first use of each key
	effects map[string]int           // by message
	number  map[string]int           // by key, or by message without key support
	numbers int
}

// work performs a request.
func (w *modelProvider) work(msg, key string) []byte {
	w.mu.Lock()
	defer w.mu.Unlock()
	if !w.keys {
		key = msg
	} else if at, known := w.seen[key]; known && w.now-at < 24*hour {
		return fmt.Appendf(nil, "%d", w.number[key])
	} else {
		w.seen[key] = w.now
	}
	w.effects[msg]++
	w.numbers++
	w.number[key] = w.numbers
	return fmt.Appendf(nil, "%d", w.numbers)
}

// done reports whether the message has had an effect.
func (w *modelProvider) done(msg string) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.effects[msg] > 0
}

// Each message has one effect after any sequence of faults: lost answers, lost
// requests, temporary refusals, stalled processes and expired keys.
func TestModel(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	kinds := []struct {
		name string
		keys bool
		o    func(w *modelProvider) calls.Options
	}{
		{name: "Keys", keys: true, o: func(*modelProvider) calls.Options { return calls.Stripe() }},
		{name: "KeysAndAsked", keys: true, o: func(w *modelProvider) calls.Options { return calls.Options{KeyTTL: hour, WasItDone: w.ask} }},
		{name: "AskedFirst", o: func(w *modelProvider) calls.Options { return calls.Options{AskFirst: true, WasItDone: w.ask} }},
		{name: "AskedAfterwards", o: func(w *modelProvider) calls.Options { return calls.Options{KeyTTL: calls.NoKeys, WasItDone: w.ask} }},
		{name: "OperatorOnly", o: func(*modelProvider) calls.Options { return calls.Options{KeyTTL: calls.NoKeys} }},
	}
	for _, kind := range kinds {
		t.Run(kind.name, func(t *testing.T) {
			t.Parallel()

			seed := rand.Uint64()
			t.Logf("seed %d", seed)
			r := rand.New(rand.NewPCG(seed, 0))
			w := &modelProvider{keys: kind.keys, seen: map[string]time.Duration{}, effects: map[string]int{}, number: map[string]int{}}
			b := setup(t, func(cfg *calls.Config) { cfg.Logger = slog.New(slog.DiscardHandler) })
			o := kind.o(w)
			const messages = 12
			var frozen []func() outcome
			pick := func() { b.msg = &handler.Message{ID: fmt.Sprintf("evt_%d", r.IntN(messages))} }
			pass := func(by time.Duration) {
				w.mu.Lock()
				w.now += by
				w.mu.Unlock()
				b.age(t, by)
			}
			for range services.Size(50, 250) {
				pick()
				switch n := r.IntN(10); {
				case n < 6:
					_, err := b.doWith(t, w.call(b.msg.ID, r.IntN(6)), o)
					if errors.Is(err, handler.ErrCallUnknown) && r.IntN(2) == 0 {
						b.resolveAsOperator(t, w)
					}
				case n < 7: // a process stalls after the provider performed its call
					msg := b.msg.ID
					if thaw, began := b.freezes(t, o, func(key string) []byte { return w.work(msg, key) }); began {
						frozen = append(frozen, thaw)
					}
				case n < 8 && len(frozen) > 0:
					_ = frozen[0]()
					frozen = frozen[1:]
				default:
					pass([]time.Duration{time.Second, callTime, hour, 23 * hour}[r.IntN(4)])
				}
			}
			for _, thaw := range frozen {
				_ = thaw()
			}
			for i := range messages { // finish without faults
				b.msg = &handler.Message{ID: fmt.Sprintf("evt_%d", i)}
				for range 4 {
					pass(callTime)
					_, err := b.doWith(t, w.call(b.msg.ID, 0), o)
					if errors.Is(err, handler.ErrCallUnknown) {
						b.resolveAsOperator(t, w)
						continue
					}
					require.NoError(t, err)
				}
				require.Equal(t, 1, w.effects[b.msg.ID], b.msg.ID)
				_, err := b.result(t)
				require.NoError(t, err)
			}
		})
	}
}

// call returns a request with the fault that how selects. 0 and 1 succeed.
func (w *modelProvider) call(msg string, how int) calls.Func {
	return func(_ context.Context, key string) ([]byte, error) {
		switch how {
		case 2: // the answer is lost
			w.work(msg, key)
			return nil, errReset
		case 3: // the request is lost
			return nil, errReset
		case 4: // refused, even if an earlier attempt did the work
			return nil, handler.Permanent(errReset)
		case 5:
			return nil, unsent{errReset}
		}
		return w.work(msg, key), nil
	}
}

func (w *modelProvider) ask(_ context.Context, c calls.Call) ([]byte, calls.Answer, error) {
	if w.done(c.Message) {
		return []byte("asked"), calls.Yes, nil
	}
	return nil, calls.No, nil
}

// resolveAsOperator resolves the call according to the provider's records.
func (b *testBundle) resolveAsOperator(t *testing.T, w *modelProvider) {
	t.Helper()
	d := callstore.NotDone
	if w.done(b.msg.ID) {
		d = callstore.WasDone
	}
	b.resolve(t, callstore.Resolution{Decision: d, By: "ann"})
}

// freezes starts a call that takes effect immediately and returns when thaw is
// called. began is false if Do made no call.
func (b *testBundle) freezes(t *testing.T, o calls.Options, work func(key string) []byte) (thaw func() outcome, began bool) {
	t.Helper()
	sent, answers, done := make(chan struct{}), make(chan struct{}), make(chan outcome, 1)
	ctx, msg := b.context(context.Background()), b.msg
	go func() {
		result, err := b.ledger.Do(ctx, msg, step, func(_ context.Context, key string) ([]byte, error) {
			result := work(key)
			close(sent)
			<-answers
			return result, nil
		}, o)
		done <- outcome{result, err}
	}()
	select {
	case <-sent:
		return func() outcome {
			close(answers)
			return <-done
		}, true
	case <-done:
		return nil, false
	}
}
