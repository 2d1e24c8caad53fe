package calls

import "errors"

var (
	// ErrSettled is returned by [Ledger.Do] when another process or an operator has already
	// committed an outcome for the message, and the call has no result. It is marked by
	// [handler.InFlight], so the inbox tries again and finds the message's outcome.
	ErrSettled = errors.New("call not made: another process or an operator has already finished this message")

	// ErrInProgress is returned by [Ledger.Do] while another worker holds the lease,
	// or while an earlier attempt may be in progress. It is marked by
	// [handler.InFlight].
	ErrInProgress = errors.New("call may still be in progress in another attempt")

	// ErrNotKept is returned by [Ledger.Do] and [Ledger.Result] when a call is
	// done but its result was too large or could not be encoded. It is marked by
	// [handler.Permanent], and the call is never repeated. An operator can supply
	// the result with "semel calls resolve".
	ErrNotKept = errors.New("the call succeeded, but its result could not be stored")

	// ErrNotDone is returned by [Ledger.Result] for a call that was not made, has
	// failed, or has an unknown outcome.
	ErrNotDone = errors.New("call has no result")

	// ErrTimeout is the cause of a call's context when [Options.Timeout] expires.
	ErrTimeout = errors.New("the call timed out")
)

// NotSent marks err as the error of a request that has certainly not reached the provider, such as
// a refused connection. Semel then repeats the call, even if the provider does not support
// idempotency keys. You need it only for protocols such as SMTP, because package httpbreaker marks
// its own errors. NotSent(nil) is nil.
//
// Use it only for an error that occurred before the request was sent. An earlier request of the
// same call still counts, if the call ledger has seen it.
func NotSent(err error) error {
	if err == nil {
		return nil
	}
	return &notSentError{err}
}

type notSentError struct{ err error }

func (e *notSentError) Error() string { return e.err.Error() }
func (e *notSentError) Unwrap() error { return e.err }
func (*notSentError) NotSent() bool   { return true }
