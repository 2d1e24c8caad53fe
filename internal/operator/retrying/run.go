package retrying

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/semel-go/semel/internal/postgres/pgscan"
	"github.com/semel-go/semel/internal/tables/inboxstore"
)

// stepSize is the number of messages that one transaction examines.
const stepSize = 2000

// Selection names the delayed messages of one [Group], as a [Survey] saw them.
type Selection struct {
	ConsumerID int32
	Group      string

	// Search is that of the survey's [Filter].
	Search string

	// At is the time of the survey. A message that has failed after that time is not selected. Otherwise, if
	// the operator sent the decision twice, a message that failed again in between would spend a second attempt.
	At time.Time
}

// Result counts the selected messages.
type Result struct {
	// Ready counts those that were made ready.
	Ready int64

	// Busy counts those that stayed unchanged, because another transaction was using them.
	Busy int64

	// FirstDecision and LastDecision are the ids of the recorded decisions, or 0 if there are none.
	FirstDecision, LastDecision int64
}

// MaxFollowed is the number of messages that [Store.Outcome] examines.
const MaxFollowed = 10_000

// Outcome says where the messages are now that [Store.RunNow] has made ready.
type Outcome struct {
	Consumer string

	// Handled includes superseded and skipped messages. Waiting counts those that have run, and wait again.
	Handled, Waiting, Dead, Discarded, NotRun int64
}

// Total is the number of examined messages.
func (o Outcome) Total() int64 { return o.Handled + o.Waiting + o.Dead + o.Discarded + o.NotRun }

// Outcome follows the first [MaxFollowed] messages of a result of [Store.RunNow] for the given group.
func (s Store) Outcome(ctx context.Context, db inboxstore.DB, group string, r Result) (Outcome, error) {
	o, err := pgscan.One(ctx, db, pgx.RowToStructByPos[Outcome], s.sql("outcome"), r.FirstDecision, r.LastDecision, group, MaxFollowed)
	if err != nil {
		return Outcome{}, fmt.Errorf("follow the messages of group %.64q: %w", group, err)
	}
	return o, nil
}

// RunNow makes the selected messages ready, also those that [Store.Survey] did not examine. It records the
// decision for each, under the operator's name by. Each message keeps its count of attempts, and its place
// in the order of its key.
//
// It reads all stored messages of the consumer, in short transactions that wait for no row. It calls
// progress, if set, after each transaction. The result is valid also with an error.
func (s Store) RunNow(ctx context.Context, db inboxstore.DB, sel Selection, by string, progress func(Result)) (total Result, err error) {
	var after pgtype.UUID
	for {
		var step Result
		after, step, err = s.step(ctx, db, sel, by, after)
		if err != nil {
			return total, fmt.Errorf("run group %.64q now (%d made ready): %w", sel.Group, total.Ready, err)
		}
		if !after.Valid {
			return total, nil
		}
		total.Ready += step.Ready
		total.Busy += step.Busy
		total.FirstDecision, total.LastDecision = cmp.Or(total.FirstDecision, step.FirstDecision), max(total.LastDecision, step.LastDecision)
		if progress != nil {
			progress(total)
		}
	}
}

// step examines up to stepSize messages in one transaction, in the order of their ids. The parameter after is
// the last id of the previous step, or NULL at the start. step returns the last id that it has examined, which
// is NULL if no message was left.
func (s Store) step(ctx context.Context, db inboxstore.DB, sel Selection, by string, after pgtype.UUID) (last pgtype.UUID, r Result, err error) {
	var chosen int64
	err = pgx.BeginTxFunc(ctx, db, pgx.TxOptions{IsoLevel: pgx.ReadCommitted}, func(tx pgx.Tx) error {
		// configure makes the planner use indexes. The timeout 0 keeps the session's statement timeout.
		if _, err := s.configure(ctx, tx, 0); err != nil {
			return err
		}
		return pgscan.Into(ctx, tx, []any{&last, &chosen, &r.Ready, &r.FirstDecision, &r.LastDecision}, s.sql("run_now"),
			sel.ConsumerID, SearchPattern(sel.Search), after, stepSize, sel.Group, sel.At, by)
	})
	r.Busy = chosen - r.Ready
	return last, r, err
}
