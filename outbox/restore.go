package outbox

import (
	"context"
	"errors"
	"fmt"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgtype"
)

// ErrRestoreConflict is returned by [Store.Restore] when an event in the outbox
// differs from its archived copy.
var ErrRestoreConflict = errors.New("event in the outbox differs from its archived copy")

// restoredAtOnce is the number of rows sent in one batch.
const restoredAtOnce = 500

// Restore inserts the events of an object into the outbox, so that operators
// can look them up. They keep their state and times, and no relay publishes
// them again. Identical existing events are skipped. If an existing event
// differs, the error wraps [ErrRestoreConflict] and the caller must roll back
// tx.
//
// The next purge deletes restored events again, after archiving them if it has
// an archive. To publish old events again, write new ones. Under the original
// ids, consumers that have purged those ids would repeat the effects.
func (s Store) Restore(ctx context.Context, tx pgx.Tx, a *Archived) (restored, skipped int, err error) {
	for lines := a.lines; len(lines) > 0; {
		part := lines[:min(restoredAtOnce, len(lines))]
		lines = lines[len(part):]
		there, err := s.restore(ctx, tx, part)
		if err == nil {
			err = s.compare(ctx, tx, there)
		}
		if err != nil {
			return 0, 0, fmt.Errorf("restore the events of object %q: %w", a.Manifest.Object, err)
		}
		restored += len(part) - len(there)
		skipped += len(there)
	}
	return restored, skipped, nil
}

// restore inserts rows and returns those whose ids already exist.
func (s Store) restore(ctx context.Context, tx pgx.Tx, lines []archivedLine) (there []archivedLine, err error) {
	batch := &pgx.Batch{}
	for _, l := range lines {
		batch.Queue(s.queries().sql("archive_restore"), l.row.args()...).Exec(func(tag pgconn.CommandTag) error {
			if tag.RowsAffected() == 0 {
				there = append(there, l)
			}
			return nil
		})
	}
	err = tx.SendBatch(ctx, batch).Close() // runs the callbacks
	return there, err
}

// compare returns an error unless the outbox rows match the archived lines.
func (s Store) compare(ctx context.Context, tx pgx.Tx, lines []archivedLine) error {
	if len(lines) == 0 {
		return nil
	}
	ids := make([]pgtype.UUID, len(lines))
	for i, l := range lines {
		ids[i] = pgtype.UUID{Bytes: l.row.ID, Valid: true}
	}
	c, err := s.copyRows(ctx, tx, ids, infinity())
	if err != nil {
		return err
	}
	same := make(map[[16]byte]bool, len(lines))
	archived := hashes(lines)
	for _, r := range c.rows {
		same[r.id] = archived[r.id] == r.hash
	}
	for _, l := range lines {
		if !same[l.row.ID] {
			return fmt.Errorf("event %s: %w", l.row.ID, ErrRestoreConflict)
		}
	}
	return nil
}
