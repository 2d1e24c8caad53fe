package actions

import (
	"context"
	"errors"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/audit"
	"github.com/semel-go/semel/dedup/calls"
	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/inbox"
)

// ResolveCall records the operator's answer for a call to a provider whose outcome is unknown, and returns
// the call. It does not replay the message. It returns [ErrUnchanged] for a call that [calls.Store.Resolve]
// skips, or that has changed since the operator saw it: see [Seen].
func (s Store) ResolveCall(ctx context.Context, db inbox.DB, ref calls.Ref, r calls.Resolution, seen *Seen) (call *calls.Record, err error) {
	d := audit.Decision{
		Action: audit.ResolveCall, By: r.By, ConsumerID: ref.ConsumerID, MessageID: ref.MessageID,
		Detail: ref.Step + ": " + string(r.Decision),
	}
	err = s.decide(ctx, db, &d, func(tx pgx.Tx) (bool, error) {
		changed, err := s.calls.Resolve(ctx, tx, r, ref)
		if err != nil || len(changed) == 0 {
			return false, err
		}
		call, err = s.calls.Load(ctx, tx, ref)
		if err != nil {
			return false, err
		}
		d.LetterID = call.LetterID
		// Resolve has locked the row. If the attempts differ from those that the operator saw, a new
		// request was sent since, and the operator has not checked its outcome at the provider. The result
		// false then makes decide roll back the change of Resolve, and return ErrUnchanged.
		return seen == nil || seen.Attempts == int64(call.Attempts), nil
	})
	if err != nil {
		return nil, err
	}
	return call, nil
}

// ReplayAfterCall replays the open dead letter of a call that [Store.ResolveCall] has returned.
// If no such letter can be replayed, it does nothing: the call is resolved all the same.
func (s Store) ReplayAfterCall(ctx context.Context, db inbox.DB, call *calls.Record, by string) error {
	if call.LetterState != string(dlq.Open) {
		return nil
	}
	err := s.inbox.Replay(ctx, db, call.LetterID, by)
	if errors.Is(err, inbox.ErrNoDeadLetter) || errors.Is(err, inbox.ErrRedacted) {
		return nil
	}
	return err
}
