package handler

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/internal/provider/twopass"
)

// ErrNotPrepared is returned by a [Prepared] handler to its middleware in the first
// pass. Ledger.Do of package calls may return it too, inside a handler's transaction. It is
// not a failure: middleware that counts or logs errors should ignore it.
var ErrNotPrepared = twopass.ErrPending

// Prepared is like [Validated], but first runs prepare, outside the transaction and without
// occupying a database connection. Use prepare to call other services. Its result is passed to h,
// and its errors are treated like errors from h. Every attempt runs prepare again, so use
// calls.Step for a call that must take effect only once.
//
// Only a valid message that reaches this handler is prepared. So a [Mux], a version guard or any
// other middleware that skips or rejects a message also prevents its call. Call Prepared once and
// reuse the handler. It is safe for concurrent use if prepare and h are.
//
// It panics if prepare or h is nil.
//
// # Two passes
//
// A message passes its middleware twice, in one attempt. In the first pass, this handler
// decodes and validates the payload, and returns [ErrNotPrepared]. The inbox rolls
// back and runs prepare. The second pass runs h, in a new transaction.
//
//   - Middleware that counts messages in memory, such as a rate limiter, sees both passes. It could
//     reject the second pass when the call has already been made, so limit the rate of calls in the
//     function that sends them. [Log], circuit breakers, observers and tracers see one run.
//   - The context of prepare has the values that middleware has set. If middleware has set a
//     deadline, as [Timeout] does, prepare gets the time that the first pass has left. Keep that
//     timeout above the call's own Options.Timeout.
//   - Middleware does not see the error of prepare. The second pass gets a new copy of the message,
//     so only the result carries values from prepare to h.
//   - No lock is held between the passes, or between attempts. If a newer version commits
//     meanwhile, a version guard skips the message although its call may already have been made. h
//     does not run then, and the call ledger reports the call to an operator.
//
// # Limits
//
// A message may reach only one Prepared handler, once: make several calls in one prepare,
// and do not retry the handler in middleware.
//
// Once a message type has reached this handler, messages of that type are no longer included in
// batches. With inbox.Config.Shadow, they become dead letters, and no call is made. Outside an
// inbox, the handler fails without running either function.
//
// The payload must be JSON. Convert other formats in a middleware.
func Prepared[T Validator, R any](
	prepare func(ctx context.Context, value T, msg *Message) (R, error),
	h func(ctx context.Context, tx pgx.Tx, value T, result R, msg *Message) error,
) Func {
	if prepare == nil || h == nil {
		panic("handler: Prepared function is nil")
	}
	firstPass := Validated(func(ctx context.Context, _ pgx.Tx, value T, msg *Message) error {
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		return twopass.Ask(ctx, &step[T, R]{prepare: &prepare, value: value, msg: msg, limit: timeLimit(ctx)})
	})
	return func(ctx context.Context, tx pgx.Tx, msg *Message) error {
		if pass := twopass.Running(ctx); pass != nil {
			s, ok := pass.Finished.(*step[T, R])
			if ok && s.prepare == &prepare && !s.used.Swap(true) {
				return h(ctx, tx, s.value, s.result, msg)
			}
		}
		return firstPass(ctx, tx, msg)
	}
}

// step is the run of a prepare function for one attempt.
type step[T, R any] struct {
	// prepare is a pointer, so that it identifies its handler. No other handler may get the result.
	prepare *func(context.Context, T, *Message) (R, error)

	value T
	msg   *Message

	// limit is the time limit that middleware has set, or 0.
	limit time.Duration

	result R

	// used reports that the second pass has taken the result.
	used atomic.Bool
}

// Run implements [twopass.Step].
func (s *step[T, R]) Run(ctx context.Context) error {
	run := func(ctx context.Context, _ pgx.Tx, msg *Message) (err error) {
		s.result, err = (*s.prepare)(ctx, s.value, msg)
		return err
	}
	if s.limit > 0 {
		run = Timeout(s.limit)(run)
	}
	return run(ctx, nil, s.msg)
}

// Used implements [twopass.Step].
func (s *step[T, R]) Used() bool { return s.used.Load() }

// timeLimit returns the time that middleware has left to a handler. It returns 0 if
// only the engine's own deadline applies.
func timeLimit(ctx context.Context) time.Duration {
	pass := twopass.Running(ctx)
	deadline, limited := ctx.Deadline()
	if pass == nil || !limited {
		return 0
	}
	if ofEngine, ok := pass.Deadline(); ok && !deadline.Before(ofEngine) {
		return 0
	}
	return max(time.Until(deadline).Round(time.Millisecond), time.Millisecond)
}
