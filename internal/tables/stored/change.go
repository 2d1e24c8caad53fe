package stored

import (
	"context"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/semel-go/semel/dedup"
)

// Postpone ends the lease of a row and sets the time of its next attempt.
func (t *Table) Postpone(ctx context.Context, db DB, r *Row, d Delay) error {
	_, err := t.exec(ctx, db, t.sql("postpone"), r.ID, r.Owner, Interval(d.For), d.Attempts, d.failing(), d.errors(), r.IsRouted())
	return err
}

// SetAttempts lowers the failed attempts of a row, after an outage has explained some of them.
func (t *Table) SetAttempts(ctx context.Context, db DB, r *Row, attempts int) error {
	_, err := t.exec(ctx, db, t.sql("set_attempts"), r.ID, r.Owner, attempts)
	return err
}

// IsUnchanged reports whether the row is still in the inbox as the poller took it: for example, its
// message has not become a dead letter meanwhile. If [Row.LeaseMayBeLost], it also checks that no other
// poller has taken the row.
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
// waits behind that one, and so do the key's next rows. It sets readied if the earlier row has left meanwhile.
//
// Without the key's lock, the earlier row could leave without readying this one. A handler's transaction holds
// that lock only from the end of its handler to its commit.
func (t *Table) QueuePutBehind(b *pgx.Batch, r *Row, readied *bool) {
	t.QueueLock(b, r.Key)
	QueueWithIndexes(b, func() {
		b.Queue(t.sql("put_behind"), t.consumer, r.ID, r.Owner, r.IsRouted()).Query(func(rows pgx.Rows) error {
			if rows.Next() {
				return rows.Scan(readied)
			}
			return rows.Err()
		})
		b.Queue(t.sql("put_later_behind"), t.consumer, r.ID, r.Key)
	})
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
