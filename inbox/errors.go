package inbox

import (
	"errors"
	"fmt"

	"github.com/semel-go/semel/breaker"
	"github.com/semel-go/semel/inbox/internal/result"
	"github.com/semel-go/semel/internal/pooler"
)

var (
	// ErrOutage is wrapped by what [Inbox.Process] and [Inbox.Replay] return
	// while the database is away, or what encodes payloads for it, or a dependency
	// ([DependencyError]). Nothing is known to be wrong with the message and no attempt is spent: do not acknowledge it, try again later.
	ErrOutage = result.ErrOutage

	// ErrDraining is the cause with which handlers are cancelled at the end of
	// [Config.DrainTimeout], and what deliveries are returned with that were
	// not started when Run's context ended.
	ErrDraining = result.ErrDraining

	// ErrRevoked is what deliveries are returned with that their source took back.
	ErrRevoked = errors.New("delivery revoked by its source")

	// ErrHandlerTimeout is the cause with which a handler is cancelled at the
	// end of [Config.HandlerTimeout].
	ErrHandlerTimeout = result.ErrHandlerTimeout

	// ErrTxBroken fails an attempt whose handler returned nil on a transaction
	// that cannot commit: one of its statements failed or was not sent, or its
	// context had ended.
	ErrTxBroken = result.ErrTxBroken

	// ErrTxEnded fails an attempt whose handler ended the transaction itself.
	// If the handler committed, the message becomes a dead letter at once.
	ErrTxEnded = result.ErrTxEnded

	// ErrNoDeadLetter is returned by [Inbox.Replay] when the dead letter does
	// not exist, belongs to another consumer, or is not open.
	ErrNoDeadLetter = errors.New("no such dead letter to replay")

	// ErrRedacted is returned for a dead letter that cannot be replayed any more:
	// its payload was deleted, see [Config.DeadLetterRedactAfter].
	ErrRedacted = errors.New("the payload of the dead letter was deleted")

	// ErrFull is returned by [Inbox.Store] when the inbox holds as many messages as
	// [Config.MaxStored] or [Config.MaxStoredPerKey] allow. Nothing was stored.
	ErrFull = result.ErrFull

	// ErrTooOld is wrapped by the error of a dead letter with the reason too_old:
	// the message's broker time is before the last purge, so the engine
	// cannot tell whether it was handled. Replaying it handles it.
	//
	// [Inbox.Process] returns it when many messages in a row are: it settles no more
	// of them.
	ErrTooOld = result.ErrTooOld

	// ErrPooler is returned at start when a pooler in transaction mode stands
	// before the database and loses prepared statements, and the pool relies on
	// them, as pgx does by default: any statement could fail at any time. Where it
	// shows only later, it is an outage.
	//
	// PgBouncer 1.21 and newer keeps prepared statements if max_prepared_statements
	// is above 0, which is the default since 1.24.
	ErrPooler = pooler.ErrLoses
)

// PanicError is the error of an attempt whose handler panicked.
type PanicError struct {
	Value any    // what was panicked with
	Stack []byte // where
}

// Error says what was panicked with.
func (e *PanicError) Error() string { return fmt.Sprintf("handler panicked: %v", e.Value) }

// Unwrap returns the value if it is an error.
func (e *PanicError) Unwrap() error {
	err, _ := e.Value.(error)
	return err
}

// DependencyError is returned by [Inbox.Process] and [Inbox.Replay] while a
// dependency of the message is away. It wraps [ErrOutage]: no attempt is spent, the
// message must come again.
type DependencyError struct {
	Name string // of its breaker
	Err  error
}

// Error names the dependency.
func (e *DependencyError) Error() string {
	return fmt.Sprintf("dependency %q is away: %v", e.Name, e.Err)
}

// Unwrap returns [ErrOutage] and what the dependency's breaker said.
func (e *DependencyError) Unwrap() []error { return []error{ErrOutage, e.Err} }

// withDependency names the dependency in err, unless b is nil.
func withDependency(b *breaker.Breaker, err error) error {
	if b == nil {
		return err
	}
	return &DependencyError{Name: b.Name(), Err: err}
}
