package startup

import (
	"context"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/semel-go/semel/internal/postgres/perpool"
	"github.com/semel-go/semel/internal/postgres/poolconfig"
	"github.com/semel-go/semel/internal/postgres/sqlstate"
)

// acquireTimeout is how long the start checks wait for a connection of the pool.
const acquireTimeout = 500 * time.Millisecond

// outsidePool limits the temporary connections of the start checks of all inboxes on one pool.
// Hundreds may start at once, and the pool is then busy with their own checks.
type outsidePool struct {
	// permits has an element for each such connection. It has room for two: while the checks of one inbox
	// wait for a locked table in its schema, the inboxes of other schemas can use the second connection.
	permits chan struct{}
}

var outsidePools perpool.Shared[outsidePool]

func outsideOf(pool *pgxpool.Pool) *outsidePool {
	return outsidePools.Of(pool, func() *outsidePool { return &outsidePool{permits: make(chan struct{}, 2)} })
}

// connect returns a connection for the checks. If the pool has none to spare, it opens a temporary one,
// because callers of StoreTx may hold the whole pool while they wait for the checks. After an error,
// conn is nil, and release must not be called.
func (c *Checks) connect(ctx context.Context) (conn *pgxpool.Conn, release func(), err error) {
	permits := c.outside.permits
	for {
		waiting, cancel := context.WithTimeout(ctx, acquireTimeout)
		conn, err = c.cfg.Pool.Acquire(waiting)
		isBusy := err != nil && waiting.Err() != nil && ctx.Err() == nil
		cancel()
		if !isBusy {
			return conn, conn.Release, err
		}
		select {
		case permits <- struct{}{}:
			return c.connectOutsidePool(ctx, func() { <-permits })
		default: // both temporary connections are in use, so wait for the pool again
		}
	}
}

// connectOutsidePool opens a temporary connection. releasePermit is called when that connection is closed,
// or could not be opened.
func (c *Checks) connectOutsidePool(ctx context.Context, releasePermit func()) (conn *pgxpool.Conn, release func(), err error) {
	temporary, err := poolconfig.Open(ctx, c.cfg.Pool.Config(), 1)
	if err != nil {
		releasePermit()
		return nil, nil, err
	}
	conn, err = temporary.Acquire(ctx)
	if err == nil {
		return conn, func() { conn.Release(); temporary.Close(); releasePermit() }, nil
	}
	temporary.Close()
	releasePermit()
	if sqlstate.Is(err, sqlstate.TooManyConnections) { // the pool may still free one
		conn, err = c.cfg.Pool.Acquire(ctx)
	}
	return conn, conn.Release, err
}
