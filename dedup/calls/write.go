package calls

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/msgrow"
	"github.com/semel-go/semel/internal/postgres/durable"
	"github.com/semel-go/semel/internal/postgres/pgscan"
)

// This file has the statements with which a try changes the row of its call. A try is one invocation of
// [Ledger.Do]. It takes a lease on the row, which keeps other workers away. Before a request it commits the
// intent, the state [Started], so that a crash leaves evidence of the request. At the end it writes the
// outcome and releases the lease.
//
// The row's epoch grows each time that the lease is taken, so a statement can tell whether its try still has
// the lease. The generation grows when a [Failed] call is made again: see [Call.Generation].

// maxError bounds the text of an error in the ledger, in bytes.
const maxError = 2000

func newOwner() (pgtype.UUID, error) {
	u := pgtype.UUID{Valid: true}
	_, err := rand.Read(u.Bytes[:])
	return u, err
}

// take acquires the lease of a call if it can, and loads the row into t.
// The row is durable before the try acts on it, whichever process wrote it.
func (l *Ledger) take(ctx context.Context, t *try) error {
	l.trace(ctx, BeforeIntent, t.call)

	// ends is the time until the attempt's deadline. With [Options.AskFirst], the try first asks the provider
	// whether the call was done, and sends nothing yet. Then ends is NULL, and a new row records no intent.
	var ends pgtype.Interval
	if !t.opts.AskFirst {
		ends = interval(t.opts.Timeout + l.cfg.Grace)
	}
	var (
		msgOutcome, state    pgtype.Int2
		taken                pgtype.Bool
		generation, attempts pgtype.Int4
		epoch                pgtype.Int8
		key                  pgtype.Text
		now                  pgtype.Timestamptz
		sentFirst, deadline  pgtype.Timestamptz
	)
	args := []any{t.consumerID, t.call.MessageID, t.call.Step, t.text, t.owner, interval(t.lease), ends, t.call.Key, t.keyHash}
	err := l.start(ctx, t, l.sql("take"), args,
		&msgOutcome, pgscan.Time(&now), &taken, &state, &generation, &epoch, &attempts, &key, pgscan.Time(&sentFirst), pgscan.Time(&deadline),
		pgscan.Bytes(&t.stored.result), &t.stored.codec, &t.stored.lost)
	if err != nil {
		return handler.Outage(fmt.Errorf("take %s: %w", t.call.name(), err))
	}
	t.now = now.Time
	if msgOutcome.Valid { // a stored message or a dead letter may still run, and so may still make calls
		o := handler.Outcome(msgOutcome.Int16)
		t.stored.settled = o != handler.Stored && o != handler.Dead
	}
	t.stored.found = state.Valid
	if t.stored.found {
		t.call.Generation, t.call.Attempt, t.call.Key = int(generation.Int32), int(attempts.Int32), key.String
		t.call.SentFirst, t.call.Deadline = sentFirst.Time, deadline.Time
		t.before = rowState{State(state.Int16), sentFirst, deadline}
	}

	// t.taken says that the try got the lease, and t.held that it must still release it. t.before is the call's
	// state before this try. t.onRelease is the state that the release writes, unless an outcome replaces it.
	t.epoch, t.taken, t.held = epoch.Int64, taken.Bool, taken.Bool
	t.fresh = t.taken && t.epoch == 1                 // only a new row has epoch 1
	t.lastError = t.lastErrorIn(t.stored.lost.String) // lost is the column error, which also holds a request's error
	t.onRelease = t.before
	if t.fresh && !t.opts.AskFirst {
		t.before = rowState{state: Ready} // the new row has this try's intent already, but nothing was sent before it
	}
	switch {
	case t.taken:
		err = l.awaitStandbyInTime(ctx, t)
	case t.before.state == Done: // in other states the message only waits
		err = l.awaitStandby(ctx, t)
	}
	if err != nil { // nothing will be sent, so the release takes back the intent of a new row
		t.onRelease = t.before
	}
	return err
}

// intend commits the intent in an existing row. It reports false if the lease
// has expired or was taken over.
func (l *Ledger) intend(ctx context.Context, t *try) (ours bool, err error) {
	l.trace(ctx, BeforeIntent, t.call)
	bounded, cancel := l.bounded(ctx)
	defer cancel()
	var sentFirst, deadline pgtype.Timestamptz
	args := []any{
		t.consumerID, t.call.MessageID, t.call.Step, t.owner, t.epoch,
		t.call.Generation, t.call.Key, interval(t.lease), interval(t.opts.Timeout + l.cfg.Grace),
	}
	err = l.begin(bounded, t, l.sql("intend"), args, &t.call.Attempt, pgscan.Time(&sentFirst), pgscan.Time(&deadline))
	switch {
	case err == pgx.ErrNoRows: //nolint:errorlint // Scan returns it unwrapped
		return false, nil
	case err != nil:
		return false, handler.Outage(fmt.Errorf("record intent of %s: %w", t.call.name(), err))
	}
	t.call.SentFirst, t.call.Deadline = sentFirst.Time, deadline.Time
	t.onRelease = rowState{Started, sentFirst, deadline}
	if err := l.awaitStandbyInTime(ctx, t); err != nil {
		t.outcome = t.notSent(err)
		return true, err
	}
	return true, nil
}

