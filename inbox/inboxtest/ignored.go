package inboxtest

import (
	"errors"
	"slices"
	"sync"
)

// This file decides whether a handler has ignored a failed statement. [attempt.run] asks after each run of
// the handler. A failure counts as ignored if the handler went on, and returned nil or the error of a later
// statement. Two cases are allowed: the handler rolled back to a savepoint, or the statement is a cleanup.

// failure is a statement that failed in one run of the handler.
type failure struct {
	sql string
	err error

	// undone reports that a rollback to a savepoint followed.
	undone bool
}

// cleanups holds the SQL of the handler's deferred statements. A statement counts as deferred once it has
// failed after the failure that the handler returned. The handler may drop the error of such a statement,
// because the inbox commits nothing if it fails. cleanups is safe for concurrent use.
type cleanups struct{ statements sync.Map }

// ignored returns a failed statement that the handler has ignored, or "". The failures are
// those of one run, which returned err.
//
// It also adds to c. [scenario.interrupted] injects a fault at the first statement, then in a new run at the
// second, and so on. So an earlier run has added a deferred statement before that statement gets the fault.
func (c *cleanups) ignored(failures []failure, err error) (sql string) {
	// The failures after the returned one are cleanups, so only an earlier failure can count as ignored. If err
	// is nil, returned is len(failures). No i is then greater, so failures[returned] is never read.
	returned := indexOfReturned(failures, err)
	for i, f := range failures {
		_, isCleanup := c.statements.Load(f.sql)
		switch {
		case i > returned && f.sql != failures[returned].sql: // a batch reports its failure repeatedly
			c.statements.Store(f.sql, true)
		case i < returned && !f.undone && !isCleanup:
			return f.sql
		}
	}
	return ""
}

// indexOfReturned returns the index of the failure that the handler returned as err, or the
// number of failures if err is nil. In doubt it returns 0, so that no failure counts as ignored.
func indexOfReturned(failures []failure, err error) int {
	if err == nil {
		return len(failures)
	}
	// If err joins several errors, one of them may be the handler's own error for the first failure.
	if errors.As(err, new(interface{ Unwrap() []error })) {
		return 0
	}
	return max(0, slices.IndexFunc(failures, func(f failure) bool { return errors.Is(err, f.err) }))
}
