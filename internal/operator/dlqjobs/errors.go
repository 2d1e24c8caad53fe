package dlqjobs

import "errors"

var (
	// ErrInvalid is returned for a malformed [Selection] or [Config].
	ErrInvalid = errors.New("invalid request")

	// ErrEmpty is returned by [Store.Start] when no letter of the selection is still open, or none of
	// its stored messages still waits for a retry.
	ErrEmpty = errors.New("no open dead letter is selected")

	// ErrStarted is returned by [Store.Start] when the selection was started before.
	// [Store.Start] and [Store.Resume] also return it while a job with the same filter runs.
	ErrStarted = errors.New("another job was started first")

	// ErrNoJob is returned when there is no job with the given id.
	ErrNoJob = errors.New("no such job")

	// ErrState is returned by [Store.Stop] for a job that is not running, and by
	// [Store.Resume] for one that is not stopped.
	ErrState = errors.New("the job's state does not allow this")
)
