package request

import (
	"errors"
	"time"
)

// ErrHeld is wrapped by the error of a request that was not sent because of its host's rate limit.
var ErrHeld = errors.New("rate limited by the host")

// RateLimited marks err as the response of a provider that is healthy, but limits the rate.
func RateLimited(err error) error { return &rateLimitedError{err} }

// IsRateLimited reports whether err, or an error it wraps, was marked by [RateLimited].
func IsRateLimited(err error) bool { return errors.As(err, new(*rateLimitedError)) }

type rateLimitedError struct{ err error }

func (e *rateLimitedError) Error() string { return e.err.Error() }
func (e *rateLimitedError) Unwrap() error { return e.err }

// Expiring marks the error of a call that must be repeated within left. After that the provider
// may have forgotten its idempotency key, and the call may need an operator. The ledger sets this
// mark, so that the inbox can keep the message ahead of a backlog.
func Expiring(err error, left time.Duration) error { return &expiringError{err, left} }

// ExpiresIn returns the time that was given to [Expiring].
func ExpiresIn(err error) (left time.Duration, ok bool) {
	e, ok := errors.AsType[*expiringError](err)
	if !ok {
		return 0, false
	}
	return e.left, true
}

type expiringError struct {
	err  error
	left time.Duration
}

func (e *expiringError) Error() string { return e.err.Error() }
func (e *expiringError) Unwrap() error { return e.err }

// Unusable marks the error of a call whose provider has reported a success, but with a result that the program
// cannot use. A repeat would get the same response, so the ledger asks the provider or an operator at once.
func Unusable(err error) error { return &unusableError{err} }

// IsUnusable reports whether err, or an error it wraps, was marked by [Unusable].
func IsUnusable(err error) bool { return errors.As(err, new(*unusableError)) }

type unusableError struct{ err error }

func (e *unusableError) Error() string { return e.err.Error() }
func (e *unusableError) Unwrap() error { return e.err }

// IsNotSent reports whether err states that its request has not reached the provider.
func IsNotSent(err error) bool {
	var unsent interface{ NotSent() bool }
	return errors.As(err, &unsent) && unsent.NotSent()
}

// FromLedger marks an error that the ledger has produced without running user code. Such an error says
// nothing about the provider's health. FromLedger(nil) is nil.
func FromLedger(err error) error {
	if err == nil {
		return nil
	}
	return &ledgerError{err}
}

// IsFromLedger reports whether err, or an error it wraps, was marked by [FromLedger].
func IsFromLedger(err error) bool { return errors.As(err, new(*ledgerError)) }

type ledgerError struct{ err error }

func (e *ledgerError) Error() string { return e.err.Error() }
func (e *ledgerError) Unwrap() error { return e.err }
