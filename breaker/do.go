package breaker

import (
	"context"

	"github.com/semel-go/semel/internal/provider/request"
)

// Do calls fn if the breaker admits the call, and records the result. Use it for calls that do not
// use HTTP. For HTTP, use package httpbreaker. The error that Do returns is
//
//   - an [OpenError] if fn was not called, which does not count as an attempt;
//   - a [FailureError] that wraps the error of fn, if that counted as a failure;
//   - the error of fn otherwise.
//
// If messages wait in the inbox for this breaker, they make its half-open probes, and Do rejects the
// call of a new message from a source. So hanging probes occupy at most half of the inbox's workers.
//
// The context of fn ends with ctx and, for a probe, after TrialTimeout. A panic
// or Goexit in fn propagates after the breaker has recorded it.
func (b *Breaker) Do(ctx context.Context, fn func(ctx context.Context) error) error {
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	if b.State() != Closed && request.IsTrialReserved(ctx, b) {
		return request.RecordError(ctx, &OpenError{Breaker: b})
	}
	call, err := b.Start()
	if err != nil {
		return request.RecordError(ctx, err)
	}
	defer call.Abort()
	callCtx := ctx
	if call.Trial() {
		var cancel context.CancelFunc
		callCtx, cancel = context.WithTimeoutCause(ctx, b.cfg.TrialTimeout, errHung)
		defer cancel()
	}
	err = call.Done(ctx, request.RunObserved(callCtx, fn))
	if Of(err) == b {
		return request.RecordError(ctx, err)
	}
	return err
}
