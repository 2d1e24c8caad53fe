package inbox

import (
	"errors"
	"fmt"

	"github.com/semel-go/semel/breaker"
	"github.com/semel-go/semel/inbox/internal/result"
	"github.com/semel-go/semel/inbox/internal/startup"
	"github.com/semel-go/semel/internal/postgres/pooler"
	"github.com/semel-go/semel/internal/redact"
	"github.com/semel-go/semel/internal/tables/inboxstore"
)

var (
	// ErrOutage is wrapped by the error of [Inbox.Process] and [Inbox.Replay] while the database,
	// the codec or a dependency ([DependencyError]) is unavailable. Process also returns it after
	// "semel consumer pause". The error does not count as an attempt. Do not acknowledge the
	// message, and retry it later.
	ErrOutage = result.ErrOutage

	// ErrDraining is the cause with which handlers are cancelled after
	// [Config.DrainTimeout]. Unstarted deliveries are returned with it when Run's context
	// ends. [Inbox.Process] returns it late in the shutdown of a semel.Service.
	ErrDraining = result.ErrDraining

	// ErrRevoked is the error of a returned delivery that its source has revoked.
	ErrRevoked = errors.New("delivery revoked by its source")

	// ErrHandlerTimeout is the cause with which a handler is cancelled at the
	// end of [Config.HandlerTimeout].
	ErrHandlerTimeout = result.ErrHandlerTimeout

	// ErrTxBroken fails an attempt whose handler returned nil although the transaction
	// cannot commit. A statement failed, was not sent or was still running, or the context had ended.
	ErrTxBroken = result.ErrTxBroken

	// ErrTxEnded fails an attempt whose handler ended the transaction itself.
	// If the handler committed, the message becomes a dead letter at once.
	ErrTxEnded = result.ErrTxEnded

	// ErrNoDeadLetter is returned by [Inbox.Replay] when the dead letter does
	// not exist, belongs to another consumer, or is not open.
	ErrNoDeadLetter = inboxstore.ErrNoDeadLetter

	// ErrRedacted is returned for a dead letter whose payload was deleted, so that it cannot
	// be replayed. See [Config.DeadLetterRedactAfter].
	ErrRedacted = inboxstore.ErrRedacted

	// ErrFull is returned by [Inbox.Store] when the inbox holds as many messages as
	// [Config.MaxStored] or [Config.MaxStoredPerKey] allow. Nothing was stored.
	ErrFull = result.ErrFull

	// ErrTooOld is wrapped by the error of a too_old dead letter. The
	// message's broker time is before the last purge, so it may have been handled. A replay
	// handles it.
	//
	// After many such messages in a row, [Inbox.Process] and the methods that store return
	// ErrTooOld instead of writing more dead letters. So does webhook.Handler.AcceptFetched, for each
	// event that is older than the retention.
	ErrTooOld = result.ErrTooOld

	// ErrPooler is returned at startup when a transaction pooler loses the prepared statements that
	// pgx uses by default. If Semel notices the loss only later, it counts as an outage.
	//
	// PgBouncer 1.21 and newer keeps prepared statements if max_prepared_statements is above
	// 0, which is the default since 1.24.
	ErrPooler = pooler.ErrLoses
)

var (
	// ErrSynchronousCommit is returned at startup when synchronous_commit is off. A server crash
	// could then lose acknowledged messages.
	ErrSynchronousCommit = startup.ErrSynchronousCommit

	// ErrEncoding is returned at startup when the database is not UTF8.
	ErrEncoding = startup.ErrEncoding

	// ErrReadOnlyDatabase is returned at startup when the database does not accept writes.
	ErrReadOnlyDatabase = startup.ErrReadOnlyDatabase

	// ErrIsolation is returned at startup when [Strict] or [ViaInbox] is set and transactions are
	// not READ COMMITTED. With [Config.Serial], it is returned for REPEATABLE READ.
	ErrIsolation = startup.ErrIsolation

	// ErrUnordered is returned by [Inbox.Run] or semel.New when [Strict] ordering is configured and
	// the source does not preserve the order of messages with the same key.
	ErrUnordered = errors.New("source does not guarantee per-key ordering")
)

// PanicError is the error of an attempt whose handler panicked.
type PanicError struct {
	Value any    // the argument of panic
	Stack []byte // of the panicking goroutine
}

// Error includes the panic value.
func (e *PanicError) Error() string { return "handler panicked: " + redact.Panic(e.Value) }

// Unwrap returns the value if it is an error.
func (e *PanicError) Unwrap() error {
	err, _ := e.Value.(error)
	return err
}

// DependencyError is returned by [Inbox.Process] and [Inbox.Replay] while a dependency is
// unavailable. It wraps [ErrOutage], and does not count as an attempt. The caller must wait, and
// then retry the message.
type DependencyError struct {
	Name string // of its breaker
	Err  error
}

// Error names the dependency.
func (e *DependencyError) Error() string {
	return fmt.Sprintf("dependency %q is unavailable: %v", e.Name, e.Err)
}

// Unwrap returns [ErrOutage] and the breaker's error.
func (e *DependencyError) Unwrap() []error { return []error{ErrOutage, e.Err} }

// withDependency names the dependency in err, unless b is nil.
func withDependency(b *breaker.Breaker, err error) error {
	if b == nil {
		return err
	}
	return &DependencyError{Name: b.Name(), Err: err}
}
