package archive

import (
	"context"
	"fmt"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgtype"
)

// restoredAtOnce is the number of rows sent in one batch.
const restoredAtOnce = 500

// Restore inserts the events of an archived file into the outbox. object is the file's name, and each of
// its lines holds one event. Restore skips an event that the outbox has already. If the outbox's row differs
// from the archived line, the error wraps [ErrRestoreConflict].
func (s Table) Restore(ctx context.Context, tx pgx.Tx, object string, lines []Line) (restored, skipped int, err error) {
	for len(lines) > 0 {
		part := lines[:min(restoredAtOnce, len(lines))]
		lines = lines[len(part):]
		existing, err := s.restore(ctx, tx, part)
		if err == nil {
			err = s.compare(ctx, tx, existing)
		}
		if err != nil {
			return 0, 0, fmt.Errorf("restore the events of object %q: %w", object, err)
		}
		restored += len(part) - len(existing)
		skipped += len(existing)
	}
	return restored, skipped, nil
}

// restore inserts rows and returns those whose ids already exist.
func (s Table) restore(ctx context.Context, tx pgx.Tx, lines []Line) (existing []Line, err error) {
	batch := &pgx.Batch{}
	for _, l := range lines {
		batch.Queue(s.sql("archive_restore"), l.Row.args()...).Exec(func(tag pgconn.CommandTag) error {
			if tag.RowsAffected() == 0 {
				existing = append(existing, l)
			}
			return nil
		})
	}
	err = tx.SendBatch(ctx, batch).Close() // runs the callbacks
	return existing, err
}

// compare returns an error unless the outbox rows match the archived lines. It encodes the rows as a
// purge does, and compares the hashes. A row that is neither published nor discarded never matches.
func (s Table) compare(ctx context.Context, tx pgx.Tx, lines []Line) error {
	if len(lines) == 0 {
		return nil
	}
	ids := make([]pgtype.UUID, len(lines))
	for i, l := range lines {
		ids[i] = pgtype.UUID{Bytes: l.Row.ID, Valid: true}
	}
	c, err := s.copyRows(ctx, tx, ids, infinity()) // without a cutoff, so that recent events are encoded too
	if err != nil {
		return err
	}
	same := make(map[[16]byte]bool, len(lines))
	archived := hashes(lines)
	for _, r := range c.rows {
		same[r.id] = archived[r.id] == r.hash
	}
	for _, l := range lines {
		if !same[l.Row.ID] {
			return fmt.Errorf("event %s: %w", l.Row.ID, ErrRestoreConflict)
		}
	}
	return nil
}