// withdraw takes the intent back and keeps the lease. It does not report a lost lease, because the next
// call of intend does.
func (l *Ledger) withdraw(ctx context.Context, t *try) error {
	bounded, cancel := l.bounded(ctx)
	defer cancel()
	s := t.withoutIntent()
	_, err := l.pool.Exec(bounded, l.sql("withdraw"), t.consumerID, t.call.MessageID, t.call.Step, t.owner, t.epoch,
		int16(s.state), s.sentFirst, s.deadline)
	if err != nil {
		return handler.Outage(fmt.Errorf("withdraw intent of %s: %w", t.call.name(), err))
	}
	return nil
}

// start runs the first statement of a try through [Ledger.begin]. It first waits for l.starts, which limits
// how many such statements run at once. That wait has its own timeout, so that it cannot use up the time
// that ctx leaves for the request.
func (l *Ledger) start(ctx context.Context, t *try, sql string, args []any, targets ...any) error {
	waiting, stopWaiting := l.bounded(ctx)
	defer stopWaiting()
	if err := l.starts.Acquire(waiting, 1); err != nil {
		return fmt.Errorf("wait for the statements of other calls: %w", err)
	}
	defer l.starts.Release(1)
	bounded, cancel := l.bounded(ctx)
	defer cancel()
	return l.begin(bounded, t, sql, args, targets...)
}

// begin runs a statement and starts the timeout of the try. The wait for a
// connection does not count towards the timeout.
func (l *Ledger) begin(ctx context.Context, t *try, sql string, args []any, targets ...any) error {
	conn, err := l.pool.Acquire(ctx)
	if err != nil {
		return err
	}
	defer conn.Release()
	t.began = time.Now()
	return conn.Explain(conn.QueryRow(ctx, sql, args...).Scan(t.server.Targets(targets...)...))
}

// release writes s and releases the lease. A cause other than nil replaces the
// recorded error. It reports false if the lease was already lost.
func (l *Ledger) release(ctx context.Context, t *try, s rowState, cause error) (ours bool, err error) {
	t.held = false
	body := l.encodeErrorBody(ctx, t)
	bounded, cancel := l.bounded(ctx)
	defer cancel()
	tag, err := l.pool.Exec(bounded, l.sql("release"), t.consumerID, t.call.MessageID, t.call.Step, t.owner, t.epoch,
		int16(s.state), s.sentFirst, s.deadline, errorText(cause), t.answered, body.Bytes, pgtype.Text{String: body.KeyID, Valid: body.Encoded})
	if err != nil {
		return false, handler.Outage(fmt.Errorf("release %s: %w", t.call.name(), err))
	}
	return tag.RowsAffected() == 1, nil
}

// releaseIfHeld releases the lease after a panic or an early error.
func (l *Ledger) releaseIfHeld(ctx context.Context, t *try) {
	if t.held {
		_, _ = l.release(ctx, t, t.onRelease, nil) // on failure the lease expires
	}
}

// finish writes the result of a successful call. It reports false if an
// existing result, an operator's decision or a later generation takes
// precedence.
func (l *Ledger) finish(ctx context.Context, t *try, s stored) (written bool, err error) {
	bounded, cancel := l.bounded(ctx)
	defer cancel()
	err = l.pool.QueryRow(bounded, l.sql("finish"), t.consumerID, t.call.MessageID, t.call.Step, t.call.Generation,
		s.result, s.codec, s.lost, t.owner, t.epoch).Scan(t.server.Targets()...)
	switch {
	case errors.Is(err, pgx.ErrNoRows):
		return false, nil
	case err != nil:
		return false, handler.Outage(fmt.Errorf("write the result of %s: %w", t.call.name(), err))
	}
	return true, l.awaitStandby(context.WithoutCancel(ctx), t)
}

// awaitStandby returns nil once no failover can remove the call as the try has last seen it.
//
// With a synchronous standby, the ledger's statements commit locally and leave the wait to this
// method. A statement that waited itself would time out while the standby is unavailable.
// Its call would then stay started, and could need an operator although nothing was sent.
func (l *Ledger) awaitStandby(ctx context.Context, t *try) error {
	if err := l.barrier.Wait(ctx, t.server); err != nil {
		return handler.Outage(fmt.Errorf("%s: %w", t.call.name(), err))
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
		return handler.Outage(fmt.Errorf("%s: %w: it took %s, more than a quarter of Options.Timeout",
			t.call.name(), durable.ErrUnconfirmed, waited.Round(time.Millisecond)))
	}
	return nil
}

func interval(d time.Duration) pgtype.Interval {
	return pgtype.Interval{Microseconds: d.Microseconds(), Valid: true}
}

// errorText returns err as valid, truncated text, or NULL if err is nil.
func errorText(err error) pgtype.Text {
	if err == nil {
		return pgtype.Text{}
	}
	text := msgrow.MakeStorable(err.Error())
	if len(text) > maxError {
		text = strings.ToValidUTF8(text[:maxError], "") + "..."
	}
	return pgtype.Text{String: text, Valid: true}
}
