package stored

import (
	"context"
	"math"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"
)

// DeleteStaleParked deletes the parked rows whose dead letter is closed or missing, which unblocks their
// keys.
func (t *Table) DeleteStaleParked(ctx context.Context, db DB) (int64, error) {
	return t.execWithIndexes(ctx, db, t.sql("unpark_settled"))
}

// KeyScan is the position of an incremental scan of the keys that have waiting rows: see
// [Table.ReadyStuck]. The zero value is before the first key.
type KeyScan struct{ reached pgtype.Int8 }

// AtStart reports whether the next step begins a new scan.
func (s KeyScan) AtStart() bool { return !s.reached.Valid }

// keysPerStep bounds a step of a [KeyScan], because the poller takes no rows during that step.
const keysPerStep = 1000

// ReadyStuck takes one step of s. It makes the first row of each key in that step ready,
// if the row waits for a predecessor that is gone. After an error, s is unchanged.
func (t *Table) ReadyStuck(ctx context.Context, db DB, s *KeyScan) (readied int64, err error) {
	from := s.reached.Int64
	if s.AtStart() {
		from = math.MinInt64
	}
	var reached pgtype.Int8
	err = t.sendWithIndexes(ctx, db, func(b *pgx.Batch) {
		b.Queue(t.sql("resume_stuck"), t.consumer, from, keysPerStep).QueryRow(func(row pgx.Row) error { return row.Scan(&readied, &reached) })
	})
	if err != nil {
		return 0, err
	}
	s.reached = reached
	t.noteReadied(readied)
	return readied, nil
}

// ReadyAllBehind makes all rows ready that wait behind another, except those in a backlog. It serves a
// consumer that has changed to the ordering BestEffort, in which a stored message does not block its key.
func (t *Table) ReadyAllBehind(ctx context.Context, db DB) (int64, error) {
	return t.readyInBatches(ctx, db, t.sql("resume_behind"))
}

// ReadyFutureDated makes the rows ready that were written while the server's clock was ahead.
func (t *Table) ReadyFutureDated(ctx context.Context, db DB) (int64, error) {
	return t.readyInBatches(ctx, db, t.sql("resume_future"))
}

// readyInBatches repeats sql until it changes less than a full batch, and returns the number of changed rows.
func (t *Table) readyInBatches(ctx context.Context, db DB, sql string) (total int64, err error) {
	const atOnce = 5000
	for n := int64(atOnce); n == atOnce && err == nil; total += n {
		n, err = t.execWithIndexes(ctx, db, sql, atOnce)
	}
	t.noteReadied(total)
	return total, err
}

// noteReadied makes the next poll read from the start if a statement has readied rows. Their ready times may
// lie before the time at which that poll would otherwise begin, the floor of the [cursor].
func (t *Table) noteReadied(n int64) {
	if n > 0 {
		t.cursors.backdated.Store(true)
	}
}
