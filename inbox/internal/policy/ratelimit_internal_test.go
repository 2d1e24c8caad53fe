package policy

import (
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/breaker"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox/internal/result"
	"github.com/semel-go/semel/internal/provider/request"
)

func refusedFor(b *breaker.Breaker, wait time.Duration) error {
	return handler.RetryAfter(wait, request.RateLimited(&breaker.FailureError{Breaker: b, Err: errors.New("status 429")}))
}

func heldFor(b *breaker.Breaker, wait time.Duration) error {
	return handler.RetryAfter(wait, &breaker.OpenError{Breaker: b, RetryIn: wait, Err: request.ErrHeld})
}

// hiddenMarksError is like the ledger's error for a call that needs an operator: only errors.Is sees its cause.
type hiddenMarksError struct{ error }

func (e hiddenMarksError) Is(target error) bool { return errors.Is(e.error, target) }

func TestDecide_RateLimit(t *testing.T) {
	t.Parallel()

	b := breaker.New("bank", breaker.Config{})
	caller, open := Situation{Caller: Process}, Situation{Breakers: map[*breaker.Breaker]Breaker{b: {Open: true}}}
	tests := []struct {
		name string
		h    History
		r    result.Result
		s    Situation
		want Action
		work result.Work
	}{
		{name: "Refused", r: ofHandler(refusedFor(b, time.Minute)), want: Action{Kind: RetryInPlace, After: time.Minute, Prefer: true}},
		{name: "Held", r: ofHandler(heldFor(b, time.Minute)), want: Action{Kind: RetryInPlace, After: time.Minute}},
		{name: "BacksOff", h: History{limits: 30}, r: ofHandler(heldFor(b, 0)), want: Action{Kind: RetryInPlace, After: time.Second}},
		{name: "CallerWaitsBriefly", r: ofHandler(refusedFor(b, time.Second)), s: caller, want: Action{Kind: RetryHere, After: time.Second}},
		{name: "CallerStoresLongWait", r: ofHandler(heldFor(b, time.Minute)), s: caller, want: Action{Kind: AttemptNow, After: time.Minute}, work: result.Store},
		{name: "CallerStoresThirdWait", h: History{limits: 2}, r: ofHandler(refusedFor(b, time.Second)), s: caller, want: Action{Kind: AttemptNow, After: time.Second}, work: result.Store},
		{name: "BreakerOpen", r: ofHandler(refusedFor(b, time.Second)), s: open, want: Action{Kind: WaitFor}},
		{name: "Permanent", r: ofHandler(handler.Permanent(refusedFor(b, time.Second))), want: Action{Kind: AttemptNow, Failed: true}, work: result.DeadLetter},
		{name: "UnknownCallAfterHold", r: ofHandler(handler.Permanent(hiddenMarksError{heldFor(b, time.Second)})), want: Action{Kind: AttemptNow, Failed: true}, work: result.DeadLetter},
		{name: "Expired", r: result.Result{Kind: result.HandlerFailed, Expired: true, Err: refusedFor(b, time.Second)}, want: Action{Kind: RetryHere, After: time.Second, Failed: true}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			a, h := decideFully(t, tt.h, tt.r, tt.s)

			require.Equal(t, tt.want, Action{Kind: a.Kind, After: a.After, Prefer: a.Prefer, Failed: a.Failed})
			require.Equal(t, tt.work, h.Plan.Work)
		})
	}
}

// A provider always refuses one message, and serves the others. That message must use its attempts.
// The holds of a backlog are not its fault.
func TestDecide_RateLimitIsBounded(t *testing.T) {
	t.Parallel()

	b := breaker.New("bank", breaker.Config{})
	var h History
	for range 1000 {
		_, h = decideFully(t, h, ofHandler(heldFor(b, time.Minute)), Situation{})
	}
	for range 300 {
		_, h = decideFully(t, h, ofHandler(refusedFor(b, 100*time.Millisecond)), Situation{})
	}
	require.Zero(t, h.Failures.Attempts)

	for range testConfig().Retry.Attempts {
		h.Plan.Work = result.Handle // as after a wait in the inbox
		_, h = decideFully(t, h, ofHandler(refusedFor(b, 100*time.Millisecond)), Situation{})
	}
	require.Equal(t, result.DeadLetter, h.Plan.Work)
}

// A handler reads from its provider, and then makes a call, whose answer is lost. In the next attempt
// the read is held, so the ledger cannot mark the error. The call must still pass the backlog.
func TestDecide_HeldBeforeABegunCall(t *testing.T) {
	t.Parallel()

	b := breaker.New("bank", breaker.Config{})
	s := Situation{MayJoinBacklog: true, Breakers: map[*breaker.Breaker]Breaker{b: {AllowsBacklog: true}}}
	_, h := decideFully(t, History{}, ofHandler(request.Expiring(errors.New("no answer"), time.Hour)), s)

	_, h = decideFully(t, h, ofHandler(heldFor(b, time.Second)), s)

	require.True(t, h.Plan.Place.NeedsRepeat)
}
