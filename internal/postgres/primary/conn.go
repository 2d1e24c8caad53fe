package primary

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/semel-go/semel/internal/postgres/sqlstate"
)

// acquired is the name under which [Conn] embeds its connection. A field with the name Conn would hide
// the method [pgxpool.Conn.Conn].
type acquired = pgxpool.Conn

// Conn is a connection of a [Pool]. It is not safe for concurrent use.
type Conn struct {
	*acquired

	// pool is nil unless the connection is watched for a frozen server: see [Pool.watch].
	pool *Pool

	// silent reports that the server accepted no new connection while this one was held.
	silent atomic.Bool

	// If several schemas use one pool, each may hold only a share of its connections (see [Pool.ShareOf]). share is
	// set if this connection counts against such a limit. It then has one element in the channel place, which
	// leaveShare gives back. since is when the connection was acquired, because a slow use shrinks the share.
	share *share
	place <-chan struct{}
	since time.Time

	// leaveSpare is set if the connection belongs to a [Spare]. It frees its place there.
	leaveSpare func()
}

// Explain marks a statement's error with [ErrSilent] if the connection's server was found silent.
func (c *Conn) Explain(err error) error {
	if err == nil || !c.silent.Load() {
		return err
	}
	return fmt.Errorf("%w: %w", ErrSilent, err)
}

// RequireWritable makes one read. It returns [ErrReadOnly] if the server takes no writes, and
// then closes the connection, because the next one may reach a new primary.
func (c *Conn) RequireWritable(ctx context.Context) error {
	var readOnly bool
	err := c.QueryRow(ctx, `SELECT pg_catalog.current_setting('transaction_read_only') = 'on'`, pgx.QueryExecModeExec).Scan(&readOnly)
	if err != nil || !readOnly {
		return c.Explain(err)
	}
	_ = c.Conn().Close(ctx)
	return ErrReadOnly
}

// Release returns the connection to its pool. For a watched or spare connection it uses the function
// [Release], which keeps a broken connection from occupying a place in the pool.
func (c *Conn) Release() {
	defer c.leaveShare()
	switch {
	case c.leaveSpare != nil:
		Release(c.acquired)
		c.leaveSpare()
		c.leaveSpare = nil
	case c.unwatch():
		Release(c.acquired)
	default:
		c.acquired.Release()
	}
}

// ReleaseAfter is Release, but closes the connection if err says that its server is read-only.
// A former primary may keep its connections, and pgx checks target_session_attrs only when it connects.
func (c *Conn) ReleaseAfter(ctx context.Context, err error) {
	if sqlstate.Is(err, sqlstate.ReadOnly) {
		_ = c.Conn().Close(ctx) // the pool drops it in any case
	}
	c.Release()
}

// Hijack is [pgxpool.Conn.Hijack].
func (c *Conn) Hijack() *pgx.Conn {
	c.leaveShare()
	c.unwatch()
	return c.acquired.Hijack()
}

// unwatch ends the watch of the connection, and reports whether it was watched until now.
func (c *Conn) unwatch() bool {
	if c.pool == nil {
		return false
	}
	c.pool.mu.Lock()
	defer c.pool.mu.Unlock()
	_, watched := c.pool.held[c]
	delete(c.pool.held, c)
	return watched
}
