package calls_test

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/dedup/calls"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/tables/callstore"
	"github.com/semel-go/semel/internal/testkit/codectest"
	"github.com/semel-go/semel/internal/testkit/services"
)

func (b *testBundle) store() callstore.Store { return callstore.New(b.Schema) }

func (b *testBundle) ref() callstore.Ref {
	return callstore.Ref{ConsumerID: dedup.ConsumerID(consumer), MessageID: dedup.MessageID(b.msg.ID), Step: step}
}

// resolve applies r to the call of the message.
func (b *testBundle) resolve(t *testing.T, r callstore.Resolution) []callstore.Ref {
	t.Helper()
	changed, err := b.store().Resolve(t.Context(), b.Pool, r, b.ref())
	require.NoError(t, err)
	return changed
}

// unknown creates a call in state Unknown.
func (b *testBundle) unknown(t *testing.T) {
	t.Helper()
	b.lost(t, calls.Options{KeyTTL: calls.NoKeys})
	b.age(t, callTime)
	_, err := b.do(t, calls.Options{KeyTTL: calls.NoKeys})
	require.ErrorIs(t, err, handler.ErrCallUnknown)
}

func TestResolve(t *testing.T) {
	t.Parallel()

	tests := []struct {
		name     string
		r        callstore.Resolution
		after    row
		want     string
		requests int
		sameKey  bool
		end      row
	}{
		{
			name: "DoneWithResult", r: callstore.Resolution{Decision: callstore.WasDone, Result: []byte("invoice 7"), By: "ann"},
			after: row{State: "done", Generation: 1, Attempts: 1, Sent: true}, want: "invoice 7", requests: 1,
		},
		{
			name: "Done", r: callstore.Resolution{Decision: callstore.WasDone, By: "ann"},
			after: row{State: "done", Generation: 1, Attempts: 1, Sent: true}, requests: 1,
		},
		{
			name: "NotDone", r: callstore.Resolution{Decision: callstore.NotDone, By: "ann"},
			after: row{State: "failed", Generation: 1, Attempts: 1, Sent: true}, want: "invoice 1", requests: 2,
			end: row{State: "done", Generation: 2, Attempts: 2, Sent: true},
		},
		{
			name: "Retry", r: callstore.Resolution{Decision: callstore.Retry, By: "ann"},
			after: row{State: "ready", Generation: 1, Attempts: 1, Sent: true}, want: "invoice 1", requests: 2, sameKey: true,
			end: row{State: "done", Generation: 1, Attempts: 2, Sent: true},
		},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			b.unknown(t)

			require.Equal(t, []callstore.Ref{b.ref()}, b.resolve(t, tt.r))
			require.Equal(t, tt.after, b.row(t))
			require.Empty(t, b.resolve(t, tt.r), "a second decision has no effect")
			r, err := b.store().Load(t.Context(), b.Pool, b.ref())
			require.NoError(t, err)
			require.Equal(t, "ann", r.ResolvedBy)

			result, err := b.do(t, calls.Options{KeyTTL: calls.NoKeys}) // the replay
			require.NoError(t, err)
			require.Equal(t, tt.want, string(result))
			require.Equal(t, tt.want == "", result == nil)
			keys := b.provider.requests()
			require.Len(t, keys, tt.requests)
			require.Equal(t, tt.requests == 1 || tt.sameKey, keys[0] == keys[len(keys)-1])
			if tt.end != (row{}) {
				require.Equal(t, tt.end, b.row(t))
			}
		})
	}
}

