package inbox

import (
	"errors"
	"fmt"
	"reflect"
	"runtime/debug"

	"github.com/semel-go/semel/breaker"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox/internal/result"
	"github.com/semel-go/semel/internal/errchain"
	"github.com/semel-go/semel/internal/postgres/sqlstate"
	"github.com/semel-go/semel/internal/redact"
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
		return append(errchain.Texts(err), string(panicked.Stack))
	}
	if exited, ok := errors.AsType[*goexitError](err); ok {
		return append(errchain.Texts(err), string(exited.stack))
	}
	return errchain.Texts(err)
}

// restoreFlattened gives a handler's error its meaning back, if a client has formatted a request's error with %v.
func (m *inflight) restoreFlattened(res result.Result) result.Result {
	if res.Kind == result.HandlerFailed && breaker.Of(res.Err) == nil && !errors.As(res.Err, new(*PanicError)) {
		// The original may come from the function of Breaker.Do. If its methods panic, the error stays flattened.
		_ = recovered(func() { res.Err = safeToInspect(m.requests.Restore(res.Err, handler.IsPermanent)) })
	}
	return res
}

// One error may wrap mostErrors others, in deepestChain levels. The functions of package errors would never
// return for a cyclic error.
const (
	deepestChain = 10_000
	mostErrors   = 1_000_000
)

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
	if substitute := substituteIfEndless(err); substitute != nil {
		return substitute
	}
	// These are the calls that the engine makes later. Any of them may panic.
	_ = err.Error()
	_ = errchain.Texts(err)
	_ = handler.IsPermanent(err)
	_, _ = handler.RetryDelay(err)
	_ = sqlstate.IsOutage(err)
	_ = errors.Is(err, handler.ErrUndecodable)
	return err
}

// substituteIfEndless returns nil, unless err is too deep or too large to inspect. Its substitute is permanent if the
// part that was read is, and quotes the first error that wraps no other. It calls no other Error method, because that
// of a cyclic error may overflow the stack.
func substituteIfEndless(err error) error {
	var first error
	isPermanent, permanentType := false, reflect.TypeOf(handler.Permanent(err))
	level, count := []error{err}, 0
	for depth := 0; depth < deepestChain && len(level) > 0; depth++ {
		var next []error
		for _, e := range level {
			wrapped := unwrapped(e)
			isPermanent = isPermanent || reflect.TypeOf(e) == permanentType
			if first == nil && len(wrapped) == 0 {
				first = e
			}
			room := max(mostErrors-count, 0)
			next, count = append(next, wrapped[:min(len(wrapped), room)]...), count+len(wrapped)
		}
		level = next
	}
	if len(level) == 0 && count <= mostErrors {
		return nil
	}
	substitute := fmt.Errorf("error of type %T cannot be read, it wraps itself or too many errors", err)
	if first != nil {
		substitute = fmt.Errorf("%w, such as: %s", substitute, redact.Text(first))
	}
	if isPermanent {
		return handler.Permanent(substitute)
	}
	return substitute
}

// unwrapped returns the errors that err wraps directly.
func unwrapped(err error) []error {
	switch e := err.(type) { //nolint:errorlint // the caller walks the chain itself
	case interface{ Unwrap() error }:
		if inner := e.Unwrap(); inner != nil {
			return []error{inner}
		}
	case interface{ Unwrap() []error }:
		return e.Unwrap()
	}
	return nil
}
