package attempt

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox/internal/result"
	"github.com/semel-go/semel/internal/msgrow"
	"github.com/semel-go/semel/internal/postgres/durable"
)

// This file has the steps of an attempt that runs a handler. [transaction.handle] shows their order. Each
// step returns the zero result to continue, and any other result ends the attempt. A [part] is the state of
// one message in the transaction.

// Run makes one attempt and sets results[i] for items[i].
//
// Several items are a [batch]. Each of them must have a Context and the plan
// [result.Handle]. They must differ in id and key, and either all or none must be stored. If one fails,
// all get [result.Undone].
func (r *Runner) Run(ctx context.Context, items []*Item, results []result.Result) {
	for _, it := range items {
		it.server, it.handlerTime, it.handlersStarted = durable.Server{}, 0, 0
	}
	r.run(ctx, items, results)
	for i, it := range items {
		results[i].Server = it.server
		if results[i].Kind == result.Rejected && errors.Is(results[i].Err, errRepeatedID) {
			it.separate() // its dead letter needs an id of its own
		}
	}
}

// run chooses the kind of attempt, by the plan that the policy has made.
func (r *Runner) run(ctx context.Context, items []*Item, results []result.Result) {
	switch it := items[0]; {
	case len(items) > 1:
		r.runBatch(items, results)
	case it.CallersTx != nil:
		results[0] = r.runIn(ctx, it.CallersTx, it)
		// The caller may still roll back. So the result reports neither a written dead letter, nor a stored
		// message that has become ready.
		results[0].Letter, results[0].Readied = nil, false
	case it.Plan.FollowUp != 0: // an earlier attempt has left work, such as the dead letter of a mismatch
		results[0] = r.followUp(context.WithoutCancel(ctx), it)
	case it.Plan.Work == result.DeadLetter:
		// The message may have failed because ctx has ended. Its dead letter must be written all the same.
		results[0] = r.deadLetter(context.WithoutCancel(ctx), it)
	case it.Plan.Work == result.Store:
		results[0] = r.store(ctx, it)
	default:
		results[0] = r.handleAlone(ctx, it)
	}
}

// handle is the transaction that gives a message exactly one effect: the claim and the handler's writes
// commit together, or not at all. If one item ends the transaction early, handle returns that item's part.
func (tx *transaction) handle(ctx context.Context) (*part, result.Result) {
	if p, res := tx.each(ctx, (*transaction).prepare); p != nil {
		return p, res
	}
	if p, res := tx.claim(ctx, handler.Processed); res.Stops() {
		return p, res
	}
	if p, res := tx.each(ctx, (*transaction).check); p != nil {
		return p, res
	}
	defer tx.wakeRelays()
	if p, res := tx.workAll(ctx); p != nil {
		return p, res
	}
	if p, res := tx.each(ctx, (*transaction).afterHandler); p != nil {
		return p, res
	}
	if res := tx.leaveTogether(ctx); res.Stops() {
		return nil, res
	}
	return nil, tx.commit(ctx)
}

// prepare does the work that precedes BEGIN. It checks whether an earlier handler has committed the claim
// itself (see [Runner.resolveClaim]), and records the new id of a replay (see [NewID]). Then it runs
// Config.Prepare, unless a read shows that the handler will not run, as for a duplicate.
//
// The attempt of a [handler.Prepared] has two transactions, called passes (see [Runner.handleAlone]). The
// second pass repeats none of this work.
func (tx *transaction) prepare(ctx context.Context, p *part) result.Result {
	if p.secondPass {
		return result.Result{}
	}
	r := tx.runner
	if res := r.checkEarlierClaim(ctx, p.Item); res.Stops() {
		return res
	}
	if res := r.claimNewID(ctx, p.Item); res.Stops() || r.cfg.Prepare == nil {
		return res
	}
	if settled, res := r.preview(ctx, p.Item); settled || res.Stops() {
		return res
	}
	msg := p.ownMessage()
	cause := p.cause // a copy, because an abandoned Prepare may outlive the attempt

	// Prepare runs before BEGIN, so its transaction is nil.
	res := p.Hooks.Call(handler.WithCause(ctx, &cause), r.cfg.Prepare, nil, msg)
	if !res.Stops() { // otherwise Prepare may still run and use cause
		p.cause.Keep(cause.Kept())
		p.prepared = &afterPrepare{message: msgrow.Copy(msg), kept: cause.Kept()}
	}
	return res
}

// check stops the attempt if a claimed message must not be handled. It sends no statement, because the
// claim's round trip has brought the answers.
func (*transaction) check(_ context.Context, p *part) result.Result {
	res := p.checks.result(p.Item)
	// A stored message must not run if another process or an operator has changed its row since the poller
	// took it. The claim notices that in one of two ways: its DELETE of the row has matched nothing (lostRow),
	// or its read has not found the row unchanged (gone).
	lostRow := p.removesRowAtClaim() && !p.removed
	if !res.Stops() && (lostRow || p.checks.gone) {
		res.Kind = result.Gone
	}
	return res
}