// Retry permits one more attempt. If that answer is lost too, the call returns
// to the operator.
func TestResolve_RetryIsForOneCall(t *testing.T) {
	t.Parallel()

	b := setup(t)
	b.unknown(t)
	require.Len(t, b.resolve(t, callstore.Resolution{Decision: callstore.Retry}), 1)
	none := calls.Options{KeyTTL: calls.NoKeys}

	b.provider.fails = []error{unsent{errReset}} // an unsent attempt does not use up the retry
	_, err := b.do(t, none)
	require.ErrorIs(t, err, unsent{errReset})
	b.lost(t, none)
	b.age(t, callTime)
	_, err = b.do(t, none)

	require.ErrorIs(t, err, handler.ErrCallUnknown)
	require.Len(t, b.provider.requests(), 3)
}

// Eight operators decide on the version that they have all seen, and only one of them succeeds.
func TestResolve_Concurrent(t *testing.T) {
	t.Parallel()

	b := setup(t)
	b.unknown(t)
	seen, err := b.store().Load(t.Context(), b.Pool, b.ref())
	require.NoError(t, err)
	var deciding sync.WaitGroup
	changed := make([]int, 8)
	for i := range changed {
		deciding.Go(func() {
			d := []callstore.Decision{callstore.WasDone, callstore.NotDone, callstore.Retry}[i%3]
			refs, err := b.store().Resolve(context.Background(), b.Pool, callstore.Resolution{Decision: d, Seen: seen.Version()}, b.ref())
			if err != nil {
				t.Error(err)
			}
			changed[i] = len(refs)
		})
	}
	deciding.Wait()
	sum := 0
	for _, n := range changed {
		sum += n
	}
	require.Equal(t, 1, sum)
}

// Resolve skips calls that are in progress or have a known outcome.
func TestResolve_EligibleStates(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	tests := []struct {
		name string
		make func(b *testBundle) error // the provider's answer
		age  time.Duration
		want bool
	}{
		{name: "InProgress", make: func(*testBundle) error { return errReset }, age: callTime - time.Second},
		{name: "Started", make: func(*testBundle) error { return errReset }, age: callTime, want: true},
		{name: "Done", make: func(*testBundle) error { return nil }, age: hour},
		{name: "Failed", make: func(*testBundle) error { return handler.Permanent(errReset) }, age: hour},
		{name: "Ready", make: func(*testBundle) error { return unsent{errReset} }, age: hour},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			b.provider.fails = []error{tt.make(b)}
			_, _ = b.do(t, calls.Options{KeyTTL: hour})
			b.age(t, tt.age)
			for _, d := range []callstore.Decision{callstore.NotDone, callstore.Retry, callstore.WasDone} {
				require.Equal(t, tt.want, len(b.resolve(t, callstore.Resolution{Decision: d})) == 1, d)
			}
		})
	}
	t.Run("NotFound", func(t *testing.T) {
		t.Parallel()
		require.Empty(t, setup(t).resolve(t, callstore.Resolution{Decision: callstore.WasDone}))
	})
}

// An operator can supply a result that was not kept, but cannot reopen a done
// call.
func TestResolve_ResultAfterwards(t *testing.T) {
	t.Parallel()

	b := setup(t, func(cfg *calls.Config) { cfg.MaxResult, cfg.Logger = 3, slog.New(slog.DiscardHandler) })
	_, err := b.do(t, calls.Options{KeyTTL: hour})
	require.ErrorIs(t, err, calls.ErrNotKept)

	require.Empty(t, b.resolve(t, callstore.Resolution{Decision: callstore.NotDone}))
	require.Empty(t, b.resolve(t, callstore.Resolution{Decision: callstore.Retry}))
	require.Len(t, b.resolve(t, callstore.Resolution{Decision: callstore.WasDone, Result: []byte("invoice 7")}), 1)

	result, err := b.do(t, calls.Options{KeyTTL: hour})
	require.NoError(t, err)
	require.Equal(t, "invoice 7", string(result))
	require.Len(t, b.provider.requests(), 1)
}

