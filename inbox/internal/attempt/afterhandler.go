package attempt

import (
	"context"
	"errors"
	"fmt"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox/internal/result"
	"github.com/semel-go/semel/internal/postgres/sqlstate"
	"github.com/semel-go/semel/internal/tables/stored"
	"github.com/semel-go/semel/schema"
)

// afterHandler runs the engine's statements that follow a successful handler, see
// [transaction.recordOutcome]. Most messages need none, because their claim already says "processed".
//
// The handler's settings, such as SET LOCAL ROLE, can make these statements fail. After the first such
// failure, the runner always swaps those settings for the pool's while the statements run. That costs
// two round trips, so it is not the default.
func (tx *transaction) afterHandler(ctx context.Context, p *part) result.Result {
	if !tx.runner.hadNoEffect(p) && !p.leavesLate() {
		return result.Result{}
	}
	record, swapped := tx.recordOutcome, tx.runner.swapsSettings.Load()
	if swapped {
		record = tx.recordOutcomeSwapped
	}
	err := record(context.WithoutCancel(ctx), p)
	switch {
	case err == nil && p.Row != nil && !p.removed && !p.leavesWithBatch:
		// The DELETE found no inbox row, usually because another process has taken the message over.
		return result.Result{Kind: result.Gone}
	case err == nil:
		return result.Result{}
	case sqlstate.Of(err) == sqlstate.ReadOnly: // the claim has written, so the server is not the cause
		return result.Result{Kind: result.HandlerFailed, Err: fmt.Errorf("%w: the handler made it read-only, and Semel must write after the handler: %w", result.ErrTxBroken, err)}
	case tx.isBatch(): // a batch's own short lock_timeout may be the cause, so do not blame the handler's settings
	case !swapped && mayBeDueToSettings(err):
		tx.runner.swapsSettings.Store(true)
		return result.Result{Kind: result.Repeat, Err: err}
	}
	return result.Result{Kind: result.EngineFailed, Err: err}
}

// mayBeDueToSettings reports whether the server refused a statement for another reason
// than a collision or an outage.
func mayBeDueToSettings(err error) bool {
	return sqlstate.Of(err) != "" && !sqlstate.IsCollision(err) && !sqlstate.IsOutage(err)
}

// leavesLate reports whether work on the message's stored form must follow its handler: the removal of
// an ordered row from the inbox, or the resolution of a replayed dead letter. It is false if the message's
// batch removes the row together with those of its other messages (leavesWithBatch).
func (p *part) leavesLate() bool {
	return p.Row != nil && (p.Ordered || p.Replay != nil) && !p.leavesWithBatch
}

// recordOutcome does the writes that must follow the handler. It records that a message had no effect. It
// removes the inbox row of an ordered message, and makes the next row of that key ready. It resolves the
// dead letter of a replay.
func (tx *transaction) recordOutcome(ctx context.Context, p *part) error {
	r := tx.runner
	defer tx.limit(0)
	if r.hadNoEffect(p) {
		tx.limit(r.cfg.StatementTimeout)
		if err := tx.endWithoutEffect(ctx, p); err != nil || !p.leavesLate() {
			return err
		}
	}
	b := &pgx.Batch{}
	if p.Ordered {
		r.rows.QueueLock(b, p.Row.Key)
		stored.QueueWithIndexes(b, func() {
			r.rows.QueueRemoveTaken(b, p.Row, &p.removed)
			r.rows.QueueReadyNext(b, p.Row.Key, &p.readied)
		})
	}
	if p.Replay != nil {
		r.letters.QueueResolve(b, p.Replay.ID)
	}
	tx.limit(r.cfg.StatementTimeout)
	if err := tx.SendBatch(ctx, b).Close(); err != nil {
		return fmt.Errorf("take the message out of the inbox: %w", err)
	}
	if p.removed {
		p.reach(ctx, Leaving)
	}
	return nil
}

