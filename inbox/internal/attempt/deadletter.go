package attempt

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox/internal/result"
	"github.com/semel-go/semel/inbox/internal/stored"
	"github.com/semel-go/semel/internal/msgrow"
)

// reducedPayload is how many bytes are kept of a payload that the database refused.
const reducedPayload = 1 << 20

// deadLetter claims the message as dead and writes its dead letter.
func (r *Runner) deadLetter(ctx context.Context, j *Job) result.Result {
	if res := r.auditEarlier(ctx, j); res.Stops() {
		return res
	}
	tx := r.newTransaction(j)
	defer tx.end(ctx)
	if _, res := tx.claim(ctx, handler.Dead); res.Stops() {
		return res
	}
	letter := r.letter(j)
	switch ours, err := r.writeDead(ctx, tx, j, letter); {
	case err != nil:
		return result.Failure(ctx, result.EngineFailed, err)
	case !ours:
		return result.Result{Kind: result.Gone}
	}
	res := tx.commit(ctx)
	res.Outcome, res.Letter = handler.Dead, letter
	return res
}

// writeDead writes the dead letter and sets its ID. It parks the row of an ordered
// message and removes any other row. It reports false if the row has another owner.
// A handler that committed may have removed the row itself.
func (r *Runner) writeDead(ctx context.Context, tx pgx.Tx, j *Job, letter *dlq.Letter) (ours bool, err error) {
	if j.Row != nil {
		b := &pgx.Batch{}
		ours = j.Ordered
		if ours {
			r.rows.QueueLock(b, j.Row.Key)
		} else {
			r.rows.QueueRemove(b, j.Row.ID, j.Row.Owner, &ours)
		}
		if err := r.send(ctx, tx, b); err != nil {
			return false, fmt.Errorf("take the dead message out of the inbox: %w", err)
		}
		if !ours && !j.Plan.ClaimCommitted {
			return false, nil
		}
	}
	if j.Replay != nil {
		ours, err = r.updateLetter(ctx, tx, j)
	} else {
		ours, err = true, r.addLetter(ctx, tx, j, letter)
	}
	if err != nil || !ours || !j.Ordered {
		return ours, err
	}
	j.reach(ctx, Parking)
	if j.Row == nil {
		_, err = r.put(ctx, tx, &stored.NewRow{Delay: r.delay(j), Claim: r.entry(j, handler.Dead), Message: j.Message, Ordered: true, LetterID: letter.ID})
		return true, err
	}
	if ours, err = r.rows.Park(ctx, tx, j.Row, letter.ID); err != nil {
		return false, fmt.Errorf("park the message: %w", err)
	}
	return ours || j.Plan.ClaimCommitted, nil
}

// addLetter writes a dead letter and its event. A further copy of a mismatch is only counted.
func (r *Runner) addLetter(ctx context.Context, tx pgx.Tx, j *Job, letter *dlq.Letter) error {
	timed, cancel := r.timed(ctx)
	defer cancel()
	id, count, err := r.letters.Add(timed, tx, letter)
	letter.ID = id
	onlyCounted := letter.Reason == dlq.Mismatch && count > 1
	if err != nil || onlyCounted {
		return err
	}
	return r.cfg.Route.Write(ctx, tx, j.Message, letter, j.Plan.EventRefused)
}

// updateLetter records a failed replay. It reports false if an operator settled the letter.
func (r *Runner) updateLetter(ctx context.Context, tx pgx.Tx, j *Job) (open bool, err error) {
	timed, cancel := r.timed(ctx)
	defer cancel()
	failure := dlq.Failure{Reason: j.Plan.Reason, Attempts: j.Failures.Attempts, Errors: r.cfg.Describe(j.Plan.Err)}
	open, err = r.letters.Fail(timed, tx, j.Replay.ID, failure)
	if err != nil || !open {
		return false, err
	}
	letter := *j.Replay
	if letter.Reason != dlq.Mismatch {
		letter.Reason = failure.Reason
	}
	letter.Attempts += failure.Attempts
	letter.LastFailedAt, letter.Errors = time.Now(), failure.Errors
	return true, r.cfg.Route.Write(ctx, tx, j.Message, &letter, j.Plan.EventRefused)
}

// letter builds the dead letter of a job. After the database has refused one, it builds a smaller one.
func (r *Runner) letter(j *Job) *dlq.Letter {
	now := time.Now()
	letter := &dlq.Letter{
		Consumer:      r.cfg.Consumer,
		ConsumerID:    r.consumer,
		Owner:         r.cfg.DeadLetterOwner,
		State:         dlq.Open,
		Message:       j.Message,
		MessageID:     j.ID,
		Reason:        j.Plan.Reason,
		Errors:        r.cfg.Describe(j.Plan.Err),
		Attempts:      j.Failures.Attempts,
		FirstFailedAt: cmp.Or(j.Failures.First, now),
		LastFailedAt:  cmp.Or(j.Failures.Last, now),
	}
	if j.Replay != nil {
		letter.ID = j.Replay.ID
	}
	if j.Fingerprint.Valid {
		letter.Fingerprint = new(j.Fingerprint.Int64)
	}
	if refused := j.Plan.LetterRefused; refused != nil {
		msg := *j.Message
		msg.Headers, msg.Payload = msgrow.KeyHeaders(j.Message), msg.Payload[:min(len(msg.Payload), reducedPayload)]
		note := fmt.Sprintf("stored without its %d headers and with %d of %d payload bytes, because the database refused it whole: %s",
			len(j.Message.Headers)-len(msg.Headers), len(msg.Payload), len(j.Message.Payload), refused)
		letter.Message, letter.Errors = &msg, append([]string{note}, letter.Errors...)
	}
	return letter
}
