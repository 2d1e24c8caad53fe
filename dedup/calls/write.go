package calls

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/display"
	"github.com/semel-go/semel/internal/msgrow"
	"github.com/semel-go/semel/internal/postgres/pgscan"
	"github.com/semel-go/semel/internal/postgres/sqlstate"
	"github.com/semel-go/semel/internal/tables/callstore"
)

// This file has the statements with which a try changes the row of its call. They decide nothing.
//
// A try takes a lease on the row, which keeps other workers away. Before a request it commits the
// intent, the state [callstore.Started], so that a crash leaves evidence of the request. At the end it writes the
// outcome and releases the lease.
//
// The row's epoch grows each time that the lease is taken, so a statement can tell whether its try still has
// the lease. The generation grows when a [callstore.Failed] call is made again: see [Call.Generation].

// maxError bounds the text of an error in the ledger, in bytes.
const maxError = 2000

var errLeaseLost = errors.New("the lease is lost")

func newOwner() (pgtype.UUID, error) {
	u := pgtype.UUID{Valid: true}
	_, err := rand.Read(u.Bytes[:])
	return u, err
}

// found is the row of a call as the statement take returns it.
type found struct {
	// now is the database's time.
	now time.Time

	// taken reports that the statement has got the lease, with this epoch.
	taken bool
	epoch int64

	// wasAbandoned reports that the lease had expired, and was not released.
	wasAbandoned bool

	// The fields below are zero, except for stored.settled, unless stored.found is set.
	row                  rowState
	generation, attempts int
	key                  string
	created              time.Time
	stored               stored
}

// isNew reports whether the statement has inserted the row.
func (f found) isNew() bool { return f.taken && f.epoch == 1 }

// take acquires the lease of a call if it can, and returns its row.
func (l *Ledger) take(ctx context.Context, t *try) (found, error) {
	// ends is the time until the attempt's deadline. If it is NULL, a new row records no intent.
	var ends pgtype.Interval
	if t.intendsAtOnce() {
		ends = interval(t.opts.Timeout + l.cfg.Grace)
	}
	var (
		msgOutcome, state    pgtype.Int2
		taken                pgtype.Bool
		generation, attempts pgtype.Int4
		epoch                pgtype.Int8
		key                  pgtype.Text
		now, created         pgtype.Timestamptz
		f                    found
	)
	args := []any{t.consumerID, t.call.MessageID, t.call.Step, t.text, t.owner, interval(t.lease), ends, t.call.Key, t.keyHash}
	err := l.start(ctx, t, l.sql("take"), args,
		&msgOutcome, pgscan.Time(&now), &taken, &state, &generation, &epoch, &attempts, &key, pgscan.Time(&created),
		pgscan.Time(&f.row.sentFirst), pgscan.Time(&f.row.deadline), pgscan.Bytes(&f.stored.result), &f.stored.codec, &f.stored.lost, &f.wasAbandoned)
	if err != nil {
		return found{}, sqlstate.MarkOutage(fmt.Errorf("take %s: %w", t.call.name(), err))
	}
	if msgOutcome.Valid { // a stored message or a dead letter may still run, and so may still make calls
		o := handler.Outcome(msgOutcome.Int16)
		f.stored.settled = o != handler.Stored && o != handler.Dead
	}
	f.now, f.taken, f.epoch, f.stored.found = now.Time, taken.Bool, epoch.Int64, state.Valid
	f.row.state, f.generation, f.attempts, f.key = callstore.State(state.Int16), int(generation.Int32), int(attempts.Int32), key.String
	f.created = created.Time
	return f, nil
}

// intend commits the intent in an existing row. It returns that row, and the number of its attempt. If the
// lease has expired or was taken over, it returns errLeaseLost.
func (l *Ledger) intend(ctx context.Context, t *try) (row rowState, attempt int, err error) {
	bounded, cancel := l.bounded(ctx)
	defer cancel()
	args := []any{
		t.consumerID, t.call.MessageID, t.call.Step, t.owner, t.epoch,
		t.call.Generation, t.call.Key, interval(t.lease), interval(t.opts.Timeout + l.cfg.Grace),
	}
	row.state = callstore.Started
	err = l.begin(bounded, t, l.sql("intend"), args, &attempt, pgscan.Time(&row.sentFirst), pgscan.Time(&row.deadline))
	switch {
	case err == pgx.ErrNoRows: //nolint:errorlint // Scan returns it unwrapped
		return rowState{}, 0, errLeaseLost
	case err != nil:
		return rowState{}, 0, sqlstate.MarkOutage(fmt.Errorf("record intent of %s: %w", t.call.name(), err))
	}
	return row, attempt, nil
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
		return sqlstate.MarkOutage(fmt.Errorf("withdraw intent of %s: %w", t.call.name(), err))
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
	body := l.encodeErrorBody(ctx, t)
	bounded, cancel := l.bounded(ctx)
	defer cancel()
	tag, err := l.pool.Exec(bounded, l.sql("release"), t.consumerID, t.call.MessageID, t.call.Step, t.owner, t.epoch,
		int16(s.state), s.sentFirst, s.deadline, errorText(cause), t.answered, body.Bytes, pgtype.Text{String: body.KeyID, Valid: body.Encoded})
	if err != nil {
		return false, sqlstate.MarkOutage(fmt.Errorf("release %s: %w", t.call.name(), err))
	}
	return tag.RowsAffected() == 1, nil
}

// finish writes the result of a successful call. It reports false if an
// existing result, an operator's decision or a later generation takes
// precedence.
func (l *Ledger) finish(ctx context.Context, t *try, s stored) (written bool, err error) {
	bounded, cancel := l.bounded(ctx)
	defer cancel()
	err = l.pool.QueryRow(bounded, l.sql("finish"), t.consumerID, t.call.MessageID, t.call.Step, t.call.Generation,
		s.result, s.codec, s.lost, t.owner, t.epoch, t.lackedKey()).Scan(t.server.Targets()...)
	switch {
	case errors.Is(err, pgx.ErrNoRows):
		return false, nil
	case err != nil:
		return false, sqlstate.MarkOutage(fmt.Errorf("write the result of %s: %w", t.call.name(), err))
	}
	return true, nil
}

// confirm records a success whose result [Ledger.finish] could not write, if an operator has resolved
// the call as done.
func (l *Ledger) confirm(ctx context.Context, t *try) error {
	bounded, cancel := l.bounded(ctx)
	defer cancel()
	if _, err := l.pool.Exec(bounded, l.sql("confirm"), t.consumerID, t.call.MessageID, t.call.Step); err != nil {
		return sqlstate.MarkOutage(fmt.Errorf("confirm %s: %w", t.call.name(), err))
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
		text = display.Cut(text, maxError) + "..."
	}
	return pgtype.Text{String: text, Valid: true}
}
