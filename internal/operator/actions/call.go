package actions

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/tables/audit"
	"github.com/semel-go/semel/internal/tables/callstore"
	"github.com/semel-go/semel/internal/tables/inboxstore"
)

// ResolveCall records the operator's decision on a call to a provider, and returns the call. It does not replay
// the message. It returns [ErrUnchanged] for a call that [callstore.Store.Resolve] skips.
func (s Store) ResolveCall(ctx context.Context, db inboxstore.DB, ref callstore.Ref, r callstore.Resolution) (call *callstore.Record, err error) {
	d := audit.Decision{
		Action: audit.ResolveCall, By: r.By, ConsumerID: ref.ConsumerID, MessageID: ref.MessageID,
		Detail: ref.Step + ": " + string(r.Decision),
	}
	err = s.decide(ctx, db, &d, func(tx pgx.Tx) (bool, error) {
		changed, err := s.calls.Resolve(ctx, tx, r, ref)
		if err != nil || len(changed) == 0 {
			return false, err
		}
		call, err = s.calls.WithCodec(nil).Load(ctx, tx, ref)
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

// BeforeResolve returns the caution for a decision of [Store.ResolveCall] on these calls, which must come
// from [callstore.Store.Load].
func BeforeResolve(a callstore.Action, calls ...*callstore.Record) (c Caution) {
	add := func(text string) {
		if !slices.Contains(c.Warnings, text) {
			c.Warnings, c.Confirm = append(c.Warnings, text), true
		}
	}
	for _, call := range calls {
		switch verdict := callstore.Judge(call.Facts, a); {
		case verdict.MayActTwice && a.Decision == callstore.NotDone:
			add("If the provider did carry out the call, it acts twice.")
		case verdict.MayActTwice:
			add("If the provider does not recognise the key, it may act twice.")
		case verdict.Change.State == callstore.Unknown:
			add("Reject a response only if the provider did not send it. The outcome of the call becomes unknown, and the provider may still have carried it out.")
		}
	}
	return c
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
