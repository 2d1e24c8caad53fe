package attempt

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/postgres/sqlstate"
	"github.com/semel-go/semel/internal/provider/twopass"
)

// A connection of pgx allows one user at a time, and a second one can crash the process.
// A handler may start goroutines that outlive it. So each statement takes the connection,
// and the engine takes it back only if it is free when the handler returns.

var errBusy = errors.New("conn busy: close the rows of the previous query first, and send one statement at a time")

// txState records how a handler uses its transaction. A [handlerTx] and its savepoints write it, and
// [transaction.verify] reads it after the handler has returned.
type txState struct {
	// causes has the [handler.Cause] of each message that the handler runs for. Usually there is one. But
	// handler.Batch and handler.Queued postpone the work of several messages to one function at the end of
	// the batch: see [collection].
	causes []*handler.Cause

	// pass is the handler's context. Through it, a handler.Prepared asks the engine to run its prepare step,
	// such as a call to a provider, outside the transaction: see [Runner.handleAlone]. It has its own lock.
	pass twopass.Pass

	// batched reports that other handlers share the transaction, and inherited that an
	// earlier one has executed SAVEPOINT.
	batched, inherited bool

	// routed reports that the message had reached a route of its own before this attempt, see [Item.isRouted].
	routed bool

	// mu guards the fields below. They never change once returned is set, so the engine
	// then reads them without the lock.
	mu sync.Mutex

	// returned reports that the handler has returned, or that the engine has abandoned it.
	returned bool

	// inUse reports that a statement is running, or that its results are still open.
	inUse bool

	// used reports that the handler may have read or written rows that other messages of its batch need.
	used bool

	// usedByHandler reports any use of the transaction, except by a version guard: middleware that skips
	// outdated messages. guardIsNext reports that the next statement is such a guard's. See [TxUse].
	usedByHandler, guardIsNext bool

	// unsent is the error of the first statement that failed in the client.
	unsent error

	// atSavepoint is the value of unsent at the last SAVEPOINT statement. A rollback restores it.
	atSavepoint error

	// savepoint reports that this handler has executed SAVEPOINT.
	savepoint bool

	// escaped reports that writes may have committed outside the engine's control: a statement of the
	// handler ended with a commit, or a pgx batch ended the transaction.
	escaped bool

	// mustRunAgain is set if other messages may have changed the handler's result, and says why. For example,
	// a statement has lost a deadlock, or has failed at a batch's short lock_timeout. The transaction is then
	// undone. Unlike unsent, this error survives a rollback to a savepoint.
	mustRunAgain error

	// collection holds the handler's postponed work, see [handlerTx.Collect].
	collection *collection
}

// sealing runs h with [txState.pass] as its context, and seals the transaction as soon as h returns.
// Sealing must come before the handler's context ends. If a goroutine of the handler still runs a statement,
// the end of the context interrupts it, and the engine would no longer see that the connection was in use.
func sealing(h handler.Func) handler.Func {
	return func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		view := tx.(*handlerTx)
		defer view.seal()
		return h(view.pass.Begin(ctx), tx, msg)
	}
}

// seal refuses all further statements. The real transaction may stay open for the next handler of a batch.
func (s *txState) seal() {
	s.update(func() { s.returned = true })
	s.pass.End()
}

// update runs change under the lock, unless the handler has returned.
func (s *txState) update(change func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.returned {
		change()
	}
}

// take reserves the connection for one statement. After a nil error, the caller must call release.
func (s *txState) take() error {
	err := pgx.ErrTxClosed
	s.update(func() {
		err = nil
		if s.inUse {
			err = errBusy
		}
		s.inUse = true
	})
	return err
}

// release frees the connection after a statement that ended with err.
func (s *txState) release(err error) {
	s.update(func() {
		s.inUse = false
		if err == nil {
			return
		}
		// The handler may ignore these errors by means of a savepoint, although the statement would have succeeded
		// at another time. A batch has a short lock_timeout, so outside a batch the statement would have waited.
		if sqlstate.IsCollision(err) || s.batched && sqlstate.Is(err, sqlstate.LockTimeout) {
			s.mustRunAgain = fmt.Errorf("a statement has collided with another transaction: %w", err)
		}
	})
}

// record keeps err if the statement was not executed, and returns it. The
// server's own errors show in the status of the transaction instead.
func (s *txState) record(err error) error {
	if err != nil && !wasExecuted(err) {
		s.update(func() { s.unsent = cmp.Or(s.unsent, err) })
	}
	return err
}

// wasExecuted reports whether err proves that its statement reached the server.
func wasExecuted(err error) bool {
	return sqlstate.Of(err) != "" || errors.Is(err, pgx.ErrNoRows) || errors.As(err, new(pgx.ScanArgError))
}
