package sqltx

import (
	"context"
	"database/sql/driver"
	"errors"
)

// stmt is a checked query. It holds no resource on the server.
type stmt struct {
	conn  *conn
	query string
}

// NumInput leaves the check of the arguments to pgx, so that the engine sees a mismatch.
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
