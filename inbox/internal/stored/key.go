package stored

import (
	"context"
	"encoding/binary"
	"math"
	"slices"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/internal/tables/keyhash"
)

// This file keeps the order within a key. The key's rows are ordered by their seq. With ordered messages,
// normally only the first row has a ready time, and the transaction that removes it makes the next one ready.
// If that was missed, for example because an operator deleted a row, [Table.ReadyStuck] repairs the key.
//
// execWithIndexes and sendWithIndexes turn off sequential scans for their statements: see indexes.go.

// UnstoredSeq is the seq of a message that is not stored: all stored ones come before it.
const UnstoredSeq int64 = math.MaxInt64

// KeyHash returns the hash by which the table finds the rows of a key. It is NULL for an empty key.
func KeyHash(key []byte) pgtype.Int8 {
	return pgtype.Int8{Int64: keyhash.Of(key), Valid: len(key) > 0}
}

// QueueLock queues the lock of a key, if there is a key. A transaction takes it before
// it adds or removes a row, so that the order of seq is the order of commits.
func (t *Table) QueueLock(b *pgx.Batch, key pgtype.Int8) {
	if key.Valid {
		b.Queue(t.sql("lock"), LockNumber(t.consumer, key.Int64))
	}
}

// QueueLockAll queues the locks of many keys, sorted to avoid deadlocks.
func (t *Table) QueueLockAll(b *pgx.Batch, keys []pgtype.Int8) {
	numbers := make([]int64, 0, len(keys))
	for _, key := range keys {
		if key.Valid {
			numbers = append(numbers, LockNumber(t.consumer, key.Int64))
		}
	}
	if len(numbers) > 0 {
		slices.Sort(numbers)
		b.Queue(t.sql("lock_many"), numbers)
	}
}

// QueueHasEarlier queues the check whether the key has a row before seq.
func (t *Table) QueueHasEarlier(b *pgx.Batch, key pgtype.Int8, seq int64, behind *bool) {
	setFound(b.Queue(t.sql("behind"), t.consumer, key, seq), behind)
}

// HasKey reports whether the key has a row.
func (t *Table) HasKey(ctx context.Context, db DB, key []byte) (bool, error) {
	n, err := t.exec(ctx, db, t.sql("behind"), KeyHash(key), UnstoredSeq)
	return n > 0, err
}

// QueueReadyNext queues the statement that makes the first row of a locked key ready.
func (t *Table) QueueReadyNext(b *pgx.Batch, key pgtype.Int8, readied *bool) {
	if key.Valid {
		setFound(b.Queue(t.sql("ready_next"), t.consumer, key), readied)
	}
}

// DeleteStaleParked deletes parked rows whose dead letter is settled or missing.
func (t *Table) DeleteStaleParked(ctx context.Context, db DB) (int64, error) {
	return t.execWithIndexes(ctx, db, t.sql("unpark_settled"))
}

// KeyScan is the position of a walk through all keys that have waiting rows, see [Table.ReadyStuck]. The zero
// value is before the first key.
type KeyScan struct{ reached pgtype.Int8 }

// AtStart reports whether the next step begins a new walk.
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

// ReadyAllBehind makes all rows ready that wait behind another, except those in a line. It serves a consumer that
// has changed to the ordering BestEffort, in which a stored message does not block its key.
func (t *Table) ReadyAllBehind(ctx context.Context, db DB) (int64, error) {
	return t.readyInBatches(ctx, db, t.sql("resume_behind"))
}

// ReadyFutureDated makes the rows ready that were written while the server's clock was fast.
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

// LockNumber returns the advisory lock of the key with that hash. Timers store it, so it must not change.
func LockNumber(consumer int32, key int64) int64 {
	var parts [12]byte
	binary.BigEndian.PutUint32(parts[:], uint32(consumer))
	binary.BigEndian.PutUint64(parts[4:], uint64(key))
	return number(dedup.HashID([]byte("inbox key"), parts[:]))
}

func number(id dedup.ID) int64 { return int64(binary.BigEndian.Uint64(id[:8])) }