// workAll runs the handlers. The handlers of a batch share one goroutine, because switching to another
// goroutine for each would cost more than the batch's claim.
func (tx *transaction) workAll(ctx context.Context) (*part, result.Result) {
	began := time.Now()
	defer func() { tx.parts[0].handlerTime = time.Since(began) }()
	if !tx.isBatch() {
		return tx.each(ctx, (*transaction).work)
	}
	var p *part
	var res result.Result
	// batch.last is the latest call of user code, which gets the blame if the goroutine is lost. It needs a
	// value before the first handler: the user's observer of events runs earlier, and may call runtime.Goexit.
	tx.batch.last = userCall{&tx.parts[0], &handlerTx{txState: &txState{}}}
	failure := tx.parts[0].Hooks.Guard(&tx.batch.watchdog, func(caller Caller) {
		tx.batch.caller = caller
		p, res = tx.each(ctx, (*transaction).work, (*transaction).runCollected)
	})
	last := tx.batch.last
	tx.parts[0].handlersStarted = tx.batch.started
	if failure.Stops() { // user code is stuck, or has ended the batch's goroutine
		return last.part, tx.afterCall(ctx, last.part, last.view, failure)
	}
	return p, res
}

// work runs the handler of a claimed message.
func (tx *transaction) work(ctx context.Context, p *part) result.Result {
	if !p.secondPass {
		p.reach(ctx, Claimed)
	}

	// Prepare the handler's context and its view of the transaction. See [part] for these fields.
	p.txEnd.Context = ctx
	p.causes[0] = &p.cause
	p.state.causes, p.state.routed = p.causes[:], p.routedBeforeAttempt()
	p.forHandler = handlerTx{Tx: tx.Tx, txState: &p.state}
	if tx.isBatch() {
		p.forHandler.collections, p.forHandler.key = &tx.batch.collections, p.Message.Key
		tx.batch.started++
	}

	res := tx.call(ctx, p, tx.runner.cfg.Handler, &p.forHandler)
	if p.state.pass.ReachedRoute() {
		p.markRouted()
	}
	if !res.Stops() {
		p.routing = p.state.pass.Routing()
		p.reach(ctx, Handled)
	}
	return res
}

// call runs user code with view, the wrapper of the transaction that user code gets.
func (tx *transaction) call(ctx context.Context, p *part, f handler.Func, view *handlerTx) result.Result {
	own, msg := handler.WithCause(&p.txEnd, &p.cause), p.ownMessage()
	view.closed, view.pass.PostponesCalls = tx.runner.closedTx, tx.isBatch()
	if p.Row.HasShortLease() {
		view.pass.MissingLease = p.Row.Terms.Full
	}
	if !tx.isBatch() {
		return tx.afterCall(ctx, p, view, p.Hooks.Call(own, f, view, msg))
	}
	view.batched = true
	// The handlers of a batch share their savepoints. A ROLLBACK TO could undo the writes of another message,
	// so it fails the batch unless all savepoints are this handler's. See [handlerTx.Exec].
	view.atSavepoint, view.inherited = errForeignSavepoint, tx.batch.hasSavepoint
	tx.batch.last = userCall{p, view}
	return tx.afterCall(ctx, p, view, tx.batch.caller.Call(own, p.Item, f, view, msg))
}

// afterCall verifies that user code has left the transaction intact. It returns Unprepared if the handler
// has asked for a step outside the transaction, see [Runner.handleAlone].
func (tx *transaction) afterCall(ctx context.Context, p *part, view *handlerTx, res result.Result) result.Result {
	view.seal() // an abandoned handler has not done that
	if !res.Stops() {
		tx.batch.hasSavepoint = tx.batch.hasSavepoint || view.savepoint
		res = result.Failure(ctx, result.HandlerFailed, tx.verify(ctx, p, view.txState))
	}
	if res.Stops() {
		return tx.diagnose(p, view.txState, res)
	}
	if IsFirstPass(view) {
		tx.runner.stepTypes.add(p.Message.Type, view.pass.Request().Step)
		return result.Result{Kind: result.Unprepared, Err: result.ErrUnprepared}
	}
	return res
}

// commit sends COMMIT and awaits the answer, even if ctx ends.
func (tx *transaction) commit(ctx context.Context) result.Result {
	for ctx, p := range tx.claimed(ctx) {
		p.reach(ctx, Committing)
	}
	tx.limit(tx.runner.cfg.HandlerTimeout)
	err := tx.sendCommit(context.WithoutCancel(ctx))
	tx.release()
	if err != nil {
		return result.Result{Kind: result.CommitFailed, Err: fmt.Errorf("commit: %w", err)}
	}
	tx.wakeRelays() // first, so that the handler's context is outside a transaction in its callbacks
	for ctx, p := range tx.claimed(ctx) {
		p.Hooks.AfterCommit(ctx, &p.cause)
		p.reach(ctx, Committed)
	}
	return result.Result{Kind: result.Committed}
}

// resultOf completes the result of an ended transaction of one message.
func (tx *transaction) resultOf(ctx context.Context, p *part, res result.Result) result.Result {
	switch res.Kind {
	case result.Committed:
		return p.committed()
	case result.Gone:
		if p.checks.gone { // a read has already shown that the row is gone
			return res
		}
		return tx.runner.confirmGone(ctx, p.Item)
	}
	return tx.runner.resolveClaim(ctx, p.Item, res)
}

// committed returns the part's result after a successful COMMIT. It also sets [Item.TxUse].
func (p *part) committed() result.Result {
	p.txUse = p.judgeTxUse()
	return result.Result{Kind: result.Committed, Outcome: p.cause.Outcome(), Readied: p.readied}
}

// FailAfterContext fails a handler or Prepare that returns nil after its context has ended:
// it may have skipped a part of its work.
func FailAfterContext(h handler.Func) handler.Func {
	return func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		err := h(ctx, tx, msg)
		if err == nil && ctx.Err() != nil {
			return fmt.Errorf("%w: the handler returned nil after its context ended: %w", result.ErrTxBroken, ctx.Err())
		}
		return err
	}
}
