package attempt

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/semel-go/semel/inbox/internal/result"
)

// A handler can end its transaction with SQL and begin another one. This file ensures that the engine
// commits only the transaction that made the claim.
//
// After a handler succeeds, verify checks that the transaction is still the same. After a handler fails,
// findHandlerCommit checks whether it has committed the claim itself.

// markerSetting is the PostgreSQL setting that marks the claim's transaction. The claim turns it on
// until that transaction ends or fails. The setting is only a default for new transactions, so the running
// one can still write. The server reports every change of it, so reading this marker costs no round trip.
const markerSetting = "default_transaction_read_only"

// receipt identifies one claim.
type receipt struct {
	// xid is the id of the claim's transaction.
	xid uint64

	// stamp is the time in the claim's row. Unlike an xid, it is not used again after a server crash.
	stamp int64
}

// receiptReader wraps the results of a transaction's first round trip. [dedupstore.ReadClaim] reads only the row
// count of a claim. The wrapper also scans the claim's columns: the receipt, and facts about the database
// server. It stores them in the claim's [part], which is the state of one message in the transaction.
type receiptReader struct {
	pgx.BatchResults
	parts []part // parts are those whose claims are not read yet.
	begun bool   // begun reports that the result of BEGIN is read.

	// isSerial reports that the result of the [serialLock] precedes the claim.
	isSerial bool

	// targets has room for the columns of a claim, which saves two allocations.
	targets [7]any
}

// Exec implements [pgx.BatchResults].
func (r *receiptReader) Exec() (pgconn.CommandTag, error) {
	if !r.begun {
		r.begun = true
		return r.BatchResults.Exec()
	}
	p := &r.parts[0]
	r.parts = r.parts[1:]

	// Skip the results of the statements that precede the claim.
	if r.isSerial {
		_, _ = r.BatchResults.Exec() // the next read returns the error again
	}
	if p.Plan.ReplaceAlias { // a statement has removed the alias (second id) of another message
		_, _ = r.BatchResults.Exec() // the next read returns the error again
	}
	rows, err := r.Query()
	if err != nil {
		return pgconn.CommandTag{}, err
	}
	if rows.Next() {
		// The first two columns are only results of set_config, see internal/tables/dedupstore/queries/claim_timed.sql.
		targets := p.server.Targets(append(r.targets[:0], nil, nil, &p.xid, &p.stamp)...)
		switch {
		case len(rows.RawValues()) == len(targets): // only some forms of the claim have a further column
		case p.Ordered:
			targets = append(targets, &p.checks.lacksHandlerLock)
		default:
			targets = append(targets, &p.checks.backlog)
		}
		_ = rows.Scan(targets...) // rows.Err returns its error
	}
	rows.Close()
	return rows.CommandTag(), rows.Err()
}

// hasMarker reports whether the marker proves that the claim's transaction is still
// open. False proves nothing: RESET ALL removes the marker, and a proxy may hide it.
// The value "on" is a proof only if the setting was off before the claim (trustsMarker).
func (tx *transaction) hasMarker() bool {
	pg := tx.pg()
	return tx.trustsMarker && !pg.IsClosed() && !pg.IsBusy() && pg.ParameterStatus(markerSetting) == "on"
}

// verify returns an error unless a handler that returned nil has left the claim's
// transaction open and complete.
func (tx *transaction) verify(ctx context.Context, p *part, state *txState) error {
	const advice = "return its error, or guard it with a savepoint (tx.Begin)"
	switch pg := tx.pg(); {
	case tx.isInUse(state):
		return fmt.Errorf("%w: a query is still open or running; close its rows, and wait for goroutines that use the transaction, before the handler returns", result.ErrTxBroken)
	case pg.IsClosed():
		return fmt.Errorf("%w: its connection is closed; return the error of the statement that broke it", result.ErrTxBroken)
	case pg.TxStatus() == 'E':
		return fmt.Errorf("%w: a statement in it failed; %s", result.ErrTxBroken, advice)
	case pg.TxStatus() != 'T': // no transaction is open
		return result.ErrTxEnded
	case state.unsent != nil:
		return fmt.Errorf("%w: a statement in it was not sent; %s: %w", result.ErrTxBroken, advice, state.unsent)
	case p.txEnd.Refused() != nil:
		return fmt.Errorf("%w: the handler ignored a refused statement: %w", result.ErrTxBroken, p.txEnd.Refused())
	case state.mustRunAgain != nil: // other messages may have changed the handler's result
		return state.mustRunAgain
	case tx.hasMarker():
		return nil
	}

	// Without the marker, only the server can tell whether this is still the claim's transaction.
	tx.limit(tx.runner.cfg.StatementTimeout)
	defer tx.limit(0)
	var xid uint64
	if err := tx.QueryRow(context.WithoutCancel(ctx), `SELECT pg_catalog.pg_current_xact_id()`).Scan(&xid); err != nil {
		return fmt.Errorf("read the transaction id after the handler: %w", err)
	}
	if xid != p.xid {
		return fmt.Errorf("%w, which then began another one: remove COMMIT and ROLLBACK from its SQL", result.ErrTxEnded)
	}
	return nil
}

