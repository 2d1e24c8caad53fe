// Package request marks the errors of a provider's rate limit. Package httpbreaker sets
// the marks. The breakers, the ledger of calls and the inbox read them without importing net/http.
//
// Through a request's context, these packages also agree on how a request waits that cannot be sent yet.
// It can sleep in its worker, or fail so that its message waits in the inbox.
package request

import "errors"

// ErrHeld is wrapped by the error of a request that was not sent, because its host has asked for a wait.
var ErrHeld = errors.New("the host limits the rate")

// Refusal marks err as the answer of a provider that is healthy, and asks for a wait.
func Refusal(err error) error { return &refusalError{err} }

// IsRefusal reports whether err, or an error it wraps, was marked by [Refusal].
func IsRefusal(err error) bool { return errors.As(err, new(*refusalError)) }

type refusalError struct{ err error }

func (e *refusalError) Error() string { return e.err.Error() }
func (e *refusalError) Unwrap() error { return e.err }
