package breaker

import (
	"errors"
	"fmt"
	"time"
)

// ErrOpen is wrapped by the error of a rejected call. The breaker is open, a
// half-open probe is in progress, the retry budget is spent, or the host limits the rate.
var ErrOpen = errors.New("the circuit breaker is open")

// ErrBudget is wrapped by the error of a retry that the [Budget] had no token for.
var ErrBudget = errors.New("retry budget exhausted")

// ErrRefused is wrapped by [Breaker.Cause] when the dependency, or its login, repeatedly
// refused the credentials. An operator must check them.
var ErrRefused = errors.New("credentials refused")

// Causes for a half-open probe that failed without returning an error.
var (
	errHung    = hungError{}
	errAborted = errors.New("the half-open probe panicked, or its goroutine exited")
)

// hungError is the cause for a trial that exceeded TrialTimeout. It reports itself as a timeout, so
// that the inbox expects the next trial to hang too.
type hungError struct{}

func (hungError) Error() string { return "the half-open probe timed out" }
func (hungError) Timeout() bool { return true }

// OpenError is the error of a rejected call. Nothing was sent, so it does not count as an attempt.
// It matches [ErrOpen].
type OpenError struct {
	Breaker *Breaker
	RetryIn time.Duration // approximate time until a retry is useful
	Err     error         // the reason if the breaker is closed, such as [ErrBudget]; else nil
}

// Error names the breaker.
func (e *OpenError) Error() string {
	reason := ErrOpen
	if e.Err != nil {
		reason = e.Err
	}
	return fmt.Sprintf("call %s: %s: not sent, retry in %s", e.Breaker.Name(), reason, e.RetryIn.Round(time.Millisecond))
}

// Is reports whether target is [ErrOpen].
func (e *OpenError) Is(target error) bool { return target == ErrOpen }

// Unwrap returns Err.
func (e *OpenError) Unwrap() error { return e.Err }

// NotSent returns true: the call did not reach the dependency.
func (e *OpenError) NotSent() bool { return true }

// FailureError is the error of a call that counted as a failure of the dependency.
// Package httpbreaker also wraps a rate limit in it.
type FailureError struct {
	Breaker *Breaker
	Err     error
}

// Error returns the text of Err.
func (e *FailureError) Error() string { return e.Err.Error() }

// Unwrap returns Err.
func (e *FailureError) Unwrap() error { return e.Err }

// The method about lets [Of] find either type in one search.
func (e *OpenError) about() *Breaker    { return e.Breaker }
func (e *FailureError) about() *Breaker { return e.Breaker }

// Of returns the breaker of the outermost [OpenError] or [FailureError] in the
// chain of err, or nil.
func Of(err error) *Breaker {
	var of interface{ about() *Breaker }
	if errors.As(err, &of) {
		return of.about()
	}
	return nil
}

// Refused marks err as a rejection of the credentials. Use it in a function that you pass to
// [Breaker.Do]. Package httpbreaker marks a 401 or a 403 itself. Rejected credentials are counted
// separately from failures (see [Config.Refusals]). Refused(nil) is nil.
func Refused(err error) error {
	if err == nil {
		return nil
	}
	return &refusedError{err}
}

type refusedError struct{ err error }

func (e *refusedError) Error() string { return e.err.Error() }
func (e *refusedError) Unwrap() error { return e.err }

func isRefused(err error) bool {
	var r *refusedError
	return errors.As(err, &r)
}
