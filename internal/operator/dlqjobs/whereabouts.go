package dlqjobs

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/internal/postgres/pgscan"
	"github.com/semel-go/semel/internal/tables/inboxstore"
)

// A [Job] counts what it has done. This file reads where its letters are now, which later decisions change.

// MaxLocated is the number of letters that [Store.Whereabouts] examines.
const MaxLocated = 1000

// Place counts the letters of a job that are now in one state, with one consumer and cause.
type Place struct {
	// State is empty for letters that were purged.
	State    dlq.State
	Consumer string
	Count    int64

	// Sample is the id of one of the letters, and Error its latest error. Error is empty unless the letter
	// is open, or its replay waits for a retry.
	Sample int64
	Error  string
}

// Whereabouts describes the last [MaxLocated] letters that a job has started, the largest place first.
func (s Store) Whereabouts(ctx context.Context, db inboxstore.DB, id int64) ([]Place, error) {
	places, err := pgscan.All(ctx, db, pgx.RowToStructByPos[Place], s.sql("whereabouts"), id, MaxLocated)
	if err != nil {
		return nil, fmt.Errorf("locate the dead letters of job %d: %w", id, err)
	}
	return places, nil
}

// Discarded returns the letters that a job has discarded or removed, without those that were reopened. It returns
// at most limit, newest first. If before is positive, they have lower ids than that.
func (s Store) Discarded(ctx context.Context, db inboxstore.DB, id, before int64, limit int) ([]dlq.Letter, error) {
	ids, err := pgscan.All(ctx, db, pgx.RowTo[int64], s.sql("discarded"), id, cmp.Or(before, math.MaxInt64), limit)
	if err != nil {
		return nil, fmt.Errorf("list the dead letters of job %d: %w", id, err)
	}
	var letters []dlq.Letter
	for _, letter := range ids {
		found, err := s.letters.List(ctx, db, dlq.Filter{After: letter - 1, Before: letter + 1, Limit: 1})
		if err != nil {
			return nil, err
		}
		letters = append(letters, found...)
	}
	return letters, nil
}

// Remaining counts the letters that a job would change if it continued: those of [Job.Left] that no other
// decision has taken, and that still have their cause. It reads each of them.
func (s Store) Remaining(ctx context.Context, db inboxstore.DB, id int64) (int64, error) {
	n, err := pgscan.One(ctx, db, pgx.RowTo[int64], s.sql("remaining"), id)
	if err != nil {
		return 0, fmt.Errorf("count the remaining dead letters of job %d: %w", id, err)
	}
	return n, nil
}

// Unfinished returns the jobs for an overview: those that run, and those that have stopped by themselves in the
// day before now, and still have work left. An operator who has stopped a job knows of it.
func (s Store) Unfinished(ctx context.Context, db inboxstore.DB, now time.Time) ([]Job, error) {
	jobs, runningErr := s.Jobs(ctx, db, JobFilter{State: Running})
	stopped, stoppedErr := s.Jobs(ctx, db, JobFilter{State: Stopped})
	if err := cmp.Or(runningErr, stoppedErr); err != nil {
		return nil, err
	}
	for i := range stopped {
		j := &stopped[i]
		if j.Cause == ByOperator || now.Sub(j.EndedAt) > 24*time.Hour {
			continue
		}
		var hasLetters bool
		if err := pgscan.Into(ctx, db, []any{&hasLetters}, s.sql("has_remaining"), j.ID); err != nil {
			return nil, fmt.Errorf("look for the remaining dead letters of job %d: %w", j.ID, err)
		}
		var rest Backlog
		if !hasLetters {
			var err error
			if rest, err = s.Backlog(ctx, db, j); err != nil {
				return nil, err
			}
		}
		if hasLetters || rest.Messages > 0 {
			jobs = append(jobs, *j)
		}
	}
	return jobs, nil
}
