package sqlstate

import "errors"

// MarkOutage marks err as the failure of a statement on Semel's own tables.
//
// If a probe finds the database unavailable, the message waits and spends no
// attempt. It also waits after a failover, or if a table or a privilege is missing,
// but that wait is bounded. Twenty such errors over at least two minutes count as
// one failed attempt. In all other cases the attempt has failed. MarkOutage(nil) is nil.
func MarkOutage(err error) error {
	if err == nil {
		return nil
	}
	return &outageError{err}
}

// IsMarkedOutage reports whether err, or an error it wraps, was marked by [MarkOutage].
func IsMarkedOutage(err error) bool {
	var o *outageError
	return errors.As(err, &o)
}

type outageError struct{ err error }

func (e *outageError) Error() string { return e.err.Error() }
func (e *outageError) Unwrap() error { return e.err }