// isInUse reports whether a goroutine of a handler that has returned may still use the connection. It also
// asks the driver, because state does not see the statements on tx.Conn().
func (tx *transaction) isInUse(state *txState) bool { return state.inUse || tx.pg().IsBusy() }

// diagnose adds the state of the connection to the result of a failed handler. If the
// handler may have committed the claim itself, diagnose sets res.Claim for [Runner.resolveClaim].
func (tx *transaction) diagnose(p *part, state *txState, res result.Result) result.Result {
	inUse := res.Abandoned || tx.isInUse(state)
	mayHaveEnded := inUse || !tx.hasMarker()
	if inUse {
		tx.abandon()
	}
	switch {
	case state.escaped: // a statement of the handler may have committed writes outside the engine's control
		res = result.Result{Kind: result.Escaped, Err: fmt.Errorf("%w, which may then have committed on its own: a replay repeats those writes: %w", result.ErrTxEnded, res.Err)}
	case inUse: // the connection must not be inspected
	case tx.pg().IsClosed():
		res.ConnLost, res.Err = true, tx.conn.Explain(res.Err)
	case tx.pg().TxStatus() == 'I' && !errors.Is(res.Err, result.ErrTxEnded):
		res.Err = fmt.Errorf("%w: %w", result.ErrTxEnded, res.Err)
	}
	if mayHaveEnded {
		res.Claim = &result.Claim{Stamp: p.stamp, Err: res.Err}
	}
	return res
}

// resolveClaim finds out whether a failed handler has committed res.Claim. If the database does not
// answer, res.Claim stays set, so that the next attempt checks again.
func (r *Runner) resolveClaim(ctx context.Context, it *Item, res result.Result) result.Result {
	if res.Claim == nil {
		return res
	}
	switch found := r.findHandlerCommit(ctx, it, res.Claim); found.Kind {
	case result.HandlerCommitted:
		return found
	case 0: // the claim is not committed
		res.Claim = nil
	}
	return res
}

// checkEarlierClaim repeats the check of resolveClaim, if an earlier attempt could not complete it.
// ClaimCommitted means that a check has already found the handler's commit.
func (r *Runner) checkEarlierClaim(ctx context.Context, it *Item) result.Result {
	if it.Plan.Claim == nil || it.Plan.ClaimCommitted {
		return result.Result{}
	}
	return r.findHandlerCommit(ctx, it, it.Plan.Claim)
}

// findHandlerCommit returns the zero result if the handler did not commit the claim. If it did, a retry
// would be skipped as a duplicate, although a part of the handler's work is missing.
func (r *Runner) findHandlerCommit(ctx context.Context, it *Item, claim *result.Claim) result.Result {
	limit := r.cfg.StatementTimeout
	if ctx.Err() != nil { // the check still runs, but a shutdown or a caller is waiting for it
		limit = min(limit, time.Second)
	}
	timed, cancel := context.WithTimeout(context.WithoutCancel(ctx), limit)
	defer cancel()
	var committed bool
	if err := r.cfg.Pool.QueryRow(timed, r.sql("claim_committed"), r.consumer, it.ID, claim.Stamp).Scan(&committed); err != nil || !committed {
		return engineFailed(ctx, "read the deduplication record of a failed attempt", err) // the zero result if err is nil
	}
	return result.Result{
		Kind: result.HandlerCommitted, Claim: claim,
		Err: fmt.Errorf("%w with COMMIT: its earlier writes are committed, and a replay repeats them: %w", result.ErrTxEnded, claim.Err),
	}
}
