package handler

import (
	"errors"
	"time"
)

// Permanent marks err as a failure that a retry cannot fix. The message immediately becomes a dead
// letter, which is kept for an operator. Permanent(nil) is nil.
//
// A consumer inspects up to a million wrapped or joined errors, in up to 10,000 levels. If an error
// is larger than that, the consumer keeps only this mark and the text of one cause.
func Permanent(err error) error {
	if err == nil {
		return nil
	}
	return &permanentError{err}
}

// IsPermanent reports whether err, or an error it wraps, was marked by
// [Permanent].
func IsPermanent(err error) bool {
	var p *permanentError
	return errors.As(err, &p)
}

// Unavailable marks err as caused by an unavailable dependency, such as a key service that does not
// respond. Use it for errors from a [Publisher], a [Codec], or an HTTP handler in package
// idempotency. Unavailable(nil) is nil.
//
// A consumer's handler needs a circuit breaker instead. Without one, the error counts as an
// ordinary failed attempt, despite this mark.
func Unavailable(err error) error {
	if err == nil {
		return nil
	}
	return &unavailableError{err}
}

// IsUnavailable reports whether err, or an error it wraps, was marked by
// [Unavailable].
func IsUnavailable(err error) bool {
	var u *unavailableError
	return errors.As(err, &u)
}

// BrokerDown marks err as a broker outage that no message can have caused, such as a refused
// connection or throttling. Use it for errors from a [Publisher] or a [BacklogSource], and not for
// errors from a handler. It implies [Unavailable]. BrokerDown(nil) is nil.
//
// A relay retries such an event without limit, and does not count the attempts. A timeout can be the
// fault of a large message, which would then be retried for ever. So mark a timeout with Unavailable
// instead.
func BrokerDown(err error) error {
	if err == nil {
		return nil
	}
	return Unavailable(&brokerDownError{err})
}

// IsBrokerDown reports whether err, or an error it wraps, was marked by [BrokerDown].
func IsBrokerDown(err error) bool {
	var b *brokerDownError
	return errors.As(err, &b)
}

// RetryAfter marks err as a failed attempt that must not be retried before delay has passed, like
// an HTTP Retry-After header. Use it if your handler knows when a retry can succeed, and otherwise
// return err unmarked. The delay may exceed the consumer's maximum retry delay, and the message
// waits in the inbox. RetryAfter(d, nil) is nil. A negative delay counts as 0.
//
// For a stored message, the consumer takes the longer of delay and its own random delay. Short
// delays thus cannot use up the attempts early. In two cases the consumer uses delay alone: if you set
// Retry.Attempts below the default, and if you set both Retry.Attempts and Retry.MaxDelay.
// If a message's first failure has this mark, that failure raises no alarm. For its first three
// minutes, such a wait is logged at Info, unless the error is a provider's response.
func RetryAfter(delay time.Duration, err error) error {
	if err == nil {
		return nil
	}
	return &retryAfterError{err: err, delay: max(delay, 0)}
}

// RetryDelay returns the delay that err, or an error it wraps, was marked with
// by [RetryAfter].
func RetryDelay(err error) (delay time.Duration, ok bool) {
	var r *retryAfterError
	if errors.As(err, &r) {
		return r.delay, true
	}
	return 0, false
}

// InFlight marks err as occurring only because another process temporarily holds something that the
// message needs. Do not use it for any other error. The message waits, which does not count as an
// attempt. However, twenty such errors over at least two minutes, or over the consumer's lease if
// that is longer, count as one failed attempt. InFlight(nil) is nil.
func InFlight(err error) error {
	if err == nil {
		return nil
	}
	return &inFlightError{err}
}

// IsInFlight reports whether err, or an error it wraps, was marked by [InFlight].
func IsInFlight(err error) bool {
	var f *inFlightError
	return errors.As(err, &f)
}

// ErrCallUnknown is wrapped by the error for an external call with an unknown
// outcome, which an operator must resolve. Mark it with [Permanent].
var ErrCallUnknown = errors.New("call outcome is unknown")

type permanentError struct{ err error }

func (e *permanentError) Error() string { return e.err.Error() }
func (e *permanentError) Unwrap() error { return e.err }

type unavailableError struct{ err error }

func (e *unavailableError) Error() string { return e.err.Error() }
func (e *unavailableError) Unwrap() error { return e.err }

type brokerDownError struct{ err error }

func (e *brokerDownError) Error() string { return e.err.Error() }
func (e *brokerDownError) Unwrap() error { return e.err }

type retryAfterError struct {
	err   error
	delay time.Duration
}

func (e *retryAfterError) Error() string { return e.err.Error() }
func (e *retryAfterError) Unwrap() error { return e.err }

type inFlightError struct{ err error }

func (e *inFlightError) Error() string { return e.err.Error() }
func (e *inFlightError) Unwrap() error { return e.err }
