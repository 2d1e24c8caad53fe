package stored

import (
	"context"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/internal/postgres/pgscan"
)

// Postpone ends the lease of a row and sets the time of its next attempt.
func (t *Table) Postpone(ctx context.Context, db DB, r *Row, d Delay) error {
	_, err := t.exec(ctx, db, t.sql("postpone"), r.ID, r.Owner, Interval(d.For), d.Attempts, d.failing(), d.errors())
	return err
}

// SetAttempts lowers the failed attempts of a row, after an outage has explained some of them.
func (t *Table) SetAttempts(ctx context.Context, db DB, r *Row, attempts int) error {
	_, err := t.exec(ctx, db, t.sql("set_attempts"), r.ID, r.Owner, attempts)
	return err
}

// IsUnchanged reports whether the row is still in the inbox as the poller took it: for example, its message has not
// become a dead letter meanwhile. If the lease may have ended ([Row.LeaseMayBeLost]), IsUnchanged also checks that no
// other poller has taken the row.
func (t *Table) IsUnchanged(ctx context.Context, db DB, r *Row) (bool, error) {
	n, err := t.exec(ctx, db, t.sql("is_unchanged"), r.ID, r.Seq, r.LetterID, r.storedAt, r.ownerToCheck(), r.Attempts)
	return n > 0, err
}

// QueueIsGone queues the check of [Table.IsUnchanged]. It sets gone if the row has changed or disappeared.
func (t *Table) QueueIsGone(b *pgx.Batch, r *Row, gone *bool) {
	q := b.Queue(t.sql("is_unchanged"), t.consumer, r.ID, r.Seq, r.LetterID, r.storedAt, r.ownerToCheck(), r.Attempts)
	q.Exec(func(tag pgconn.CommandTag) error {
		*gone = tag.RowsAffected() == 0
		return nil
	})
}

// Park turns a row into the placeholder of its dead letter, so that it keeps blocking its key. It reports
// false if the lease has another owner. The caller holds the key's lock.
func (t *Table) Park(ctx context.Context, db DB, r *Row, letterID int64) (bool, error) {
	n, err := t.exec(ctx, db, t.sql("park"), r.ID, letterID, r.Owner)
	return n > 0, err
}

// QueuePutBehind queues the return of a row that was taken although its key has an earlier row. The row then
// waits behind that one.
func (t *Table) QueuePutBehind(b *pgx.Batch, r *Row) {
	t.QueueLock(b, r.Key)
	b.Queue(t.sql("put_behind"), t.consumer, r.ID, r.Owner)
}

// QueueRemoveTaken queues the removal of a row that is still as it was taken, even if
// another poller holds its lease.
func (t *Table) QueueRemoveTaken(b *pgx.Batch, r *Row, removed *bool) {
	setFound(b.Queue(t.sql("remove_taken"), t.consumer, r.ID, r.Seq, r.LetterID, r.storedAt), removed)
}

// QueueRemoveAllTaken is [Table.QueueRemoveTaken] for rows that replay no dead letter. It calls
// removed if all are removed. Otherwise the caller must roll back.
func (t *Table) QueueRemoveAllTaken(b *pgx.Batch, rows []*Row, removed func()) {
	ids, seqs := make(pgtype.FlatArray[pgtype.UUID], len(rows)), make([]int64, len(rows))
	for i, r := range rows {
		ids[i], seqs[i] = pgtype.UUID{Bytes: r.ID, Valid: true}, r.Seq
	}
	QueueWithIndexes(b, func() {
		b.Queue(t.sql("remove_all_taken"), t.consumer, ids, seqs).Exec(func(tag pgconn.CommandTag) error {
			if tag.RowsAffected() == int64(len(rows)) {
				removed()
			}
			return nil
		})
	})
}

// QueueRemove queues the removal of a row. If owner is not NULL, it must hold the lease.
func (t *Table) QueueRemove(b *pgx.Batch, id dedup.ID, owner pgtype.UUID, removed *bool) {
	setFound(b.Queue(t.sql("remove"), t.consumer, id, owner), removed)
}

// QueueLockRow queues the lock of a message's row.
func (t *Table) QueueLockRow(b *pgx.Batch, id dedup.ID) { b.Queue(t.sql("lock_row"), t.consumer, id) }

// Replay is the message of a dead letter that returns to the inbox.
type Replay struct {
	ID       dedup.ID
	LetterID int64
	Key      []byte

	// Row, if set, receives the seq of the row, and the value that identifies this replay. Only the first
	// replay in a call of [Table.QueueReplays] may set it.
	Row *Row
}

// Lease reserves rows for an owner. The zero value reserves nothing.
type Lease struct {
	Owner pgtype.UUID
	For   time.Duration
}

// QueueReplays queues the insert or unparking of the rows of dead letters, in their order.
// The caller holds the locks of their keys.
func (t *Table) QueueReplays(b *pgx.Batch, replays []Replay, lease Lease) {
	for len(replays) > 0 {
		// A statement cannot see its own rows, so a repeated key starts the next one.
		n := untilRepeatedKey(replays)
		t.queueEnqueue(b, replays[:n], lease)
		replays = replays[n:]
	}
}

// untilRepeatedKey returns the number of leading replays among which no key occurs twice.
func untilRepeatedKey(replays []Replay) int {
	seen := map[pgtype.Int8]bool{}
	for i, r := range replays {
		key := KeyHash(r.Key)
		if key.Valid && seen[key] {
			return i
		}
		seen[key] = true
	}
	return len(replays)
}

func (t *Table) queueEnqueue(b *pgx.Batch, replays []Replay, lease Lease) {
	n := len(replays)
	ids, hashes, keys, letters := make([]dedup.ID, n), make([]pgtype.Int8, n), make([][]byte, n), make([]int64, n)
	for i, r := range replays {
		ids[i], hashes[i], keys[i], letters[i] = r.ID, KeyHash(r.Key), r.Key, r.LetterID
	}
	q := b.Queue(t.sql("enqueue"), t.consumer, UUIDs(ids), hashes, keys, letters, lease.Owner, Interval(lease.For))
	if r := replays[0].Row; r != nil {
		q.QueryRow(func(row pgx.Row) error { return row.Scan(&r.Seq, pgscan.Bytes(&r.storedAt)) })
	}
}

// QueueDecision queues the change of dead letters from one of some states to another.
// The statement's row count is the number of letters that changed.
func (t *Table) QueueDecision(b *pgx.Batch, letterIDs []int64, to dlq.State, by string, from ...dlq.State) *pgx.QueuedQuery {
	states := make([]string, len(from))
	for i := range from {
		states[i] = string(from[i])
	}
	return b.Queue(t.sql("decide_letters"), letterIDs, string(to), by, states)
}