// An operator resolves a call as done, and leaves out the result that the handler needs. The result can be
// added once the message is a dead letter, and no process can be using the empty one.
func TestResolve_ResultLeftOut(t *testing.T) {
	t.Parallel()

	for name, leftOut := range map[string][]byte{"None": nil, "EmptyFile": {}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			b.provider.fails = []error{errors.New("connection reset")}
			_, err := b.do(t, calls.Options{KeyTTL: calls.NoKeys})
			require.Error(t, err)
			b.age(t, hour)
			require.Len(t, b.resolve(t, callstore.Resolution{Decision: callstore.WasDone, Result: leftOut}), 1)

			added := callstore.Resolution{Decision: callstore.WasDone, Result: []byte("invoice 7")}
			require.Empty(t, b.resolve(t, added))
			b.exec(t, `INSERT INTO dead_letters (consumer_id, message_id, fingerprint, reason) SELECT consumer_id, message_id, 1, 'permanent' FROM calls`)
			require.Empty(t, b.resolve(t, callstore.Resolution{Decision: callstore.WasDone}))
			require.Len(t, b.resolve(t, added), 1)

			result, err := b.do(t, calls.Options{KeyTTL: calls.NoKeys})
			require.NoError(t, err)
			require.Equal(t, "invoice 7", string(result))
			require.Len(t, b.provider.requests(), 1)
		})
	}
}

func TestResolve_InvalidResolution(t *testing.T) {
	t.Parallel()

	b := setup(t)
	tests := []struct {
		r    callstore.Resolution
		want string
	}{
		{callstore.Resolution{}, "unknown decision \"\": use done, not-done, retry or not-from-provider"},
		{callstore.Resolution{Decision: callstore.Retry, Result: []byte("x")}, "a result is only for a call that was done"},
		{callstore.Resolution{Decision: callstore.WasDone, Result: make([]byte, 1<<20+1)}, "the result has 1048577 bytes"},
		{callstore.Resolution{Decision: callstore.WasDone, By: strings.Repeat("x", 256)}, "operator name must be"},
		{callstore.Resolution{Decision: callstore.WasDone, By: "a\nb"}, "operator name must be"},
	}
	for _, tt := range tests {
		_, err := b.store().Resolve(t.Context(), b.Pool, tt.r, b.ref())
		require.ErrorContains(t, err, tt.want)
	}
}

func TestList(t *testing.T) {
	t.Parallel()

	b := setup(t)
	for _, m := range []struct {
		id  string
		err error
	}{{"done", nil}, {"failed", handler.Permanent(errReset)}, {"started", errReset}, {"unsent", unsent{errReset}}, {"unknown", handler.ErrCallUnknown}} {
		b.msg = &handler.Message{ID: m.id}
		b.provider.fails = []error{m.err}
		_, _ = b.do(t, calls.Options{KeyTTL: hour})
	}
	b.msg = &handler.Message{ID: "in progress"}
	thaw := b.frozen(t, calls.Options{KeyTTL: hour}, nil, nil)
	defer thaw()
	b.exec(t, `INSERT INTO dead_letters (consumer_id, message_id, message_text, fingerprint, reason, state)
		VALUES (consumer_id($1), message_id('unknown'), 'unknown', 1, 'call_unknown', 'open'), (consumer_id($1), message_id('unknown'), 'unknown', 2, 'mismatch', 'open')`, consumer)

	list := func(f callstore.Filter) (found []string) {
		records, err := b.store().List(t.Context(), b.Pool, f)
		require.NoError(t, err)
		for _, r := range records {
			require.Equal(t, consumer, r.Consumer)
			found = append(found, r.Message+" "+r.State.String())
		}
		return found
	}
	require.Equal(t, []string{"in progress started", "unknown unknown", "unsent ready", "started started", "failed failed", "done done"}, list(callstore.Filter{}))
	require.Equal(t, []string{"in progress started", "unknown unknown"}, list(callstore.Filter{Limit: 2, Consumer: consumer, Step: step}))
	require.Equal(t, []string{"unknown unknown", "started started"}, list(callstore.Filter{Open: true}))
	require.Equal(t, []string{"unknown unknown"}, list(callstore.Filter{State: callstore.Unknown}))
	require.Equal(t, []string{"failed failed"}, list(callstore.Filter{Message: "failed"}))
	require.Equal(t, []string{"failed failed"}, list(callstore.Filter{Message: dedup.MessageID("failed").String()}))
	require.Empty(t, list(callstore.Filter{Consumer: "shipping"}))
	require.Empty(t, list(callstore.Filter{Step: "other"}))
	_, err := b.store().List(t.Context(), b.Pool, callstore.Filter{Limit: -1})
	require.ErrorContains(t, err, "limit -1 must not be negative")

	n, err := b.store().CountUnknown(t.Context(), b.Pool)
	require.NoError(t, err)
	require.Equal(t, int64(1), n)

	b.msg = &handler.Message{ID: "unknown"}
	r, err := b.store().Load(t.Context(), b.Pool, b.ref())
	require.NoError(t, err)
	require.NotZero(t, r.LetterID)
	require.Equal(t, "open", r.LetterState)
	require.Contains(t, r.Error, handler.ErrCallUnknown.Error())
	b.msg = &handler.Message{ID: "nowhere"}
	_, err = b.store().Load(t.Context(), b.Pool, b.ref())
	require.ErrorIs(t, err, callstore.ErrNotFound)
}

