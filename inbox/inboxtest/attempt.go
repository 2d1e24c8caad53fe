package inboxtest

import (
	"context"
	"errors"
	"fmt"
	"runtime/debug"
	"sync"

	"github.com/jackc/pgx/v5"
)

// fault is a failure that is injected at a statement.
type fault int

const (
	noFault       fault = iota
	cutConnection       // The connection breaks before the statement is sent.
	cancelHandler       // The handler is cancelled before the statement is sent.
	loseAnswer          // The server executes the statement, and then the connection breaks.
)

// attempt follows the statements of one run of the handler. The pool's [tracer] calls it before and after
// each statement. It injects the fault that the scenario has chosen. It also reports two mistakes: a write
// outside the transaction, and an ignored error.
type attempt struct {
	conn   *pgx.Conn           // conn carries the handler's transaction.
	cancel context.CancelFunc  // cancel ends the handler's context.
	fail   func(mistake error) // fail ends the scenario.

	// cleanups holds the handler's deferred statements, whose errors the handler may ignore.
	cleanups *cleanups

	fault       fault
	faultAt     int   // faultAt is the index of the statement that gets the fault.
	commitFault fault // commitFault is injected at the inbox's COMMIT, after the handler has returned.

	mu         sync.Mutex // guards the fields below until the handler returns
	statements int        // statements counts the handler's statements so far.
	failures   []failure
	injected   bool // injected is set once the handler has reached the statement at faultAt.
	returned   bool // returned is set once the handler has returned.
}

// run calls handle, and then fails the scenario if the handler has ignored a failed statement. The tracer
// finds the attempt both through the connection and through the handler's context.
func (a *attempt) run(ctx context.Context, handle func(context.Context) error) (err error) {
	a.conn.PgConn().CustomData()[connKey] = a
	defer func() {
		if value := recover(); value != nil {
			err = fmt.Errorf("handler panicked: %v\n%s", value, debug.Stack())
		}
		a.mu.Lock()
		defer a.mu.Unlock()
		a.returned = true
		if sql := a.cleanups.ignored(a.failures, err); sql != "" {
			a.fail(withStatement(errIgnoresError, sql))
		}
	}()
	return handle(context.WithValue(ctx, attemptKey{}, a))
}

// beforeStatement injects a fault if one is due at this statement. A rollback to a savepoint marks the
// earlier failures as undone.
func (a *attempt) beforeStatement(sql string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	switch {
	case a.returned:
		if startsWith(sql, "commit") {
			a.inject(a.commitFault)
		}
		return
	case startsWith(sql, "rollback"):
		for i := range a.failures {
			a.failures[i].undone = true
		}
	}
	if a.fault != noFault && a.statements == a.faultAt {
		a.injected = true
		a.inject(a.fault)
	}
	a.statements++
}

// afterStatement records a failed statement, except one that sets, releases or rolls back to a savepoint.
// A missing row or a failed scan does not count, because the server has executed the statement.
func (a *attempt) afterStatement(sql string, err error) {
	executed := err == nil || errors.Is(err, pgx.ErrNoRows) || errors.As(err, new(pgx.ScanArgError))
	if executed || isSavepoint(sql) {
		return
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	a.failures = append(a.failures, failure{sql: sql, err: err})
}

// wroteOutside fails the scenario because the handler has written on another connection than conn. It
// allows writes after the handler has returned, such as those of AfterCommit.
func (a *attempt) wroteOutside(sql string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if !a.returned {
		a.fail(withStatement(errWritesOutside, sql))
	}
}

func (a *attempt) inject(f fault) {
	switch f {
	case cutConnection:
		_ = socketOf(a.conn).Close()
	case cancelHandler:
		a.cancel()
	case loseAnswer:
		socketOf(a.conn).dropAnswer.Store(true)
	}
}

func isSavepoint(sql string) bool { return startsWith(sql, "savepoint", "rollback", "release") }
