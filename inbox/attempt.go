package inbox

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"runtime/debug"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/handler"
)

// attempt runs a message once: claim and BEGIN in one round trip, the handler,
// COMMIT. Each attempt has a fresh transaction, and nothing of a failed one is
// ever committed.
func (in *Inbox) attempt(ctx context.Context, t *task) verdict {
	if in.cfg.Prepare != nil {
		if v := in.prepare(ctx, t); v.kind != 0 {
			return v
		}
	}
	if in.journaledEarly(t) {
		if err := in.beginJournal(ctx, t); err != nil {
			return in.judgeOwn(ctx, err)
		}
		defer in.endJournal(ctx, t)
	}
	tx, v := in.claim(ctx, t, handler.Processed)
	if tx == nil {
		return v
	}
	if !t.forgotten.IsZero() {
		in.rollback(ctx, tx)
		tx.release()
		return in.refuse(ctx, t)
	}
	if t.waits {
		in.rollback(ctx, tx)
		tx.release()
		return in.notYet(ctx, t)
	}
	if t.stored != nil && !in.ordered(t) && t.gone {
		in.rollback(ctx, tx)
		tx.release()
		return in.notRemoved(ctx, t)
	}
	in.streakOf(t).end()
	in.observe(ctx, Event{Kind: Claimed, Message: t.msg, Attempt: t.attempts + 1})

	result := in.call(ctx, tx, t)
	if result.err == nil {
		result.err = tx.whole()
	}
	if result.err == nil {
		result.err = in.checkSameTx(ctx, tx)
	}
	if result.err != nil {
		return in.abort(ctx, tx, t, result)
	}
	defer tx.release()
	return in.conclude(ctx, tx, t)
}

// abort rolls back the transaction of a failed handler and judges its error.
func (in *Inbox) abort(ctx context.Context, tx *claimedTx, t *task, result callResult) verdict {
	if result.abandoned || !tx.marked() {
		t.unaudited = &failedClaim{stamp: tx.claim.stamp, err: result.err}
	}
	if !result.abandoned { // else the handler still has the connection
		result.err = tx.explainEnd(result.err)
		result.connLost = tx.conn.Conn().IsClosed()
		in.rollback(ctx, tx)
		tx.release() // the audit and a probe need a connection
	}
	if committed, _ := in.auditClaim(ctx, t); committed { // after an error the next step audits
		in.failed(t, result.err)
		return in.writeDeadLetter(ctx, t)
	}
	if !result.abandoned && tx.escaped { // a retry would repeat committed writes
		return verdict{kind: permanent, err: result.err}
	}
	return in.judge(ctx, result)
}

// claimedTx is a transaction that owns a message, on its connection.
type claimedTx struct {
	pgx.Tx
	conn   *pgxpool.Conn
	socket net.Conn // of conn; nil once it was released
	call   guardedCall
	cause  handler.Cause

	claim      receiptReader
	markable   bool // markerSetting was off before the claim
	forHandler handlerTx
	txFaults
}