// With a codec, the table holds no plaintext result.
func TestCodec(t *testing.T) {
	t.Parallel()

	keys := codectest.New("key-1")
	b := setup(t, func(cfg *calls.Config) { cfg.Codec = keys })
	_, err := b.do(t, calls.Options{KeyTTL: hour})
	require.NoError(t, err)

	raw, err := b.store().Load(t.Context(), b.Pool, b.ref())
	require.NoError(t, err)
	require.True(t, raw.Encoded)
	require.Equal(t, "key-1", raw.KeyID)
	require.NotContains(t, string(raw.Result), "invoice")
	read, err := b.store().WithCodec(keys).Load(t.Context(), b.Pool, b.ref())
	require.NoError(t, err)
	require.False(t, read.Encoded)
	require.Equal(t, "invoice 1", string(read.Result))
	for _, get := range []func() ([]byte, error){
		func() ([]byte, error) { return b.do(t, calls.Options{KeyTTL: hour}) },
		func() ([]byte, error) { return b.result(t) },
	} {
		keys.Add("key-2") // the old key is still needed
		result, err := get()
		require.NoError(t, err)
		require.Equal(t, "invoice 1", string(result))
		keys.Remove("key-1")
		_, err = get()
		require.ErrorIs(t, err, handler.ErrCodec)
		keys.Add("key-1")
	}

	// The ledger can decode a result that an operator supplied.
	b.msg = &handler.Message{ID: "evt_2"}
	b.unknown(t)
	changed, err := b.store().WithCodec(keys).Resolve(t.Context(), b.Pool, callstore.Resolution{Decision: callstore.WasDone, Result: []byte("invoice 7")}, b.ref())
	require.NoError(t, err)
	require.Len(t, changed, 1)
	result, err := b.result(t)
	require.NoError(t, err)
	require.Equal(t, "invoice 7", string(result))
}

// A codec failure does not cause a repeat of the call.
func TestCodec_CannotEncode(t *testing.T) {
	t.Parallel()

	keys := codectest.New("key-1")
	b := setup(t, func(cfg *calls.Config) { cfg.Codec, cfg.Logger = keys, slog.New(slog.DiscardHandler) })
	call := func(ctx context.Context, key string) ([]byte, error) {
		keys.Fail(errReset)
		return b.provider.call(ctx, key)
	}
	for range 2 {
		_, err := b.doWith(t, call, calls.Options{KeyTTL: hour})
		require.ErrorIs(t, err, calls.ErrNotKept)
	}
	require.Len(t, b.provider.requests(), 1)
}
