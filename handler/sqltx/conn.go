package sqltx

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"sync"
	"sync/atomic"

	"github.com/jackc/pgx/v5"
)

// database/sql makes a *sql.Tx only from a driver. So this package has a small driver, whose only
// connection passes all statements to the open pgx transaction of the inbox's engine. The function [run]
// sets that up for each call of a handler.

// conn is the driver's connection and transaction for one call of a handler.
// All statements go through tx, never tx.Conn(), so that the engine sees their failures.
type conn struct {
	handlerCtx context.Context //nolint:containedctx // for the methods of sql.Tx that take none

	// refused is set if the handler has called Commit or Rollback.
	refused atomic.Bool

	// cached is set if GORM has tried to put a statement into its cache, see [errStatementCache].
	cached atomic.Bool

	// running counts the handler's calls that hold mu or wait for it. It tells detach that a goroutine of
	// the handler is still in a statement.
	running atomic.Int32

	// mu is held during I/O, so that detach waits for other goroutines. For
	// example, database/sql closes rows in the background when their context ends.
	mu sync.Mutex

	// tx is nil after detach.
	tx pgx.Tx

	// latest is the result of the last query. No other rows can be open.
	latest pgx.Rows

	// zones is empty until a statement brings a time zone.
	zones zones
}

// Begin implements [driver.Conn]. The transaction is already open.
func (c *conn) Begin() (driver.Tx, error) { return c, nil }

// Commit implements [driver.Tx]. It refuses, as Rollback does.
func (c *conn) Commit() error { return c.Rollback() }

// Rollback implements [driver.Tx]. It refuses, because the engine ends the transaction.
func (c *conn) Rollback() error {
	c.refused.Store(true)
	return ErrEngineOwnsTx
}

// Close implements [driver.Conn]. The engine keeps the connection.
func (*conn) Close() error { return nil }

// CheckNamedValue accepts every argument, because pgx converts them.
func (*conn) CheckNamedValue(*driver.NamedValue) error { return nil }

// ExecContext implements [driver.ExecerContext].
func (c *conn) ExecContext(ctx context.Context, query string, args []driver.NamedValue) (result driver.Result, err error) {
	err = c.use(func(tx pgx.Tx) error {
		ctx := c.contextFor(ctx)
		if _, err := c.enterZone(ctx, tx); err != nil {
			return err
		}
		tag, err := tx.Exec(ctx, query, arguments(args)...)
		result = driver.RowsAffected(tag.RowsAffected())
		return err
	})
	return result, err
}

// QueryContext implements [driver.QueryerContext].
func (c *conn) QueryContext(ctx context.Context, query string, args []driver.NamedValue) (result driver.Rows, err error) {
	err = c.use(func(tx pgx.Tx) error {
		ctx := c.contextFor(ctx)
		zone, err := c.enterZone(ctx, tx)
		if err != nil {
			return err
		}
		source, err := tx.Query(ctx, query, arguments(args, binaryFormats)...)
		if err != nil {
			return err
		}
		result, err = newRows(c, source, zone)
		if err == nil {
			c.latest = source
		}
		return err
	})
	return result, err
}

// PrepareContext only lets the server check the query. A named statement would
// duplicate pgx's statement cache, and need a round trip for its removal.
func (c *conn) PrepareContext(ctx context.Context, query string) (driver.Stmt, error) {
	if calledByStatementCache() {
		c.cached.Store(true)
		return nil, errStatementCache
	}
	return &stmt{conn: c, query: query}, c.use(func(tx pgx.Tx) error {
		_, err := tx.Prepare(c.contextFor(ctx), "", query)
		return err
	})
}

// Prepare implements [driver.Conn].
func (c *conn) Prepare(query string) (driver.Stmt, error) {
	return c.PrepareContext(c.handlerCtx, query)
}

// use is [conn.locked] for a call that the handler has made, which it counts in running.
func (c *conn) use(f func(pgx.Tx) error) error {
	c.running.Add(1)
	defer c.running.Add(-1)
	return c.locked(f)
}

// locked gives f exclusive access to the transaction, unless the handler has returned.
func (c *conn) locked(f func(pgx.Tx) error) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.tx == nil {
		return sql.ErrTxDone
	}
	return f(c.tx)
}

// detach returns the transaction to the engine. If a goroutine of the handler is still in
// a statement, it closes the connection, which ends that statement and prevents a commit.
func (c *conn) detach() (interrupted bool) {
	interrupted = c.running.Load() > 0
	if interrupted {
		_ = c.tx.Conn().PgConn().Conn().Close() // another goroutine uses pgx, so only the socket is safe to touch
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.tx = nil
	if c.latest != nil {
		c.latest.Close() // the engine sees a failure in the state of the connection
	}
	return interrupted
}

// contextFor lets a timeout or a shutdown interrupt Exec, Query and Prepare,
// for which database/sql passes the background context.
func (c *conn) contextFor(ctx context.Context) context.Context {
	if ctx == context.Background() {
		return c.handlerCtx
	}
	return ctx
}

// arguments returns the values of args for pgx, after options, which pgx expects first.
func arguments(args []driver.NamedValue, options ...any) []any {
	all := append(make([]any, 0, len(options)+len(args)), options...)
	for _, arg := range args {
		all = append(all, arg.Value)
	}
	return all
}

// connector is a driver with a single connection.
type connector struct{ conn *conn }

// Connect implements [driver.Connector].
func (c connector) Connect(context.Context) (driver.Conn, error) { return c.conn, nil }

// Driver implements [driver.Connector].
func (c connector) Driver() driver.Driver { return c }

// Open implements [driver.Driver].
func (c connector) Open(string) (driver.Conn, error) { return c.conn, nil }
