package actions

import (
	"context"
	"slices"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/internal/tables/audit"
	"github.com/semel-go/semel/internal/tables/inboxstore"
)

// Assign gives a dead letter an owner. An empty owner removes the assignment. It returns
// [ErrUnchanged] for a letter that is closed or does not exist.
func (s Store) Assign(ctx context.Context, db inboxstore.DB, letter int64, owner, by string) error {
	d := audit.Decision{Action: audit.Assign, By: by, LetterID: letter, Detail: owner}
	return s.decide(ctx, db, &d, func(tx pgx.Tx) (bool, error) {
		assigned, err := s.letters.Assign(ctx, tx, owner, letter)
		return len(assigned.Changed) > 0, err
	})
}

// Discard is [inboxstore.Store.Discard] for a dead letter as the operator saw it: see [Store.AsSeen]. Unless note
// is empty, the same transaction records it.
func (s Store) Discard(ctx context.Context, db inboxstore.DB, seen *dlq.Letter, by, note string) error {
	if note == "" {
		return s.inbox.Discard(ctx, s.AsSeen(db, seen), seen.ID, by)
	}
	d := audit.Decision{Action: audit.Note, By: by, LetterID: seen.ID, Detail: note}
	return s.decide(ctx, db, &d, func(tx pgx.Tx) (bool, error) {
		return true, s.inbox.Discard(ctx, s.AsSeen(nested{tx}, seen), seen.ID, by)
	})
}

// MayRepeat reports whether the replay of a dead letter with this reason could repeat an effect. Its
// success then says nothing about other letters, each of which needs its own decision.
func MayRepeat(reason dlq.Reason) bool {
	return slices.Contains([]dlq.Reason{dlq.Mismatch, dlq.TooOld, dlq.AmbiguousID, dlq.BadID}, reason)
}

// RunNow ends the wait of a stored message for its next attempt. With [ErrUnchanged], the
// result tells why the message cannot run.
func (s Store) RunNow(ctx context.Context, db inboxstore.DB, message *inboxstore.Record, by string) (result inboxstore.RunNowResult, err error) {
	d := audit.Decision{Action: audit.RunNow, By: by, ConsumerID: message.ConsumerID, MessageID: message.MessageID}
	err = s.decide(ctx, db, &d, func(tx pgx.Tx) (_ bool, err error) {
		result, err = s.inbox.RunRecordNow(ctx, tx, message)
		d.LetterID = result.DeadLetterID
		return result.Changed, err
	})
	return result, err
}
