package inbox

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox/internal/stored"
)

// Remove takes waiting messages out of the inbox, for example messages that were
// stored by mistake. The records come from [Store.List] or [Store.Load].
// By names the operator who decided it.
//
// Each message becomes a discarded dead letter with reason [dlq.Removed], so
// [Store.Reopen] can bring it back. If it already has a dead letter, Remove discards
// that one. The id stays on record as skipped: a later copy is a duplicate.
// The remaining messages of its key keep their order.
//
// Remove returns the ids of the dead letters by [Record.Seq], also with an error.
// It leaves out a message that was handled or died after its record was read.
// It is safe beside running workers. It waits up to 5 seconds for a running handler,
// and then returns an error.
func (s Store) Remove(ctx context.Context, db DB, records []Record, by string) (map[int64]int64, error) {
	// Newest first: removing the head of a key lets a worker take the next message.
	records = slices.SortedFunc(slices.Values(records), func(a, b Record) int { return cmp.Compare(b.Seq, a.Seq) })
	letters := make(map[int64]int64, len(records))
	for i := range records {
		r := &records[i]
		switch id, err := s.removeRecord(ctx, db, r, by); {
		case err == nil:
			letters[r.Seq] = id
		case !errors.Is(err, ErrNotFound) && !errors.Is(err, ErrNoDeadLetter):
			return letters, fmt.Errorf("remove message at seq %d of consumer %q: %w", r.Seq, r.Consumer, err)
		}
	}
	return letters, nil
}

// removeRecord locks in the order of a worker: the claim, the key, the row.
func (s Store) removeRecord(ctx context.Context, db DB, r *Record, by string) (letterID int64, err error) {
	if r.Message == nil {
		return 0, errors.New("the record has no message: pass a record from List or Load")
	}
	if r.DeadLetterID != 0 {
		return r.DeadLetterID, s.Discard(ctx, db, r.DeadLetterID, by)
	}
	letter := &dlq.Letter{ConsumerID: r.ConsumerID, MessageID: r.MessageID, Fingerprint: r.Fingerprint, Message: r.Message}
	err = pgx.BeginTxFunc(ctx, db, decisionTx, func(tx pgx.Tx) error {
		if claimed, err := s.claim(ctx, tx, letter, handler.Skipped); !claimed {
			return cmp.Or(err, ErrNotFound)
		}
		t, key, b := s.tables(), stored.KeyHash(r.Message.Key), &pgx.Batch{}
		t.rows.Of(r.ConsumerID).QueueLock(b, key)
		b.Queue(t.sql("discard"), r.ConsumerID, r.MessageID, r.Seq, by, r.Errors).
			QueryRow(func(row pgx.Row) error { return row.Scan(&letterID) })
		t.rows.Of(r.ConsumerID).QueueNext(b, key, nil)
		b.Queue(t.forgetMarks, r.ConsumerID, r.MessageID)
		return tx.SendBatch(ctx, b).Close()
	})
	if errors.Is(err, pgx.ErrNoRows) {
		return 0, ErrNotFound
	}
	return letterID, err
}
