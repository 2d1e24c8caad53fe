package attempt

import (
	"context"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/inbox/internal/result"
)

// checkAge stops a message that is so old that a purge may have deleted its record in processed_messages.
// The claim cannot tell whether such a message is a duplicate.
//
// sentAt is the message's time at the broker, and purgedBefore is the time of the consumer's newest purged
// record. The caller must read purgedBefore after it has found the record missing. An earlier read could
// miss the purge that deleted the record.
func checkAge(sentAt, purgedBefore time.Time) result.Result {
	if !sentAt.Before(purgedBefore) {
		return result.Result{}
	}
	return result.Result{Kind: result.TooOld, Err: fmt.Errorf("%w: its broker time is %s, and records are purged up to %s: find out whether it was handled, replay it if it was not",
		result.ErrTooOld, sentAt.UTC().Format(time.RFC3339), purgedBefore.UTC().Format(time.RFC3339))}
}

// checkAgeIn reads purgedBefore in tx and calls checkAge. It sends nothing if sentAt is zero, which means
// that the message needs no check, for example because it is too young for any purge.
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
