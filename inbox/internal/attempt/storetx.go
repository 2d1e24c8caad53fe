package attempt

import (
	"context"
	"errors"
	"fmt"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox/internal/result"
	"github.com/semel-go/semel/internal/postgres/durable"
)

// Most steps in this file return the zero result if the next step may follow. Any other result ends the
// attempt: see [result.Result.Stops]. [either] returns the first of two results that is not zero.

// runIn stores a message, or writes its dead letter or follow-up, in the caller's transaction. A follow-up is
// work that an earlier attempt has made necessary, such as recording a mismatch. runIn runs no handler, and
// changes no setting of tx.
//
// The result Committed means that the work commits with tx. After the following results, runIn has changed
// no row: Recorded (the id is known), Alias (the id is on record as another message's second id), TooOld
// and Rejected. After any other result, the caller must roll tx back.
func (r *Runner) runIn(ctx context.Context, tx pgx.Tx, it *Item) result.Result {
	res := r.followPlanIn(ctx, tx, it)
	if res.Kind != result.Recorded || !it.server.Standby {
		return res
	}
	// The standby may lack the record, and the COMMIT of a transaction without writes does not wait.
	_, err := tx.Exec(ctx, durable.ForceWait)
	return either(engineFailed(ctx, "make the commit wait for the standby", err), res)
}

// followPlanIn does the planned work in tx. A message may have aliases: other ids under which it may be on
// record (see [aliasRecord]). They are checked after the claim is written, and can then stop the attempt. So such
// a message gets a savepoint, whose rollback undoes that claim.
func (r *Runner) followPlanIn(ctx context.Context, tx pgx.Tx, it *Item) result.Result {
	if it.Plan.FollowUp != 0 {
		res, err := r.writeFollowUp(ctx, tx, it)
		return either(result.Failure(ctx, result.EngineFailed, err), res)
	}
	if !it.HasAliases() {
		return r.claimAndWrite(ctx, tx, it)
	}
	savepoint, err := tx.Begin(ctx)
	if err != nil {
		return engineFailed(ctx, "begin a savepoint", err)
	}
	res := r.claimAndWrite(ctx, savepoint, it)
	end := savepoint.Rollback
	if res.Kind == result.Committed {
		end = savepoint.Commit
	}
	if err := end(ctx); err != nil {
		return engineFailed(ctx, "end a savepoint", errors.Join(res.Err, err))
	}
	return res
}

// claimAndWrite claims the message, and writes its dead letter or its row in the inbox.
func (r *Runner) claimAndWrite(ctx context.Context, tx pgx.Tx, it *Item) result.Result {
	if it.Plan.Work == result.DeadLetter {
		if res := r.claimIn(ctx, tx, it, handler.Dead); res.Stops() {
			return res
		}
		_, err := r.writeDead(ctx, tx, it, r.letter(it))
		return either(result.Failure(ctx, result.EngineFailed, err), result.Result{Kind: result.Committed, Outcome: handler.Dead})
	}
	row, res := r.newRow(ctx, it)
	if !res.Stops() {
		res = r.claimIn(ctx, tx, it, handler.Stored)
	}
	if res.Stops() {
		return res
	}
	switch put, err := r.put(ctx, tx, row); {
	case err != nil:
		return result.Failure(ctx, result.EngineFailed, err)
	case !put.Inserted:
		return r.notInserted(ctx, tx, it, row)
	}
	return storedAndReady()
}

// claimIn is the claim in a caller's transaction. Unlike [transaction.claim], it leaves the settings of tx
// as they are. The zero result means that the message and its aliases are claimed.
func (r *Runner) claimIn(ctx context.Context, tx pgx.Tx, it *Item, outcome handler.Outcome) result.Result {
	if it.Plan.ReplaceAlias {
		if _, err := tx.Exec(ctx, r.sql("alias_remove"), r.consumer, it.ID); err != nil {
			return engineFailed(ctx, "remove an alias", err)
		}
	}
	// The read comes first, because a claim would wait for a worker that handles the message.
	if seen, res := r.readIn(ctx, tx, it); res.Stops() || seen.Found {
		return either(res, it.recorded(seen))
	}
	if outcome == handler.Stored {
		if res := r.checkAgeIn(ctx, tx, it.SentAt); res.Stops() {
			return res
		}
	}
	switch won, err := r.claims.ClaimMany(ctx, tx, r.consumer, []dedup.Entry{r.entry(it, outcome)}, outcome); {
	case err != nil:
		return result.Failure(ctx, result.ClaimFailed, err)
	case len(won) == 0: // usually another transaction has recorded the message since the read
		seen, res := r.readIn(ctx, tx, it)
		return either(res, it.recorded(seen))
	}
	return r.writeAliases(ctx, tx, it, nil) // nil keeps the lock timeout of tx
}

// readIn reads the message's record. It sets it.server even if there is no record.
func (r *Runner) readIn(ctx context.Context, tx pgx.Tx, it *Item) (seen dedup.Seen, res result.Result) {
	b := &pgx.Batch{}
	r.claims.QueueSeen(b, r.consumer, it.ID, &seen)
	durable.Queue(b, &it.server)
	if err := tx.SendBatch(ctx, b).Close(); err != nil {
		return seen, result.Failure(ctx, result.ClaimFailed, fmt.Errorf("read the message's record: %w", err))
	}
	return seen, result.Result{}
}