// claim begins a transaction and claims the message in the same round trip. It
// returns no transaction when the message is not ours to handle, and the
// verdict that follows.
func (in *Inbox) claim(ctx context.Context, t *task, outcome handler.Outcome) (*claimedTx, verdict) {
	conn, err := in.acquire(ctx)
	if err != nil {
		return nil, in.judgeOwn(ctx, fmt.Errorf("acquire a connection from the pool: %w", err))
	}
	b := &pgx.Batch{}
	b.BeginTx(in.cfg.TxOptions)
	in.queueAliasRemoval(b, t)
	entries := [...]dedup.Entry{t.entry(in.consumerID, outcome)}
	if t.committedByHandler() {
		b.Queue(in.rows.claimCommittedAsDead, in.consumerID, t.identity.id, t.buried.committed.stamp)
	} else {
		limits := in.limits
		if outcome == handler.Stored {
			limits = in.storeLimits
		}
		in.store.QueueClaim(b, entries[:], t.stored != nil, limits)
	}
	switch outcome {
	case handler.Processed:
		in.queueLooks(b, t)
	case handler.Stored:
		r := in.newRow(t, 0)
		r.claimed = true
		in.queueStore(b, t, r)
	}

	tx := &t.firstTx
	if tx.conn != nil {
		tx = &claimedTx{}
	}
	tx.conn, tx.socket = conn, conn.Conn().PgConn().Conn()
	tx.timebox(in.cfg.LockTimeout + in.cfg.StatementTimeout)
	tx.markable = conn.Conn().PgConn().ParameterStatus(markerSetting) == "off"
	tx.claim.BatchResults = conn.Conn().SendBatch(ctx, b)
	tx.Tx = tx.claim.Tx()
	skipAliasRemoval(tx.claim.BatchResults, t)
	var claimed [len(entries)]bool
	if err := dedup.ReadClaim(&tx.claim, claimed[:]); err != nil {
		in.rollback(ctx, tx)
		closeIfMisconfigured(ctx, conn, err)
		tx.release()
		return nil, in.judgeClaim(ctx, fmt.Errorf("claim message: %w", err))
	}
	if !owns(t, claimed[0]) {
		return nil, in.unclaimed(ctx, tx, t)
	}
	if v := in.claimAliases(ctx, tx, t); v.kind != 0 {
		return nil, v
	}
	tx.untimed()
	return tx, verdict{}
}

// queueLooks queues behind the claim of a message that is to be handled what else
// decides whether it may be; a message of the inbox that nothing waits behind is
// taken out of it.
func (in *Inbox) queueLooks(b *pgx.Batch, t *task) {
	switch {
	case in.ordered(t):
		in.queueTurn(b, t)
	case t.stored != nil:
		in.queueLeave(b, t)
	}
	if in.mayBeForgotten(t) {
		in.queueAge(b, t)
	}
}

// unclaimed ends a transaction whose claim found the message settled, and says
// what the message is then. The look travels with the ROLLBACK.
func (in *Inbox) unclaimed(ctx context.Context, tx *claimedTx, t *task) verdict {
	var seen dedup.Seen
	b := &pgx.Batch{}
	b.Queue("rollback") // first: a row that a trigger wrote in this transaction is no record
	in.store.QueueSeen(b, in.consumerID, t.identity.id, &seen)
	tx.timebox(in.cfg.StatementTimeout)
	err := tx.conn.Conn().SendBatch(ctx, b).Close()
	tx.release()
	if err != nil {
		return in.judgeOwn(ctx, fmt.Errorf("look at the message's row: %w", err))
	}
	return in.known(ctx, t, seen)
}

// known says what a message is that was claimed before.
func (in *Inbox) known(ctx context.Context, t *task, seen dedup.Seen) verdict {
	// While a synchronous standby is missing, a visible record may not be replicated.
	if in.probeFailed.Load() {
		if err := in.probe(ctx); err != nil {
			return verdict{kind: away, err: err}
		}
	}
	switch {
	case t.displaces(seen):
		return t.replaceAlias(seen)
	case !seen.Found:
		return verdict{kind: away, err: fmt.Errorf("claim message: %w", dedup.ErrNoRecord)}
	case t.inDoubt && t.buried == nil && isHandled(seen.Outcome) && !seen.Differs(t.identity.fingerprint):
		return verdict{kind: settled, outcome: seen.Outcome} // the COMMIT whose answer was lost
	case t.inDoubt && t.buried != nil && seen.Outcome == handler.Dead && !seen.Differs(t.identity.fingerprint):
		in.announce(ctx, t, in.letter(t))
		return verdict{kind: settled, outcome: handler.Dead} // likewise
	case t.inDoubt && t.later != nil && t.stored == nil && seen.Outcome == handler.Stored && !seen.Differs(t.identity.fingerprint):
		return verdict{kind: settled, outcome: handler.Stored} // likewise
	case t.stored != nil && (seen.Outcome == handler.Stored || seen.Outcome == handler.Dead):
		return verdict{kind: away, err: errNotReclaimed}
	case t.stored != nil:
		return in.settledElsewhere(ctx, t, seen)
	case t.identity.surrogate:
		return in.countAgain(ctx, t)
	case seen.Differs(t.identity.fingerprint):
		return in.mismatch(ctx, t)
	default:
		return verdict{kind: settled, outcome: handler.Duplicate}
	}
}

