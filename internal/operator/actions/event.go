package actions

import (
	"context"
	"fmt"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/internal/operator/outboxstore"
	"github.com/semel-go/semel/internal/tables/audit"
	"github.com/semel-go/semel/internal/tables/inboxstore"
)

// RetryEvent makes a waiting or quarantined event due at once. It returns [ErrUnchanged] for any
// other event. If seen is not nil, the event must still be in quarantine, with the attempts that seen has.
func (s Store) RetryEvent(ctx context.Context, db inboxstore.DB, id, by string, seen *Seen) error {
	return s.decideEvent(ctx, db, &audit.Decision{Action: audit.RetryEvent, By: by, EventID: id}, seen, s.outbox.Retry)
}

// DiscardEvent gives up an event. It returns [ErrUnchanged] for an event that is published or
// discarded already. If seen is not nil, the event must still be in quarantine, with the attempts that seen
// has.
func (s Store) DiscardEvent(ctx context.Context, db inboxstore.DB, id, by string, seen *Seen) error {
	return s.decideEvent(ctx, db, &audit.Decision{Action: audit.DiscardEvent, By: by, EventID: id}, seen, s.outbox.Discard)
}

// eventUpdate is [outboxstore.Store.Retry] or [outboxstore.Store.Discard].
type eventUpdate func(ctx context.Context, q outboxstore.Querier, ids ...string) (changed []string, err error)

// decideEvent applies update to the event that d names, and records d in the same transaction.
func (s Store) decideEvent(ctx context.Context, db inboxstore.DB, d *audit.Decision, seen *Seen, update eventUpdate) error {
	return s.decide(ctx, db, d, func(tx pgx.Tx) (bool, error) {
		if seen != nil {
			locked, err := tx.Exec(ctx, s.sql("lock_event"), d.EventID, seen.Attempts)
			if err != nil {
				return false, fmt.Errorf("lock event %s: %w", d.EventID, err)
			}
			if locked.RowsAffected() == 0 {
				return false, nil
			}
		}
		changed, err := update(ctx, tx, d.EventID)
		return len(changed) > 0, err
	})
}

// ArchiveFile is a verified file of the archive, which keeps events after they are purged from the outbox.
type ArchiveFile struct {
	Name     string
	Archived *outboxstore.Archived

	// [Store.RestoreEvents] sets these counts. It skips the events that the outbox already has.
	Restored, Skipped int
}

// RestoreEvents puts the events of all files back into the outbox, or none of them. It calls
// progress after each file, with the number of files so far.
func (s Store) RestoreEvents(ctx context.Context, db inboxstore.DB, files []ArchiveFile, progress func(done int)) error {
	return pgx.BeginTxFunc(ctx, db, pgx.TxOptions{}, func(tx pgx.Tx) (err error) {
		for i := range files {
			f := &files[i]
			f.Restored, f.Skipped, err = s.outbox.Restore(ctx, tx, f.Archived)
			if err != nil {
				return fmt.Errorf("restore %s: %w", f.Name, err)
			}
			progress(i + 1)
		}
		return nil
	})
}