// hadNoEffect reports whether the message was superseded or skipped, or may have left a step unused.
//
// A step is the prepare function of a [handler.Prepared], which calls a provider outside the transaction.
// Its result is unused if middleware afterwards returns nil without calling that handler.
func (r *Runner) hadNoEffect(p *part) bool {
	if p.cause.Outcome() != handler.Processed {
		return true
	}
	if step := p.state.pass.Finished; step != nil {
		return !step.Used()
	}
	// No step ran in this attempt, but one may have run in an earlier attempt, if this type of message has
	// steps. The exception is a consumer with Config.Prepare, or a handler that has just used the ledger itself.
	// The message's calls are then taken to come from that code, and not from an unused step.
	isRepeat := p.Failures.Attempts > 0 || p.Replay != nil
	callsWithoutStep := r.cfg.Prepare != nil || p.state.pass.Called()
	return isRepeat && !callsWithoutStep && r.stepTypes.prepared.mayHave(p.Message.Type)
}

// endWithoutEffect records the outcome of a message that had no effect. If the message has completed
// calls, the provider has done work that the application has not recorded. So the same statement marks
// those calls for an operator.
func (tx *transaction) endWithoutEffect(ctx context.Context, p *part) error {
	r, outcome := tx.runner, p.cause.Outcome()
	if !r.mayChangeCalls { // the database role lacks the privileges on the ledger of calls
		return r.claims.End(ctx, tx, r.consumer, p.ID, outcome)
	}
	tag, err := tx.Exec(ctx, r.sql("end_unused"), r.consumer, p.ID, int16(outcome))
	if err == nil && tag.RowsAffected() != 1 {
		err = errors.New("the deduplication record is missing from the transaction")
	}
	if err != nil {
		return fmt.Errorf("record message as %s: %w", outcome, err)
	}
	return nil
}

// recordOutcomeSwapped runs recordOutcome under the pool's settings. Afterwards it restores the handler's
// settings, because deferred triggers on the handler's writes run at COMMIT.
func (tx *transaction) recordOutcomeSwapped(ctx context.Context, p *part) error {
	ofHandler, err := tx.runner.swapSettings(ctx, tx, tx.runner.poolSettings)
	if err != nil {
		return err
	}
	if err := tx.recordOutcome(ctx, p); err != nil {
		return err
	}
	_, err = tx.runner.swapSettings(ctx, tx, ofHandler)
	return err
}

// ReadSettings reads the pool's settings, and whether its role may change the ledger of calls. It must
// succeed before the first attempt.
//
// The runner keeps the ended transaction as closedTx. That value refuses every statement and holds no
// connection, so [handlerTx.LargeObjects] uses it after a handler has returned.
func (r *Runner) ReadSettings(ctx context.Context, db schema.DB) error {
	return pgx.BeginFunc(ctx, db, func(tx pgx.Tx) (err error) {
		r.closedTx = tx
		r.mayChangeCalls, err = stored.MayChangeCalls(ctx, tx, r.cfg.Schema)
		if err != nil {
			return err
		}
		r.poolSettings, err = r.swapSettings(ctx, tx, nil)
		return err
	})
}

// swapSettings sets the settings that can break the engine's statements and returns
// their previous values. With nil values it only reads them.
func (r *Runner) swapSettings(ctx context.Context, db stored.DB, values []string) (previous []string, err error) {
	ctx, cancel := r.timed(ctx)
	defer cancel()
	names := []string{"role", "search_path", "statement_timeout", "lock_timeout", "row_security"}
	if err := db.QueryRow(ctx, r.sql("swap_settings"), pgx.QueryExecModeExec, names, values).Scan(&previous); err != nil {
		return nil, fmt.Errorf("swap the settings of the session: %w", err)
	}
	return previous, nil
}

// confirmGone looks for an inbox row that a DELETE did not find. Usually another process has taken the
// message over. If the row is still there, a trigger or a row security policy has hidden it from the DELETE.
func (r *Runner) confirmGone(ctx context.Context, it *Item) result.Result {
	switch exists, err := r.rows.IsUnchanged(ctx, r.cfg.Pool, it.Row); {
	case err != nil:
		return engineFailed(ctx, "read the message's row in the inbox", err)
	case !exists:
		return result.Result{Kind: result.Gone}
	}
	r.swapsSettings.Store(true) // the policy may be that of the handler's role
	return engineFailed(ctx, "take the message out of the inbox", errors.New("a trigger, rule or policy on inbox_messages kept its row"))
}
