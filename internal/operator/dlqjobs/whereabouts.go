package dlqjobs

import (
	"context"
	"fmt"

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

// Remaining counts the letters that a job would change if it continued: those of [Job.Left] that no other
// decision has taken. It reads each of them.
func (s Store) Remaining(ctx context.Context, db inboxstore.DB, id int64) (int64, error) {
	n, err := pgscan.One(ctx, db, pgx.RowTo[int64], s.sql("remaining"), id)
	if err != nil {
		return 0, fmt.Errorf("count the remaining dead letters of job %d: %w", id, err)
	}
	return n, nil
}
