package activity

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
)

// demandInterval is how often a write checks whether the pool needs its connection back.
const demandInterval = 100 * time.Millisecond

var errPoolBusy = errors.New("the pool has no spare connection")

// withConnection calls f on a spare connection of pool. If there is none, or if the
// pool runs out meanwhile, it calls f on a temporary connection outside of the pool.
func withConnection(ctx context.Context, pool *pgxpool.Pool, f func(context.Context, *pgx.Conn) error) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	if err := borrow(ctx, pool, f); !errors.Is(err, errPoolBusy) {
		return err
	}
	if pool.Stat().TotalConns() == 0 { // a closed pool must not be bypassed
		if err := pool.Ping(ctx); err != nil {
			return err
		}
	}
	// A pool of one connection runs the user's hooks, which may fetch a password or set a role.
	config := pool.Config()
	config.MaxConns, config.MinConns, config.MinIdleConns = 1, 0, 0
	temporary, err := pgxpool.NewWithConfig(ctx, config)
	if err != nil {
		return err
	}
	defer temporary.Close()
	return temporary.AcquireFunc(ctx, func(conn *pgxpool.Conn) error { return f(ctx, conn.Conn()) })
}

// borrow never takes the pool's last connection. It cancels f with errPoolBusy when all
// the others are taken.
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

func free(pool *pgxpool.Pool) int32 {
	s := pool.Stat()
	return s.MaxConns() - s.AcquiredConns() - s.ConstructingConns()
}
