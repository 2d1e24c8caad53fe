package activity

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/semel-go/semel/internal/postgres/perpool"
	"github.com/semel-go/semel/internal/postgres/primary"
)

const (
	// demandInterval is how often a write checks whether the pool needs its connection back.
	demandInterval = 100 * time.Millisecond

	// writesAtOnce limits the writes of all recorders on one pool. A [Recorder] writes the activity of a
	// consumer or a relay. If the tables of one schema are locked, the writes of its consumer and of its relay
	// both wait. The third write is then still free for the other schemas.
	writesAtOnce = 3
)

var errPoolBusy = errors.New("the pool has no free connection")

// connections gives all recorders on one pool the connections for their writes, and limits those writes.
// Consumers and relays that start together also write together. Without a limit they would fill the pool.
type connections struct {
	pool    *pgxpool.Pool
	permits chan struct{} // permits has an element for each write in progress.

	// spare holds the connections outside of the pool. Each write that waits or is in progress counts
	// as its user, so they stay open until the last of those writes has ended.
	spare *primary.Spare
}

var sharedConnections perpool.Shared[connections]

func connectionsOf(pool *pgxpool.Pool) *connections {
	return sharedConnections.Of(pool, func() *connections {
		return &connections{pool: pool, permits: make(chan struct{}, writesAtOnce), spare: primary.SpareOf(pool, primary.Activity)}
	})
}

// use waits for a permit, and then calls [connections.withConnection]. The wait and the call may each
// take writeTimeout. If they shared one timeout, a long queue would leave no time for any write.
func (c *connections) use(ctx context.Context, schema string, f func(context.Context, *pgx.Conn) error) error {
	waiting, stopWaiting := context.WithTimeout(ctx, writeTimeout)
	defer stopWaiting()
	c.spare.Enter()
	defer c.spare.Leave()
	select {
	case c.permits <- struct{}{}:
		defer func() { <-c.permits }()
	case <-waiting.Done():
		return waiting.Err()
	}
	ctx, cancel := context.WithTimeout(ctx, writeTimeout)
	defer cancel()
	return c.withConnection(ctx, schema, f)
}

// withConnection calls f on a free connection of the pool. If there is none, or if the
// pool runs out meanwhile, it calls f on a spare connection outside of the pool.
//
// Unlike [primary.Spare.AcquireAny], it never waits for the pool. Handling needs no table of activity, so
// a write that waits for a locked one must not keep a connection from the handlers.
func (c *connections) withConnection(ctx context.Context, schema string, f func(context.Context, *pgx.Conn) error) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	if err := borrow(ctx, c.pool, f); !errors.Is(err, errPoolBusy) {
		return err
	}
	if c.pool.Stat().TotalConns() == 0 { // the pool may be closed; Ping then fails, and no temporary connection is opened
		if err := c.pool.Ping(ctx); err != nil {
			return err
		}
	}
	conn, err := c.spare.Acquire(ctx, schema)
	if err != nil {
		return err
	}
	defer func() { conn.ReleaseAfter(ctx, err) }()
	err = f(ctx, conn.Conn())
	return err
}

// borrow calls f on a connection of the pool, but never takes the last free one. If the pool has no
// free connection left while f runs, borrow cancels f. It returns errPoolBusy in both cases.
func borrow(ctx context.Context, pool *pgxpool.Pool, f func(context.Context, *pgx.Conn) error) error {
	if free(pool) < 2 {
		return errPoolBusy
	}
	var watcher sync.WaitGroup
	defer watcher.Wait()
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	watcher.Go(func() {
		for ctx.Err() == nil {
			select {
			case <-ctx.Done():
			case <-time.After(demandInterval):
				if free(pool) == 0 {
					cancel(errPoolBusy)
				}
			}
		}
	})
	err := pool.AcquireFunc(ctx, func(conn *pgxpool.Conn) error { return f(ctx, conn.Conn()) })
	if err != nil && errors.Is(context.Cause(ctx), errPoolBusy) {
		return errPoolBusy
	}
	return err
}

// free returns how many more connections the pool can hand out, whether they are open already or not.
func free(pool *pgxpool.Pool) int32 {
	s := pool.Stat()
	return s.MaxConns() - s.AcquiredConns() - s.ConstructingConns()
}
