package calls_test

import (
	"context"
	"fmt"
	"net/http"
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/breaker"
	"github.com/semel-go/semel/dedup/calls"
	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/tables/callstore"
	"github.com/semel-go/semel/internal/testkit/services"
)

// The provider charges, its answer is lost, and it refuses the repeat.
// The call goes to an operator, and a replay does not charge again.
func TestAnswer_RepeatRefused(t *testing.T) {
	t.Parallel()

	for _, status := range []int{400, 401, 404, 422} {
		t.Run(strconv.Itoa(status), func(t *testing.T) {
			t.Parallel()

			b, g := setup(t), newGateway(t, reply{}, reply{status: status})
			in, letter := b.workUntilDead(t, g.charge, calls.Options{KeyTTL: hour}, 0)

			outcome, err := in.Replay(t.Context(), letter.ID)

			require.NoError(t, err)
			require.Equal(t, 1, g.charges())
			require.Equal(t, handler.Dead, outcome)
			require.Equal(t, dlq.CallUnknown, letter.Reason)
		})
	}
}

// An operator retries a call with an unknown outcome, and the provider refuses it.
// The outcome of the first attempt is still unknown.
func TestAnswer_RetryRefused(t *testing.T) {
	t.Parallel()

	b := setup(t)
	b.unknown(t)
	require.Len(t, b.resolve(t, callstore.Resolution{Decision: callstore.Retry}), 1)
	b.provider.fails = []error{handler.Permanent(errReset)}

	_, err := b.do(t, calls.Options{KeyTTL: hour})

	require.ErrorIs(t, err, handler.ErrCallUnknown)
	require.Len(t, b.resolve(t, callstore.Resolution{Decision: callstore.NotDone}), 1, "an answered attempt is not in progress")
}

// The HTTP client resends a request whose answer was lost, within one attempt.
// The error of the second request proves nothing about the first.
func TestAnswer_ResentByClient(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	t.Run("Refused", func(t *testing.T) {
		t.Parallel()

		b, g := setup(t), newGateway(t, reply{}, reply{status: 422})
		g.client = &http.Client{Transport: &http.Transport{MaxConnsPerHost: 1}}
		_, err := g.charge(t.Context(), "") // net/http resends only on a reused connection
		require.NoError(t, err)

		_, err = b.doWith(t, g.charge, calls.Options{KeyTTL: hour})

		require.ErrorIs(t, err, handler.ErrCallUnknown)
	})
	t.Run("NotSent", func(t *testing.T) {
		t.Parallel()

		b, g := setup(t), newGateway(t, reply{}, reply{})

		_, err := b.doWith(t, func(ctx context.Context, key string) ([]byte, error) {
			_, err := g.charge(ctx, key)
			return nil, unsent{err}
		}, calls.Options{KeyTTL: hour})

		require.Error(t, err)
		require.Equal(t, row{State: "started", Generation: 1, Attempts: 1, Sent: true}, b.row(t))
	})
}

// A repeat cannot resolve the call, and the provider can be asked.
// The ledger sends nothing while the lost attempt may be in progress, and asks afterwards.
//
// The provider answers the repeat with 409 "already exists".
// The ledger asks too, and keeps the key if the answer is No.
func TestAnswer_ProviderIsAsked(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	refused, stored := reply{status: 422}, reply{status: 500, replayed: true}
	conflict := reply{status: 409, body: `{"error":"already exists"}`}
	tests := []struct {
		name   string
		repeat reply
		lookup lookup
		state  string
	}{
		{name: "RefusedYes", repeat: refused, lookup: lookup{answer: calls.Yes}, state: "done"},
		{name: "RefusedNo", repeat: refused, lookup: lookup{answer: calls.No}, state: "failed"},
		{name: "RefusedUnclear", repeat: refused, state: "unknown"},
		{name: "RefusedError", repeat: refused, lookup: lookup{err: errReset}, state: "started"},
		{name: "DuplicateNo", repeat: reply{status: 422, body: `{"errorCode":"704"}`}, lookup: lookup{answer: calls.No}, state: "unknown"},
		{name: "ConflictYes", repeat: conflict, lookup: lookup{answer: calls.Yes}, state: "done"},
		{name: "ConflictNo", repeat: conflict, lookup: lookup{answer: calls.No}, state: "started"},
		{name: "ConflictUnclear", repeat: conflict, state: "unknown"},
		{name: "StoredYes", repeat: stored, lookup: lookup{answer: calls.Yes}, state: "done"},
		{name: "StoredNo", repeat: stored, lookup: lookup{answer: calls.No}, state: "unknown"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			b, g, o := setup(t), newGateway(t, reply{}, tt.repeat), calls.Adyen()
			o.Timeout, o.WasItDone = 3*hour, tt.lookup.ask
			_, err := b.doWith(t, g.charge, o)
			require.Error(t, err)
			for range 3 {
				_, err = b.doWith(t, g.charge, o)
				require.True(t, handler.IsInFlight(err), err)
			}
			require.Empty(t, tt.lookup.asked)
			require.Equal(t, 2, b.row(t).Attempts)
			b.age(t, 4*hour)

			_, err = b.doWith(t, g.charge, o)

			require.Equal(t, tt.state, b.row(t).State, err)
			require.Equal(t, tt.state == "failed" || tt.state == "unknown", handler.IsPermanent(err))
			require.Len(t, tt.lookup.asked, 1)
			require.Equal(t, 1, g.charges())
		})
	}
}

// The provider stores an error under the key and sends it for every repeat.
// The attempts count, the message reaches an operator, and the breaker stays closed.
func TestAnswer_StoredError(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	tests := []struct {
		name     string
		repeat   reply
		reason   dlq.Reason
		attempts int
	}{
		{name: "Marked500", repeat: reply{status: 500, replayed: true}, reason: dlq.CallUnknown, attempts: 2},
		{name: "Marked503", repeat: reply{status: 503, replayed: true}, reason: dlq.CallUnknown, attempts: 2},
		{name: "Marked409", repeat: reply{status: 409, replayed: true}, reason: dlq.CallUnknown, attempts: 2},
		{name: "Unmarked500", repeat: reply{status: 500}, reason: dlq.Exhausted, attempts: 5},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			b, g := setup(t), newGateway(t, reply{status: 500}, tt.repeat)

			_, letter := b.workUntilDead(t, g.charge, calls.Options{KeyTTL: hour}, 0)

			require.Equal(t, tt.reason, letter.Reason)
			require.EqualValues(t, tt.attempts, letter.Attempts)
			require.Equal(t, tt.attempts, b.row(t).Attempts)
			require.Zero(t, g.breaker.Stats().Opened)
			require.Equal(t, 1, g.charges())
		})
	}
}

// Three keys get a 500, which opens the breaker.
// A marked stored reply closes it, and an unmarked 500 still counts as an outage.
func TestAnswer_StoredErrorAsTrial(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	for marked, want := range map[bool]breaker.State{true: breaker.Closed, false: breaker.Open} {
		b, g := setup(t), newGateway(t, reply{status: 500}, reply{status: 500, replayed: marked})
		for i := range 3 {
			b.msg = &handler.Message{ID: fmt.Sprint("evt_", i)}
			_, err := b.doWith(t, g.charge, calls.Options{KeyTTL: hour})
			require.Error(t, err)
		}
		require.Equal(t, breaker.Open, g.breaker.State())

		_, err := b.doWith(t, g.charge, calls.Options{KeyTTL: hour})

		require.Equal(t, want, g.breaker.State())
		require.Equal(t, marked, breaker.Of(err) == nil)
	}
}
