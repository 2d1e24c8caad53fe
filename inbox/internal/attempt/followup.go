package attempt

import (
	"context"
	"fmt"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox/internal/result"
	"github.com/semel-go/semel/internal/tables/deadletters"
	"github.com/semel-go/semel/internal/tables/stored"
)

// followUp finishes a message that an earlier attempt could not claim or run. For example, it writes the
// dead letter of a mismatch, which is a second payload under a known id.
// It uses a transaction of its own, and makes no claim.
func (r *Runner) followUp(ctx context.Context, it *Item) (res result.Result) {
	timed, cancel := context.WithTimeout(ctx, 3*r.cfg.StatementTimeout)
	defer cancel()
	err := r.transact(timed, &it.server, func(tx pgx.Tx) (err error) {
		res, err = r.writeFollowUp(timed, tx, it)
		return err
	})
	return either(result.Failure(ctx, result.EngineFailed, err), res) // res applies only if err is nil
}

// writeFollowUp does the work that Plan.FollowUp names. [result.Work] describes each kind.
func (r *Runner) writeFollowUp(ctx context.Context, tx pgx.Tx, it *Item) (res result.Result, err error) {
	res = result.Result{Kind: result.Committed, Outcome: handler.Duplicate}
	switch it.Plan.FollowUp {
	case result.RecordMismatch:
		return r.recordMismatch(ctx, tx, it)
	case result.CountCopy:
		return r.findLetter(ctx, tx, it)
	case result.PutBehind:
		b := &pgx.Batch{}
		r.rows.QueuePutBehind(b, it.Row, &res.Readied)
		res.Outcome = handler.Stored
		err = r.send(ctx, tx, b)
	default: // RemoveHandled or RemoveSkipped
		res.Readied, err = r.removeSettled(ctx, tx, it)
	}
	return res, err
}

// recordMismatch writes the dead letter of a second payload. If that payload was replayed or
// discarded, the message is a duplicate.
func (r *Runner) recordMismatch(ctx context.Context, tx pgx.Tx, it *Item) (result.Result, error) {
	var settled bool
	own := deadletters.MismatchID(it.ID, it.Fingerprint.Int64)
	if err := tx.QueryRow(ctx, r.sql("count_settled_mismatch"), r.consumer, it.ID, it.Fingerprint, own).Scan(&settled); err != nil {
		return result.Result{}, fmt.Errorf("read the record of a mismatch: %w", err)
	}
	if settled {
		return result.Result{Kind: result.Committed, Outcome: handler.Duplicate}, nil
	}
	letter := r.letter(it)
	letter.Reason = dlq.Mismatch
	letter.Errors = []string{mismatchText(it)}
	return result.Result{Kind: result.Committed, Outcome: handler.Mismatch, Letter: letter}, r.addLetter(ctx, tx, it, letter)
}

// removeSettled removes the inbox_messages row of a message that has its outcome. The row stays if it has
// changed since this process took it. For example, an operator may have replayed the message meanwhile.
//
// Only if the row was removed does it close the dead letter of a replay, and make the next row of an
// ordered key ready. readied reports that there was such a next row.
func (r *Runner) removeSettled(ctx context.Context, tx pgx.Tx, it *Item) (readied bool, err error) {
	var removed bool
	// rest is sent only if removal has removed the row. In both batches, QueueWithIndexes keeps the planner
	// from scanning the whole inbox.
	removal, rest := &pgx.Batch{}, &pgx.Batch{}
	if it.Ordered {
		r.rows.QueueLock(removal, it.Row.Key)
		stored.QueueWithIndexes(rest, func() { r.rows.QueueReadyNext(rest, it.Row.Key, &readied) })
	}
	stored.QueueWithIndexes(removal, func() { r.rows.QueueRemoveTaken(removal, it.Row, &removed) })
	switch {
	case it.Replay == nil:
	case it.Plan.FollowUp == result.RemoveSkipped:
		// The letter becomes discarded if it is open or replaying. The empty argument is the operator's name.
		r.rows.QueueDecision(rest, []int64{it.Replay.ID}, dlq.Discarded, "", dlq.Open, dlq.Replaying)
	default:
		r.letters.QueueResolve(rest, it.Replay.ID)
	}
	err = r.send(ctx, tx, removal)
	if err == nil && removed && rest.Len() > 0 {
		err = r.send(ctx, tx, rest)
	}
	return readied, err
}

// mismatchText returns the error text for the dead letter of a mismatch. If the id equals the header
// "id", it adds advice, because producers also use that header for other purposes.
func mismatchText(it *Item) string {
	text := fmt.Sprintf("message id was seen before with another payload (fingerprint %d)", it.Fingerprint.Int64)
	id, _ := it.Message.Headers.First("id")
	if len(id) > 0 && string(id) == it.Message.ID {
		text += `: if the header "id" does not identify the message, set Config.ID`
	}
	return text
}
