package manual

import (
	"context"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/inbox/repair"
)

// ReplayGroup replays five letters of a group, and the others if those five are handled.
func ReplayGroup(ctx context.Context, pool *pgxpool.Pool, group, operator string) (repair.Job, error) {
	store := repair.NewStore("")
	letters, err := store.Select(ctx, pool, dlq.Filter{Group: group})
	if err != nil {
		return repair.Job{}, err
	}
	job, err := store.Start(ctx, pool, letters, repair.Config{Action: repair.Replay, By: operator, Try: 5})
	if err != nil {
		return repair.Job{}, err
	}
	return store.Drive(ctx, pool, job.ID, nil)
}

// ExpiringLetters returns settings that redact a closed letter after 30 days, and delete it after 90.
func ExpiringLetters() inbox.Config {
	const day = 24 * time.Hour
	return inbox.Config{DeadLetterRedactAfter: 30 * day, DeadLetterRetention: 90 * day}
}
