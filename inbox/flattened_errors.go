package inbox

import (
	"errors"

	"github.com/semel-go/semel/breaker"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox/internal/result"
	"github.com/semel-go/semel/internal/provider/ratelimit"
)

// Many providers' clients format the error of a request with %v, which keeps only its text. A request
// that a breaker or a rate limit has held would then use an attempt, and its message would be overtaken.
// This is the one place where the engine reads the text of an error. It looks only for an error that
// Semel itself has given to a request of the same attempt.

// restoreHold adds the held request's error to a handler's error that only quotes it.
func (m *inflight) restoreHold(res result.Result) result.Result {
	if res.Kind != result.HandlerFailed || !mayBeFlattened(res.Err) {
		return res
	}
	if quoted := m.sender.QuotedIn(res.Err.Error()); quoted != nil && m.isHeldBy(quoted) {
		res.Err = &restoredError{flattened: res.Err, quoted: quoted}
	}
	return res
}

// mayBeFlattened is false for an error that names its breaker, or that has a meaning of its own.
func mayBeFlattened(err error) bool {
	return breaker.Of(err) == nil && !handler.IsPermanent(err) && !errors.As(err, new(*PanicError))
}

// isHeldBy reports whether a request's error asks the message to wait. A failure does so only in a line,
// whose messages make the trials. Elsewhere it may be the message's own, and must use an attempt.
func (m *inflight) isHeldBy(err error) bool {
	if errors.Is(err, breaker.ErrOpen) || ratelimit.IsRefusal(err) {
		return true
	}
	return m.Row != nil && m.Row.Line.Valid && breaker.Of(err) != nil
}

// restoredError has the text of the handler's error, and the meaning of both.
type restoredError struct{ flattened, quoted error }

func (e *restoredError) Error() string   { return e.flattened.Error() }
func (e *restoredError) Unwrap() []error { return []error{e.flattened, e.quoted} }
