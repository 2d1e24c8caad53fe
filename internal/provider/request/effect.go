package request

import "errors"

// Effect says what a request can change at the provider.
type Effect int8

// The effects.
const (
	// Write may change something.
	Write Effect = iota

	// Read is a GET or a HEAD about which the user has said nothing. If another request follows, it has only
	// prepared that one. Otherwise it may be the work of its call, as a GET that sends an SMS is.
	Read

	// Harmless certainly changes nothing.
	Harmless
)

// MarkHarmless marks the error of a [Harmless] request. The mark is in the error, and not in a [Log], because
// a client may fetch its token without the call's context.
func MarkHarmless(err error) error { return &harmlessError{err} }

// IsHarmless reports whether err, or an error it wraps, was marked by [MarkHarmless].
func IsHarmless(err error) bool { return errors.As(err, new(*harmlessError)) }

type harmlessError struct{ err error }

func (e *harmlessError) Error() string { return e.err.Error() }
func (e *harmlessError) Unwrap() error { return e.err }
