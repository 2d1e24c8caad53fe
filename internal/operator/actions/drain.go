package actions

import (
	"context"
	"fmt"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/internal/display"
	"github.com/semel-go/semel/internal/operator/dlqjobs"
	"github.com/semel-go/semel/internal/postgres/pgscan"
	"github.com/semel-go/semel/internal/postgres/sqlstate"
	"github.com/semel-go/semel/internal/tables/inboxstore"
)

// BeforeDrain returns the caution for a job that also drops the messages behind the selected ones: see
// [dlqjobs.Config.Drain]. The reason is that of the selected dead letters, and empty for a removal.
func BeforeDrain(reason dlq.Reason) Caution {
	c := warning("The messages behind the selected ones do run, and make their calls. If such a message then fails and is dropped, its calls are not undone.")
	if reason == dlq.Exhausted {
		c.Warnings = append(c.Warnings, "These dead letters have used all their attempts. A message behind them that fails in the same way "+
			"first waits for its retries. If those take long, the job stops, and you can then remove the waiting messages.")
	}
	return c
}

// DrainReport says which calls a drain has caused.
type DrainReport struct {
	// Calls counts the calls that were made since the job began, by messages that it then dropped. The provider
	// has, or may have, carried out each of them. They are not counted while the job is running.
	Calls int64

	// Caution says so, and warns that further messages will run unless the job is done.
	Caution
}

// ReportDrain returns the report on a job, which is zero unless that job drains. It reads each of the job's letters.
func (s Store) ReportDrain(ctx context.Context, db inboxstore.DB, job *dlqjobs.Job) (r DrainReport, err error) {
	if !job.Drain {
		return r, nil
	}
	if job.State != dlqjobs.Running || job.Interrupted {
		r.Calls, err = pgscan.One(ctx, db, pgx.RowTo[int64], s.sql("dropped_calls"), job.ID)
	}

	// If a program makes no calls, its role may lack the privilege to read them.
	if err != nil && !sqlstate.IsMisinstalled(err) {
		return DrainReport{}, fmt.Errorf("count the calls of job %d: %w", job.ID, err)
	}
	if r.Calls > 0 {
		r.Caution = warning("Before they were dropped, the messages that ran during this job made " + display.Count(r.Calls, "call") +
			" that the provider has or may have carried out. Cancel each at the provider, or record it yourself.")
	}
	if job.State != dlqjobs.Done {
		r.Warnings = append(r.Warnings, BeforeDrain("").Warnings...)
	}
	return r, nil
}
