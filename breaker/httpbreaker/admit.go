package httpbreaker

import (
	"context"

	"github.com/semel-go/semel/breaker"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/provider/request"
)

// admit decides whether a request may be sent. It first waits for a slot under MaxConcurrent, and for
// the end of a rate limit. Then it asks the breaker.
//
// A request of a message's second or later attempt also needs a token of the retry budget. A trial,
// the request that tests an open breaker, needs none, because only one runs at a time.
func (d *dependency) admit(ctx context.Context, out *request.Outbound) (*breaker.Call, error) {
	if d.isTrialReserved(ctx) {
		return nil, &breaker.OpenError{Breaker: d.breaker}
	}
	if err := out.Admit(ctx); err != nil {
		return nil, err
	}
	cause := handler.CauseFrom(ctx)
	retry := cause != nil && cause.Attempt > 1
	if retry && d.breaker.State() == breaker.Closed && !d.budget.Take() {
		return nil, &breaker.OpenError{Breaker: d.breaker, RetryIn: d.budget.RetryIn(), Err: breaker.ErrBudget}
	}
	call, err := d.breaker.Start()
	if err == nil && !retry {
		d.budget.First() // each first attempt earns a fraction of a token for retries
	}
	return call, err
}

func (d *dependency) isTrialReserved(ctx context.Context) bool {
	return d.breaker.State() != breaker.Closed && request.IsTrialReserved(ctx, d.breaker)
}

// conclude ends a call of the breaker with e, and marks a counted failure as unavailable.
func (d *dependency) conclude(ctx context.Context, call *breaker.Call, e *RequestError) error {
	err := call.Done(ctx, e)
	if breaker.Of(err) == d.breaker {
		return handler.Unavailable(err)
	}
	return err
}

// IsActive implements [request.RateLimit].
func (d *dependency) IsActive() bool { return d.limit.left() > 0 }

// EndsSoon implements [request.RateLimit].
func (d *dependency) EndsSoon(ctx context.Context) bool {
	left := d.limit.left()
	return left > 0 && left <= longestSleep(ctx)
}

// Breaker implements [request.RateLimit].
func (d *dependency) Breaker() request.Breaker { return d.breaker }

// Wait implements [request.RateLimit]. The error tells the caller when to try again.
func (d *dependency) Wait(ctx context.Context, s request.Sleep) error {
	left := d.limit.left()
	if left > 0 && (s == request.FullSleep || s == request.SleepIfBrief && d.EndsSoon(ctx)) {
		left = d.limit.wait(ctx)
	}
	if left <= 0 {
		return nil
	}
	return handler.RetryAfter(left, &breaker.OpenError{Breaker: d.breaker, RetryIn: left, Err: request.ErrHeld})
}
