package relayhint

import "errors"

// NoAnswer is the symptom of a request that was sent and not answered.
const NoAnswer = 1

// WithSymptom marks err with a symptom: a positive number that is equal for failures of one kind. It is an
// HTTP status, or [NoAnswer]. The relay compares symptoms to see whether an event fails in the same way as
// before. err must not be nil.
func WithSymptom(symptom int, err error) error { return &symptomError{err, symptom} }

// Symptom returns the number that [WithSymptom] gave to err, or 0.
func Symptom(err error) int {
	if marked, ok := errors.AsType[*symptomError](err); ok {
		return marked.symptom
	}
	return 0
}

type symptomError struct {
	error
	symptom int
}

func (e *symptomError) Unwrap() error { return e.error }

// ErrPartial is wrapped by the error of a message that was not sent because its partition, queue or account
// is unavailable. The rest of the broker works, so a relay goes on with other messages at full speed.
var ErrPartial = errors.New("a part of the broker is unavailable")
