package result

import (
	"errors"
	"fmt"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/postgres/durable"
	"github.com/semel-go/semel/internal/postgres/sqlstate"
)

// Package inbox exports and documents these errors.
var (
	ErrOutage         = errors.New("database unavailable")
	ErrDraining       = errors.New("consumer is draining")
	ErrHandlerTimeout = errors.New("handler timeout")
	ErrTxBroken       = errors.New("transaction cannot commit")
	ErrTxEnded        = errors.New("the message's transaction was ended by the handler")
	ErrFull           = errors.New("inbox is full")
	ErrTooOld         = errors.New("message is older than the deduplication records")
)

// These errors select the reason of a dead letter.
var (
	ErrUnusableID  = errors.New("cannot determine the message id") // The cause always follows this text.
	ErrAmbiguousID = errors.New("ambiguous message id")
	ErrCrashed     = errors.New("the process died repeatedly while it was handling this message")
)

// ErrUnprepared is the error of a result of the kind [Unprepared]: the handler has asked for work that must
// run outside the transaction. If that undoes a batch, the other messages of the batch get this error too.
var ErrUnprepared = errors.New("a message must be prepared outside the transaction")

// ErrMetBacklog is the error of all messages of a batch if one of their keys has a message in a backlog. Such
// a batch is undone before its first handler runs.
var ErrMetBacklog = errors.New("a message must wait behind an account's backlog")

// EventError says that a dead letter could be written, but not its event.
type EventError struct{ Err error }

func (e *EventError) Error() string { return e.Err.Error() }
func (e *EventError) Unwrap() error { return e.Err }

// RolledBack reports whether the error of a COMMIT proves that nothing was committed.
func RolledBack(err error) bool {
	// The wait for the synchronous standby makes a commit of its own, see [durable.Barrier]. If that one fails,
	// its SQLSTATE says nothing about the message's transaction.
	if errors.Is(err, durable.ErrUnconfirmed) {
		return false
	}
	refusedByServer := sqlstate.Of(err) != "" && !sqlstate.IsOutage(err)
	return refusedByServer || errors.Is(err, pgx.ErrTxCommitRollback)
}

// Outage returns the error that tells a caller to deliver its message again. The argument probe is the
// error of the outage check, or nil if the database is available.
func Outage(cause, probe error) error {
	if probe == nil && errors.Is(cause, handler.ErrCodec) {
		return &codecError{cause}
	}
	return fmt.Errorf("%w: %w", ErrOutage, errors.Join(cause, probe))
}

// codecError is an [ErrOutage] whose text does not blame the database.
type codecError struct{ error }

func (e *codecError) Unwrap() error        { return e.error }
func (e *codecError) Is(target error) bool { return target == ErrOutage }
