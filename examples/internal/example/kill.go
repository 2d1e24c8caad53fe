package example

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/semel-go/semel/examples/internal/procs"
)

// KillInFlight waits until a process has uncommitted writes, kills it with
// SIGKILL and restarts it. It returns the number of interrupted transactions.
func (r *Run) KillInFlight(ctx context.Context, c *procs.Group, name string) (inFlight int, err error) {
	for {
		// Freeze first, so that no transaction ends between the count and the
		// kill.
		if err := c.Freeze(name); err != nil {
			return 0, err
		}
		if inFlight, err = r.openTransactions(ctx, name); err != nil {
			return 0, errors.Join(err, c.Thaw(name))
		}
		if inFlight > 0 {
			return inFlight, c.Replace(name, func() {})
		}
		if err := c.Thaw(name); err != nil {
			return 0, err
		}
		if err := Wait(ctx, 5*time.Millisecond); err != nil {
			return 0, err
		}
	}
}

// openTransactions counts a process's transactions with uncommitted writes.
func (r *Run) openTransactions(ctx context.Context, name string) (n int, err error) {
	err = r.Pool.QueryRow(ctx, `
		SELECT count(*)
		FROM pg_stat_activity
		WHERE application_name = $1
		  AND backend_xid IS NOT NULL`, r.Schema+" "+name).Scan(&n)
	if err != nil {
		return 0, fmt.Errorf("count open transactions of %s: %w", name, err)
	}
	return n, nil
}
