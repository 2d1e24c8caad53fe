package attempt

import (
	"context"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/inbox/internal/result"
)

// checkAge stops a message whose record may be purged. purgedBefore must be read after
// the record was found missing, so that it includes the purge that has deleted it.
func checkAge(sentAt, purgedBefore time.Time) result.Result {
	if !sentAt.Before(purgedBefore) {
		return result.Result{}
	}
	return result.Result{Kind: result.TooOld, Err: fmt.Errorf("%w: its broker time is %s, and records are purged up to %s: find out whether it was handled, replay it if it was not",
		result.ErrTooOld, sentAt.UTC().Format(time.RFC3339), purgedBefore.UTC().Format(time.RFC3339))}
}

// checkAgeIn is checkAge with its own read. It sends nothing if sentAt is zero.
func (r *Runner) checkAgeIn(ctx context.Context, tx pgx.Tx, sentAt time.Time) result.Result {
	if sentAt.IsZero() {
		return result.Result{}
	}
	var purgedBefore time.Time
	b := &pgx.Batch{}
	r.claims.QueueWatermark(b, r.cfg.Consumer, func(before time.Time) { purgedBefore = before })
	if err := r.send(ctx, tx, b); err != nil {
		return engineFailed(ctx, "read the time of the last purge", err)
	}
	return checkAge(sentAt, purgedBefore)
}
