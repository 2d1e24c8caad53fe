package attempt

import (
	"context"
	"errors"
	"fmt"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox/internal/result"
)

// Run makes one attempt and sets results[i] for jobs[i].
//
// Several jobs share a transaction. They must all have the work Handle, differ in id and
// key, and be sorted by id. If one does not succeed, the others get [result.Repeat].
func (r *Runner) Run(ctx context.Context, jobs []*Job, results []result.Result) {
	switch j := jobs[0]; {
	case j.Plan.FollowUp != 0:
		results[0] = r.followUp(context.WithoutCancel(ctx), j)
	case j.Plan.Work == result.DeadLetter: // the end of ctx may be the cause of the failure
		results[0] = r.deadLetter(context.WithoutCancel(ctx), j)
	case j.Plan.Work == result.Store:
		results[0] = r.store(ctx, j)
	default:
		tx := r.newTransaction(jobs...)
		cause, res := tx.handle(ctx)
		tx.end(ctx) // first, because resultOf may need a connection
		for i := range tx.parts {
			results[i] = tx.resultOf(ctx, &tx.parts[i], cause, res)
		}
	}
}

// handle is the transaction that the promise rests on. If one job ends it early,
// handle returns that job's part.
func (tx *transaction) handle(ctx context.Context) (*part, result.Result) {
	if p, res := tx.each(ctx, (*transaction).prepare); p != nil {
		return p, res
	}
	if p, res := tx.claim(ctx, handler.Processed); res.Kind != 0 {
		return p, res
	}
	if p, res := tx.each(ctx, (*transaction).work); p != nil {
		return p, res
	}
	return nil, tx.commit(ctx)
}

// prepare runs Config.Prepare, unless the handler would not run after it.
func (tx *transaction) prepare(ctx context.Context, p *part) result.Result {
	r := tx.runner
	if res := r.auditEarlier(ctx, p.Job); res.Kind != 0 || r.cfg.Prepare == nil {
		return res
	}
	if settled, res := r.preview(ctx, p.Job); settled || res.Kind != 0 {
		return res
	}
	cause := p.cause
	res := p.Hooks.Call(handler.WithCause(ctx, &cause), r.cfg.Prepare, nil)
	if res.Kind == 0 { // otherwise Prepare may still run and use cause
		p.cause.Keep(cause.Kept())
	}
	return res
}

// work runs the handler of a claimed message, then the engine's closing statements.
func (tx *transaction) work(ctx context.Context, p *part) result.Result {
	if res := p.checks.result(p.Job); res.Kind != 0 {
		return res
	}
	if p.Row != nil && !p.Ordered && !p.removed {
		return result.Result{Kind: result.Gone}
	}
	p.reach(ctx, Claimed)
	p.forHandler = handlerTx{Tx: tx.Tx, txFaults: &p.faults}
	res := p.Hooks.Call(handler.WithCause(ctx, &p.cause), tx.runner.cfg.Handler, &p.forHandler)
	p.faults.returned.Store(true)
	if res.Kind == 0 {
		res = result.Failure(ctx, result.HandlerFailed, tx.verify(ctx, p))
	}
	if res.Kind != 0 {
		return tx.diagnose(p, res)
	}
	p.reach(ctx, Handled)
	return tx.conclude(ctx, p)
}

// commit sends COMMIT and awaits the answer, even if ctx ends.
func (tx *transaction) commit(ctx context.Context) result.Result {
	for i := range tx.parts {
		tx.parts[i].reach(ctx, Committing)
	}
	tx.limit(tx.runner.cfg.HandlerTimeout)
	err := tx.Commit(context.WithoutCancel(ctx))
	tx.release()
	if err != nil {
		return result.Result{Kind: result.CommitFailed, Err: fmt.Errorf("commit: %w", err)}
	}
	for i := range tx.parts {
		p := &tx.parts[i]
		p.Hooks.AfterCommit(ctx, &p.cause)
		p.reach(ctx, Committed)
	}
	return result.Result{Kind: result.Committed}
}

// resultOf derives the result of one part from that of the ended transaction.
func (tx *transaction) resultOf(ctx context.Context, p, cause *part, res result.Result) result.Result {
	switch {
	case res.Kind == result.Committed:
		res.Outcome, res.Readied = p.cause.Outcome(), p.readied
	case cause != nil && cause != p:
		res = result.Result{Kind: result.Repeat, Err: errUndone, Stopped: res.Stopped}
	case res.Kind == result.Gone:
		return tx.runner.confirmGone(ctx, p.Job)
	}
	if !tx.mayHaveEnded {
		return res
	}
	claim := &result.Claim{Stamp: p.stamp, Err: res.Err}
	switch audit := tx.runner.audit(ctx, p.Job, claim); audit.Kind {
	case result.HandlerCommitted:
		return audit
	case result.EngineFailed:
		res.Claim = claim
	}
	return res
}

var errUndone = errors.New("another message of the transaction did not succeed")
