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
	// activityDelay is the interval between two writes of a process, and time for the write itself.
	activityDelay = activity.WriteInterval + 3*time.Second

	activityPoll = 250 * time.Millisecond
)

// awaitActivity waits until the processes have written the activity that they had in memory when the
// erasure began. It has the keys and errors of failed attempts, and would bring them back afterwards.
// The wait ends 35 seconds after that start at the latest, when a silent process counts as dead.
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
			r.Progress("", r.searched)
		}
		pace.Sleep(activityPoll, ctx.Done())
	}
}
