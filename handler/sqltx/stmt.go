package sqltx

import (
	"context"
	"database/sql/driver"
	"errors"
)

// stmt is a query that the server has checked in [conn.PrepareContext]. It holds no resource on the
// server, and runs like any other query.
type stmt struct {
	conn  *conn
	query string
}

// NumInput returns -1, so database/sql leaves the check of the arguments to pgx. The inbox's engine then
// sees a wrong number of arguments, even if the handler ignores the error.
func (*stmt) NumInput() int { return -1 }

// Close implements [driver.Stmt].
func (*stmt) Close() error { return nil }

// ExecContext implements [driver.StmtExecContext].
func (s *stmt) ExecContext(ctx context.Context, args []driver.NamedValue) (driver.Result, error) {
	return s.conn.ExecContext(ctx, s.query, args)
}

// QueryContext implements [driver.StmtQueryContext].
func (s *stmt) QueryContext(ctx context.Context, args []driver.NamedValue) (driver.Rows, error) {
	return s.conn.QueryContext(ctx, s.query, args)
}

// Exec is required by [driver.Stmt], but database/sql calls ExecContext instead.
func (*stmt) Exec([]driver.Value) (driver.Result, error) { return nil, errors.ErrUnsupported }

// Query is required by [driver.Stmt], but database/sql calls QueryContext instead.
func (*stmt) Query([]driver.Value) (driver.Rows, error) { return nil, errors.ErrUnsupported }
