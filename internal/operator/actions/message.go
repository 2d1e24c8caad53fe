package actions

import (
	"context"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/audit"
	"github.com/semel-go/semel/inbox"
)

// Assign gives a dead letter an owner. An empty owner removes the assignment. It returns
// [ErrUnchanged] for a letter that is closed or does not exist.
func (s Store) Assign(ctx context.Context, db inbox.DB, letter int64, owner, by string) error {
	d := audit.Decision{Action: audit.Assign, By: by, LetterID: letter, Detail: owner}
	return s.decide(ctx, db, &d, func(tx pgx.Tx) (bool, error) {
		assigned, err := s.letters.Assign(ctx, tx, owner, letter)
		return len(assigned.Changed) > 0, err
	})
}

// RunNow ends the wait of a stored message for its next attempt. With [ErrUnchanged], the
// result tells why the message cannot run.
func (s Store) RunNow(ctx context.Context, db inbox.DB, message *inbox.Record, by string) (result inbox.RunNowResult, err error) {
	d := audit.Decision{Action: audit.RunNow, By: by, ConsumerID: message.ConsumerID, MessageID: message.MessageID}
	err = s.decide(ctx, db, &d, func(tx pgx.Tx) (_ bool, err error) {
		result, err = s.inbox.RunRecordNow(ctx, tx, message)
		d.LetterID = result.DeadLetterID
		return result.Changed, err
	})
	return result, err
}
