package handwritten

import (
	"context"
	"sync/atomic"
	"time"
)

// pollInterval is the pause after a poll that found no rows.
const pollInterval = 25 * time.Millisecond

// Poll is the loop of a relay or a worker. It calls next until ctx ends or next fails, and adds the
// number of finished rows to done. It pauses only when the table has no free row.
func Poll(ctx context.Context, next func(context.Context) (int, error), done *atomic.Int64) error {
	for ctx.Err() == nil {
		n, err := next(ctx)
		if err != nil && ctx.Err() == nil {
			return err
		}
		done.Add(int64(n))
		if n == 0 {
			select {
			case <-ctx.Done():
			case <-time.After(pollInterval):
			}
		}
	}
	return nil
}
