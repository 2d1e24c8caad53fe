package inbox

import (
	"errors"
	"fmt"
	"runtime/debug"

	"github.com/semel-go/semel/breaker"
	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox/internal/result"
	"github.com/semel-go/semel/internal/postgres/sqlstate"
)

// recovered runs a user's callback and returns its panic, or nil.
func recovered(f func()) (err *PanicError) {
	defer func() {
		if value := recover(); value != nil {
			err = &PanicError{Value: value, Stack: debug.Stack()}
		}
	}()
	f()
	return nil
}

// goexitError fails an attempt whose handler called runtime.Goexit.
type goexitError struct{ stack []byte }

func (e *goexitError) Error() string { return "handler called runtime.Goexit" }

// describe returns the texts of an error's chain, and the stack of a panic.
func describe(err error) []string {
	if panicked, ok := errors.AsType[*PanicError](err); ok {
		return append(dlq.Chain(err), string(panicked.Stack))
	}
	if exited, ok := errors.AsType[*goexitError](err); ok {
		return append(dlq.Chain(err), string(exited.stack))
	}
	return dlq.Chain(err)
}

// restoreFlattened gives a handler's error its meaning back, if a client has formatted a request's error with %v.
func (m *inflight) restoreFlattened(res result.Result) result.Result {
	if res.Kind == result.HandlerFailed && breaker.Of(res.Err) == nil && !errors.As(res.Err, new(*PanicError)) {
		// The original may come from the function of Breaker.Do. If its methods panic, the error stays flattened.
		_ = recovered(func() { res.Err = safeToInspect(m.requests.Restore(res.Err, handler.IsPermanent)) })
	}
	return res
}

// longestChain is the most errors that one error may wrap.
const longestChain = 10_000

// safeToInspect returns err, or a substitute if inspecting err panics or never ends. A typed
// nil pointer, a careless Is method or a cyclic chain then costs an attempt, not the
// process.
func safeToInspect(err error) (answer error) {
	if err == nil {
		return nil
	}
	defer func() {
		if value := recover(); value != nil {
			answer = fmt.Errorf("error of type %T cannot be read, its methods panic: %v", err, value)
		}
	}()
	if left := longestChain; wrapsMoreThan(err, &left) {
		return fmt.Errorf("error of type %T cannot be read, it wraps itself", err)
	}
	// These are the calls that the engine makes later. Any of them may panic.
	_ = err.Error()
	_ = dlq.Chain(err)
	_ = handler.IsPermanent(err)
	_, _ = handler.RetryDelay(err)
	_ = sqlstate.IsOutage(err)
	_ = errors.Is(err, handler.ErrUndecodable)
	return err
}

// wrapsMoreThan reports whether err and the errors that it wraps are more than left. It counts left down,
// so that all branches of a joined error share one limit.
func wrapsMoreThan(err error, left *int) bool {
	*left--
	if *left < 0 {
		return true
	}
	switch e := err.(type) { //nolint:errorlint // this walks the chain itself
	case interface{ Unwrap() error }:
		return wrapsMoreThan(e.Unwrap(), left)
	case interface{ Unwrap() []error }:
		for _, joined := range e.Unwrap() {
			if wrapsMoreThan(joined, left) {
				return true
			}
		}
	}
	return false
}
