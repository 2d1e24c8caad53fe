package calls

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/semel-go/semel/breaker"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/provider/request"
	"github.com/semel-go/semel/internal/tables/callstore"
)

// Optional is the result of [StepIf].
type Optional struct {
	// Called reports that the call was made. Otherwise it has certainly had no effect.
	Called bool

	// Result is the result of the call, or nil if the call was skipped.
	Result []byte
}

// StepIf is like [Step], but for a call that can become unnecessary, for example because its order
// is cancelled. needed runs before each attempt, within [Options.Timeout]. If it returns false, the
// call is skipped. The function must have no side effects. Once it has returned false, it must keep
// returning false, or a duplicate of the message could still make the call.
//
// Once a request may have taken effect, Semel completes the call without running needed. So after a
// 503, a cancelled order can still be charged. An order can also be cancelled just after needed has
// run. If [Optional.Called] is true, the handler must therefore check again, and undo a call that
// it no longer needs.
//
// It panics if needed is nil, and where Step does.
func StepIf[T any](
	l *Ledger, name string, needed func(ctx context.Context, value T) (bool, error),
	send func(ctx context.Context, key string, value T) (result []byte, err error), o Options,
) func(ctx context.Context, value T, msg *handler.Message) (Optional, error) {
	mustBeValid("StepIf", l, name, needed != nil && send != nil, o)
	return func(ctx context.Context, value T, msg *handler.Message) (Optional, error) {
		call := func(ctx context.Context, key string) ([]byte, error) { return send(ctx, key, value) }
		result, err := l.doIf(ctx, msg, name, func(ctx context.Context) (bool, error) { return needed(ctx, value) }, call, o)
		if errors.Is(err, errNotNeeded) {
			return Optional{}, nil
		}
		return Optional{Called: err == nil, Result: result}, err
	}
}

// condition is the function needed of [StepIf].
type condition func(ctx context.Context) (bool, error)

var errNotNeeded = errors.New("the call was left out, because it is not needed")

// isNeeded reports whether the try may send its call. Otherwise it sets the outcome.
//
// The condition runs under the call's lease, and before the intent. So a worker that has a duplicate of the
// message cannot send on the strength of an older answer, and a crash leaves no unknown outcome.
func (t *try) isNeeded(ctx context.Context) bool {
	if t.condition == nil || t.unresolved() {
		return true
	}
	ctx, cancel := context.WithTimeoutCause(ctx, t.opts.Timeout, ErrTimeout)
	defer cancel()
	state := t.before.state
	if t.before.isUnresolved() { // the provider has just said that the earlier request did nothing
		state = callstore.Failed
	}
	needed, err := t.condition(ctx)
	switch {
	case err != nil:
		t.outcome = outcome{state: state, err: fmt.Errorf("check whether %s is needed: %w", t.call.name(), err)}
	case !needed:
		t.outcome = outcome{state: state, err: errNotNeeded}
	}
	return needed && err == nil
}

// avoidsRepeat reports whether the try leaves out the repeat of a call with an unknown outcome, and then sets the
// outcome. After a 503, that repeat would charge a customer who has paid meanwhile. So if the call is no longer needed,
// the ledger asks the provider first. Only a Yes or a No replaces the repeat.
func (l *Ledger) avoidsRepeat(ctx context.Context, t *try) bool {
	if !t.mayAskBeforeRepeat(l.cfg.Grace) {
		return false
	}
	conditionCtx, cancel := context.WithDeadlineCause(ctx, t.began.Add(t.opts.Timeout), ErrTimeout)
	defer cancel()
	if needed, err := t.condition(conditionCtx); needed || err != nil {
		return false
	}

	switch {
	case inProgress(t.now, t.call):
		t.outcome = t.awaitDeadline()
	case l.confirmsNotDone(ctx, t):
		t.outcome = outcome{state: callstore.Failed, err: errNotNeeded}
	case t.outcome.state == callstore.Done:
	case errors.As(t.outcome.err, new(*breaker.OpenError)): // the question was held back, so the next try asks it
	default:
		t.outcome = outcome{}
		return false
	}
	return true
}

// mayAskBeforeRepeat reports whether [Ledger.avoidsRepeat] applies. The condition and the question may take
// [Options.Timeout] together, and the provider must still know the key for a repeat after that.
func (t *try) mayAskBeforeRepeat(grace time.Duration) bool {
	canAsk := t.condition != nil && t.opts.WasItDone != nil && request.ExtrasOf(&t.opts).AsksIfNotNeeded
	return canAsk && t.before.state == callstore.Started && t.remembered(grace+t.opts.Timeout)
}
