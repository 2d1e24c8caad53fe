package calls

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/postgres/durable"
	"github.com/semel-go/semel/internal/postgres/sqlstate"
	"github.com/semel-go/semel/internal/tables/callstore"
)

// acquire takes the lease of a call if it can, and loads the row into t.
// The row is durable before the try acts on it, whichever process wrote it.
func (l *Ledger) acquire(ctx context.Context, t *try) error {
	l.trace(ctx, BeforeIntent, t.call)
	f, err := l.take(ctx, t)
	if err != nil {
		if t.mayHaveLeftIntent(err) {
			// The release matches only a new row of this try, and so leaves an earlier intent alone.
			t.held, t.epoch, t.before = true, 1, rowState{state: callstore.Ready}
		}
		return err
	}
	t.load(f)
	switch {
	case t.taken:
		err = l.awaitStandbyInTime(ctx, t)
	case t.before.state == callstore.Done: // in other states the message only waits
		err = l.awaitStandby(ctx, t)
	}
	if err != nil {
		t.outcome = t.notSent(err)
	}
	return err
}

// mayHaveLeftIntent reports whether the statement take may have committed an intent although it has failed with err,
// and no idempotency key would let the next try send the call.
func (t *try) mayHaveLeftIntent(err error) bool {
	lostReply := !t.began.IsZero() && (sqlstate.IsOutage(err) || sqlstate.IsUnanswered(err))
	return lostReply && t.intendsAtOnce() && !t.opts.reliesOnKey()
}

func (t *try) load(f found) {
	t.now, t.epoch, t.stored, t.before = f.now, f.epoch, f.stored, f.row
	t.taken, t.held, t.fresh, t.wasAbandoned = f.taken, f.taken, f.isNew(), f.wasAbandoned
	if f.stored.found {
		t.call.Generation, t.call.Attempt, t.call.Key = f.generation, f.attempts, f.key
		t.call.SentFirst, t.call.Deadline = f.row.sentFirst.Time, f.row.deadline.Time
		if !f.row.sentFirst.Valid && f.row.isUnresolved() {
			// The call was sent without its key. A zero time would tell WasItDone that nothing was sent.
			t.call.SentFirst = f.created
		}
	}
	if t.fresh && t.intendsAtOnce() { // the new row has this try's intent already, and nothing was sent before it
		t.before, t.intent = rowState{state: callstore.Ready}, f.row
	}
	t.lastError = t.lastErrorIn(f.stored.lost.String) // lost is the column error, which also holds a request's error
}

// commitIntent commits the intent in an existing row, and waits until it is durable. After an error, nothing
// may be sent.
func (l *Ledger) commitIntent(ctx context.Context, t *try) error {
	l.trace(ctx, BeforeIntent, t.call)
	row, attempt, err := l.intend(ctx, t)
	if errors.Is(err, errLeaseLost) {
		return handler.InFlight(fmt.Errorf("%s: %w", t.call.name(), ErrInProgress))
	}
	if err != nil {
		return err
	}
	t.intent, t.call.Attempt, t.call.SentFirst, t.call.Deadline = row, attempt, row.sentFirst.Time, row.deadline.Time
	return l.awaitStandbyInTime(ctx, t)
}

// awaitStandby returns nil once no failover can remove the call as the try has last seen it.
//
// With a synchronous standby, the ledger's statements commit locally and leave the wait to this
// method. A statement that waited itself would time out while the standby is unavailable.
// Its call would then stay started, and could need an operator although nothing was sent.
func (l *Ledger) awaitStandby(ctx context.Context, t *try) error {
	if err := l.barrier.Wait(ctx, t.server); err != nil {
		return sqlstate.MarkOutage(fmt.Errorf("%s: %w", t.call.name(), err))
	}
	return nil
}

// awaitStandbyInTime is awaitStandby before a request. The row's deadline is fixed by then, so the
// wait shortens the request's time. A request that then times out has an unknown outcome, which an operator
// may have to resolve. So after a long wait, awaitStandbyInTime returns an error, and nothing is sent.
func (l *Ledger) awaitStandbyInTime(ctx context.Context, t *try) error {
	if err := l.awaitStandby(ctx, t); err != nil {
		return err
	}
	if waited := time.Since(t.began); t.server.Standby && waited > t.opts.Timeout/4 {
		return sqlstate.MarkOutage(fmt.Errorf("%s: %w in time: it took %s, more than a quarter of Options.Timeout",
			t.call.name(), durable.ErrUnconfirmed, waited.Round(time.Millisecond)))
	}
	return nil
}
