package relay

import (
	"context"
	"errors"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/internal/postgres/durable"
	"github.com/semel-go/semel/internal/postgres/pgscan"
	"github.com/semel-go/semel/internal/postgres/primary"
	"github.com/semel-go/semel/internal/postgres/sqlstate"
)

var (
	// errServerChanged ends a [run], so that the relay starts again with an empty state. After a failover
	// or a restore, events that the relay has read may be gone, and new events may get their numbers.
	errServerChanged = errors.New("another server is the primary, or the server has restarted")

	// errReadOnly refuses a read from a read-only server. A standby lags, and cannot list the transactions
	// that are writing events. A former primary gets no new events.
	errReadOnly = primary.ErrReadOnly
)

// database runs statements on the user's pool, and stops using a server that is no longer the
// primary. It is safe for concurrent use.
//
// The pool checks a server's role only when it connects. So database closes a connection that turns
// out to be read-only. Package primary closes the connections to a server that no longer answers.
type database struct {
	pool *primary.Pool

	// server is the one on which the run began. Before a run it is nil, and reads accept any server.
	server *durable.Server
}

// serverState describes the server of a transaction.
type serverState struct {
	durable.Server
	readOnly bool // readOnly is also set during recovery.
}

// queue adds the statement that fills s to a batch.
func (s *serverState) queue(b *pgx.Batch) {
	b.Queue(`SELECT current_setting('transaction_read_only') = 'on', ` + durable.Columns).QueryRow(func(row pgx.Row) error {
		return row.Scan(s.Targets(&s.readOnly)...)
	})
}

// exec runs one statement.
func (d database) exec(ctx context.Context, sql string, args ...any) error {
	return d.use(ctx, func(conn *pgx.Conn) error {
		_, err := conn.Exec(ctx, sql, args...)
		return err
	})
}

// each runs one query. It scans each row into targets, and then calls f.
func (d database) each(ctx context.Context, targets []any, f func(), sql string, args ...any) error {
	return d.use(ctx, func(conn *pgx.Conn) error {
		return pgscan.Each(ctx, conn, targets, f, sql, args...)
	})
}

// write runs a batch as one transaction. Its result includes that of the commit.
func (d database) write(ctx context.Context, b *pgx.Batch) error {
	return d.use(ctx, func(conn *pgx.Conn) error { return conn.SendBatch(ctx, b).Close() })
}

// read runs a batch, and returns the server that answered. It returns an error if that server is
// read-only, or is not the one on which the run began. The caller must then ignore the results.
// Before a run, d.server is nil, and read makes neither check.
func (d database) read(ctx context.Context, b *pgx.Batch) (seen durable.Server, err error) {
	err = d.use(ctx, func(conn *pgx.Conn) error {
		seen, err = d.readOn(ctx, conn, b)
		return err
	})
	return seen, err
}

// readOn is [database.read] on a given connection. The check of the server is part of the batch, so it
// adds no round trip.
func (d database) readOn(ctx context.Context, conn *pgx.Conn, b *pgx.Batch) (durable.Server, error) {
	var seen serverState
	seen.queue(b)
	err := conn.SendBatch(ctx, b).Close()
	switch {
	case err != nil || d.server == nil:
	case seen.readOnly:
		err = errReadOnly
	case !seen.Is(*d.server):
		err = errServerChanged
	}
	return seen.Server, err
}

// readPrimary is [database.read] for a caller outside a run. It accepts any server that is not
// read-only.
func (d database) readPrimary(ctx context.Context, b *pgx.Batch) error {
	var seen serverState
	seen.queue(b)
	return d.use(ctx, func(conn *pgx.Conn) error {
		err := conn.SendBatch(ctx, b).Close()
		if err == nil && seen.readOnly {
			return errReadOnly
		}
		return err
	})
}

// use calls f with a connection of the pool. It closes that connection if f has met a read-only server.
func (d database) use(ctx context.Context, f func(*pgx.Conn) error) error {
	conn, err := d.pool.Acquire(ctx)
	if err != nil {
		return err
	}
	defer conn.Release()
	err = conn.Explain(f(conn.Conn())) // Explain adds primary.ErrSilent if the server has stopped answering.
	if errors.Is(err, errReadOnly) || sqlstate.Is(err, sqlstate.ReadOnly) {
		_ = conn.Conn().Close(ctx) // The pool then replaces it.
	}
	return err
}
