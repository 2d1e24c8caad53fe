package relayhint

import "errors"

// NoAnswer is the symptom of a request that was sent and not answered.
const NoAnswer = 1

// Outage marks err as a failure that the message cannot have caused, for example
// because it was not sent. Any other error that reports an outage may still be caused
// by its message. err must not be nil.
func Outage(err error) error { return &outageError{err} }

// IsOutage reports whether err, or an error it wraps, was marked by [Outage].
func IsOutage(err error) bool { return errors.As(err, new(*outageError)) }

// WithSymptom marks err with a positive number that is equal for failures of one
// kind: an HTTP status, or [NoAnswer]. err must not be nil.
func WithSymptom(symptom int, err error) error { return &symptomError{err, symptom} }

// Symptom returns the number that [WithSymptom] gave to err, or 0.
func Symptom(err error) int {
	if marked, ok := errors.AsType[*symptomError](err); ok {
		return marked.symptom
	}
	return 0
}

type outageError struct{ error }

func (e *outageError) Unwrap() error { return e.error }

type symptomError struct {
	error
	symptom int
}

func (e *symptomError) Unwrap() error { return e.error }
