package inbox

import (
	"errors"

	"github.com/semel-go/semel/breaker"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox/internal/result"
	"github.com/semel-go/semel/internal/provider/request"
)

// If a breaker or a rate limit holds a request back, the type of the request's error tells the engine to let
// the message wait. But many providers' clients format that error with %v, which "flattens" it to its text.
// The message would then use an attempt, and later messages would overtake it.
//
// This is the one place where the engine reads the text of an error. It looks only for an error that
// Semel itself has given to a request of the same attempt.

// restoreHold looks at the error of a failed handler. If its text quotes the error of a held request,
// restoreHold wraps that error too, so that the policy recognises it.
func (m *inflight) restoreHold(res result.Result) result.Result {
	if res.Kind != result.HandlerFailed || !mayBeFlattened(res.Err) {
		return res
	}
	if quoted := m.requests.QuotedIn(res.Err.Error()); quoted != nil && m.isHeldBy(quoted) {
		res.Err = &restoredError{flattened: res.Err, quoted: quoted}
	}
	return res
}

// mayBeFlattened is false for an error that names its breaker, or that has a meaning of its own.
func mayBeFlattened(err error) bool {
	return breaker.Of(err) == nil && !handler.IsPermanent(err) && !errors.As(err, new(*PanicError))
}

// isHeldBy reports whether a request's error asks the message to wait. An open breaker and a rate limit
// always do. A request that was sent and failed does so only if the message waits in a line,
// because such messages test whether the dependency has recovered. Any other message may have caused the
// failure itself, and must use an attempt.
func (m *inflight) isHeldBy(err error) bool {
	if errors.Is(err, breaker.ErrOpen) || request.IsRefusal(err) {
		return true
	}
	return m.Row != nil && m.Row.Line.Valid && breaker.Of(err) != nil
}

// restoredError has the text of the handler's error, and the meaning of both.
type restoredError struct{ flattened, quoted error }

func (e *restoredError) Error() string   { return e.flattened.Error() }
func (e *restoredError) Unwrap() []error { return []error{e.flattened, e.quoted} }
