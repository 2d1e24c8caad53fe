package actions

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/tables/audit"
	"github.com/semel-go/semel/internal/tables/callstore"
	"github.com/semel-go/semel/internal/tables/inboxstore"
)

// ResolveCall records the operator's answer for a call to a provider whose outcome is unknown, and returns
// the call. It does not replay the message. It returns [ErrUnchanged] for a call that [callstore.Store.Resolve]
// skips, or that has changed since the operator saw it: see [Seen].
func (s Store) ResolveCall(ctx context.Context, db inboxstore.DB, ref callstore.Ref, r callstore.Resolution, seen *Seen) (call *callstore.Record, err error) {
	d := audit.Decision{
		Action: audit.ResolveCall, By: r.By, ConsumerID: ref.ConsumerID, MessageID: ref.MessageID,
		Detail: ref.Step + ": " + string(r.Decision),
	}
	err = s.decide(ctx, db, &d, func(tx pgx.Tx) (bool, error) {
		// After a further attempt, the operator has not checked the outcome of the latest request.
		if seen != nil {
			locked, err := tx.Exec(ctx, s.sql("lock_call"), ref.ConsumerID, ref.MessageID, ref.Step, seen.Attempts, seen.Done, seen.Epoch)
			if err != nil {
				return false, fmt.Errorf("lock call %.64q of message %s: %w", ref.Step, ref.MessageID, err)
			}
			if locked.RowsAffected() == 0 {
				return false, nil
			}
		}
		changed, err := s.calls.Resolve(ctx, tx, r, ref)
		if err != nil || len(changed) == 0 {
			return false, err
		}
		call, err = s.calls.Load(ctx, tx, ref)
		if err != nil {
			return false, err
		}
		d.LetterID = call.LetterID
		return true, nil
	})
	if err != nil {
		return nil, err
	}
	return call, nil
}

// LacksResult reports whether an operator can still give a done call its result. The record must come from
// [callstore.Store.Load], because a list omits results.
func LacksResult(call *callstore.Record) bool {
	return call.State == callstore.Done && (call.Error != "" || len(call.Result) == 0)
}

// UnderWayUntil returns the time by which a call in progress must have ended. It ignores times in the far
// future, which were set manually and do not block a resolution.
func UnderWayUntil(call *callstore.Record) (end time.Time) {
	for _, t := range []time.Time{call.LeaseUntil, call.Deadline} {
		if t.After(end) && t.Before(time.Now().AddDate(300, 0, 0)) {
			end = t
		}
	}
	return end
}

// ReplayAfterCall replays the open dead letter of a call that [Store.ResolveCall] has returned.
// If no such letter can be replayed, it does nothing: the call is resolved all the same.
func (s Store) ReplayAfterCall(ctx context.Context, db inboxstore.DB, call *callstore.Record, by string) error {
	if call.LetterState != string(dlq.Open) {
		return nil
	}
	err := s.inbox.Replay(ctx, db, call.LetterID, by)
	if errors.Is(err, inbox.ErrNoDeadLetter) || errors.Is(err, inbox.ErrRedacted) {
		return nil
	}
	return err
}