// isHandled reports whether a handler's transaction can end so.
func isHandled(o handler.Outcome) bool {
	return o == handler.Processed || o == handler.Superseded || o == handler.Skipped
}

// commit ends the transaction. Whatever happens to ctx, the COMMIT is sent and
// its answer awaited.
func (in *Inbox) commit(ctx context.Context, tx *claimedTx, t *task, outcome handler.Outcome) verdict {
	in.observe(ctx, Event{Kind: Committing, Message: t.msg, Attempt: t.attempts + 1})
	tx.timebox(in.cfg.HandlerTimeout)
	if err := tx.Commit(context.WithoutCancel(ctx)); err != nil {
		return in.judgeCommit(t, fmt.Errorf("commit: %w", err))
	}
	in.committed(ctx, tx)
	in.observe(ctx, Event{Kind: Committed, Message: t.msg, Attempt: t.attempts + 1})
	return verdict{kind: settled, outcome: outcome}
}

// committed calls what the handler wanted to be called. The message is settled,
// whatever that does.
func (in *Inbox) committed(ctx context.Context, tx *claimedTx) {
	defer func() {
		if value := recover(); value != nil {
			in.cfg.Logger.ErrorContext(ctx, "a function given to AfterCommit panicked; the message is settled all the same",
				slog.String("consumer", in.consumer), slog.Any("error", &PanicError{Value: value, Stack: debug.Stack()}))
		}
	}()
	tx.cause.Committed()
}

// whole says whether the transaction can still commit, without a round trip.
// A handler that passes over a failed statement, leaves rows open, or ends the
// transaction itself, has failed.
func (tx *claimedTx) whole() error {
	pg := tx.conn.Conn().PgConn()
	switch {
	case pg.IsClosed():
		return fmt.Errorf("%w: its connection is closed; return the error of the statement that broke it", ErrTxBroken)
	case pg.IsBusy():
		return fmt.Errorf("%w: a query is still open; close its rows before the handler returns", ErrTxBroken)
	}
	switch pg.TxStatus() {
	case 'T':
		if tx.unsent != nil {
			return fmt.Errorf("%w: a statement in it was not sent; return its error, or guard it with a savepoint (tx.Begin): %w", ErrTxBroken, tx.unsent)
		}
		return nil
	case 'E':
		return fmt.Errorf("%w: a statement in it failed; return its error, or guard it with a savepoint (tx.Begin)", ErrTxBroken)
	default:
		return ErrTxEnded
	}
}

// rollback ends a transaction whatever happens to ctx. Where it fails the
// connection is broken, and the pool drops it at release.
func (in *Inbox) rollback(ctx context.Context, tx *claimedTx) {
	tx.timebox(in.cfg.StatementTimeout)
	_ = tx.Rollback(context.WithoutCancel(ctx))
}

// release gives the connection back, once; the pool destroys one that is not
// idle.
func (tx *claimedTx) release() {
	if tx.socket == nil {
		return
	}
	tx.untimed()
	tx.socket = nil
	tx.conn.Release()
}

// acquire takes a connection. It does not wait for ever: a pool that others
// have emptied, or a server that does not answer, is an outage.
func (in *Inbox) acquire(ctx context.Context) (*pgxpool.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, in.cfg.StatementTimeout)
	defer cancel()
	return in.pool.Acquire(ctx)
}

// closeIfMisconfigured closes a connection whose session settings may have caused
// err. A handler's SET without LOCAL would otherwise fail every later claim on it.
func closeIfMisconfigured(ctx context.Context, conn *pgxpool.Conn, err error) {
	if code := sqlState(err); code != "" && code != codeLockTimeout && !isCollision(err) {
		_ = conn.Conn().Close(ctx) // the pool drops it in any case
	}
}
