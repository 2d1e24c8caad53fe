package callstore

import (
	"context"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
)

// A handler reads the result of a call without a lock, and commits later. So a decision that changes a result
// must know that no attempt of the message is running, and must keep the next one from starting until the
// decision has committed. An attempt needs the message's row in the inbox, and a replay first changes the dead
// letter. That is so in every release, and also in a batch.
//
// A decision takes its locks in a worker's order: the claim, the call, the row of the inbox, the dead letter.
// It waits only for the call, which no session keeps for long. A handler may use the ledger on a second
// connection while it has the other rows, so PostgreSQL would not detect a deadlock on them.

// lock locks a call and the rows of its message, and returns the call as it is under those locks. If another
// session has one of the message's rows, the message counts as running.
func (s Store) lock(ctx context.Context, tx pgx.Tx, ref Ref) (*Record, error) {
	s = s.WithCodec(nil)
	var hasClaim, hasInboxRow bool
	b := &pgx.Batch{}
	b.Queue(s.sql("lock_claim"), ref.ConsumerID, ref.MessageID).Exec(noteRow(&hasClaim))
	b.Queue(s.sql("lock_call"), ref.ConsumerID, ref.MessageID, ref.Step)
	b.Queue(s.sql("lock_message"), ref.ConsumerID, ref.MessageID).Exec(noteRow(&hasInboxRow))
	if err := tx.SendBatch(ctx, b).Close(); err != nil {
		return nil, err
	}
	before, err := s.Load(ctx, tx, ref)
	if err != nil {
		return nil, err
	}
	letter, err := tx.Exec(ctx, s.sql("lock_letter"), before.LetterID)
	if err != nil {
		return nil, err
	}

	// A replay may have committed just before the letter was locked, so only a second read is reliable.
	call, err := s.Load(ctx, tx, ref)
	if err != nil {
		return nil, err
	}
	if call.hasRecord && !hasClaim || call.hasInboxRow && !hasInboxRow || call.LetterID != 0 && letter.RowsAffected() == 0 {
		call.Facts.Message = MessageRunning
	}
	return call, nil
}

// noteRow returns a callback that records whether a statement has returned a row.
func noteRow(found *bool) func(pgconn.CommandTag) error {
	return func(tag pgconn.CommandTag) error {
		*found = tag.RowsAffected() > 0
		return nil
	}
}
