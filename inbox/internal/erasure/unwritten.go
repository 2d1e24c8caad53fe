package erasure

import (
	"context"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/internal/pace"
	"github.com/semel-go/semel/internal/postgres/pgscan"
	"github.com/semel-go/semel/internal/tables/activity"
)

const (
	// activityDelay is how long a process may keep activity in memory: the interval between two of its writes,
	// plus some time for the write itself.
	activityDelay = activity.WriteInterval + 3*time.Second

	// activityPoll is the time between two checks of [run.awaitActivity].
	activityPoll = 250 * time.Millisecond
)

// awaitActivity waits until the running processes have written the activity that they had in memory when the
// erasure began. That activity has the keys and errors of failed attempts, so a later write would bring the
// person's data back. The wait ends at most 35 seconds after the erasure began, because
// queries/unwritten.sql counts a process as dead after so long a silence.
func (r *run) awaitActivity(ctx context.Context, began time.Time) error {
	for {
		isUnwritten, err := pgscan.One(ctx, r.db, pgx.RowTo[bool], r.sql("unwritten"), time.Since(began).Microseconds(), activityDelay.Microseconds())
		if err != nil {
			return fmt.Errorf("wait for the activity of running processes: %w", err)
		}
		if !isUnwritten {
			return nil
		}
		if r.Progress != nil {
			r.Progress("", r.searched) // the empty name of a table tells the caller that the erasure waits
		}
		pace.Sleep(activityPoll, ctx.Done())
	}
}
