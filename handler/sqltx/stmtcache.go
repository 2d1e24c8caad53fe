package sqltx

import (
	"errors"
	"fmt"
	"runtime"
	"strings"
)

// A *sql.Stmt works only in the *sql.DB that prepared it, and each call of a handler has its
// own. So a handler can share no prepared statement with the service, or with another message.

var errStatementCache = errors.New("a handler cannot share prepared statements: remove PrepareStmt from its gorm.Session, or run the query without Tx.Stmt; pgx already caches statements")

// calledByStatementCache reports whether a GORM session with PrepareStmt is preparing a statement.
// GORM would keep it for all transactions of the service, and each of them would then fail.
// Only the call stack distinguishes this from a handler's own Prepare, which is harmless.
func calledByStatementCache() bool {
	var callers [16]uintptr // GORM is about ten calls away
	frames := runtime.CallersFrames(callers[:runtime.Callers(2, callers[:])])
	for {
		frame, more := frames.Next()
		if strings.Contains(frame.Function, "gorm.(*PreparedStmtTX).") {
			return true
		}
		if !more {
			return false
		}
	}
}

// explainStatements runs work, the handler. If that has tried to share a prepared statement, the error is
// or wraps errStatementCache, which names the remedy.
func (c *conn) explainStatements(work func() error) (err error) {
	defer func() {
		switch {
		case c.cached.Load():
			// GORM's Row drops the error of Prepare, and returns a row whose Scan panics.
			_ = recover()
			err = errStatementCache
		case err != nil && isForeignStatement(err):
			err = fmt.Errorf("%w: %w", errStatementCache, err)
		}
	}()
	return work()
}

// isForeignStatement reports whether Tx.Stmt has refused a statement of another *sql.DB. It reads the
// text, because database/sql has no value for this error. It uses Sprint, which survives a nil pointer
// whose Error method panics.
func isForeignStatement(err error) bool {
	return strings.Contains(fmt.Sprint(err), "Tx.Stmt: statement from different database")
}
