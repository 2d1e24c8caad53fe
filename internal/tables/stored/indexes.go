package stored

import (
	"context"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
)

// PostgreSQL caches the plans of a session. A plan that was made while the inbox was small scans the whole
// table, which is slow once a backlog has grown.
//
// A SELECT can avoid that plan by asking for the order of an index, as behind.sql does. A DELETE or UPDATE
// cannot: on an empty table, a scan is cheaper even than a lookup by ctid. So these run with enable_seqscan
// off. The setting is restored afterwards, because handlers share the transaction.
const (
	// scansOff saves the current setting, and then turns scans off. CASE fixes the order of these two calls.
	scansOff = `CASE WHEN set_config('semel_saved.enable_seqscan', current_setting('enable_seqscan'), true) IS NOT NULL
    THEN set_config('enable_seqscan', 'off', true) END`

	scansAsBefore = `set_config('enable_seqscan', current_setting('semel_saved.enable_seqscan'), true)`
)

// QueueWithIndexes keeps the statements that queue adds from scanning the inbox. Calls must not nest.
func QueueWithIndexes(b *pgx.Batch, queue func()) {
	b.Queue("select " + scansOff)
	queue()
	b.Queue("select " + scansAsBefore)
}

// QueueRemoveClaimed is [Table.QueueRemoveTaken] after a claim that has turned scans off: see RemovesRow of
// dedupstore.Form. This pair does not need the two extra statements that [QueueWithIndexes] sends.
//
// The DELETE restores enable_seqscan in a RETURNING clause, which runs only if a row is deleted. So if removed
// ends up false, scans are still off, and the caller must roll back.
func (t *Table) QueueRemoveClaimed(b *pgx.Batch, r *Row, removed *bool) {
	setFound(b.Queue(t.removeClaimed, t.consumer, r.ID, r.Seq, r.LetterID, r.storedAt), removed)
}

// sendWithIndexes sends the statement that queue adds, in one round trip. It is for the poller's statements
// that look up many rows. With a plan for a small table, each of those lookups would read the whole backlog.
//
// It turns off sequential scans, bitmap scans and JIT until the transaction ends, and does not restore them.
// So db must not be a handler's transaction.
func (t *Table) sendWithIndexes(ctx context.Context, db DB, queue func(*pgx.Batch)) error {
	ctx, cancel := context.WithTimeout(ctx, t.timeout)
	defer cancel()
	b := &pgx.Batch{}
	b.Queue(t.sql("indexes_only"))
	queue(b)
	return db.SendBatch(ctx, b).Close()
}

// execWithIndexes is [Table.exec] through [Table.sendWithIndexes].
func (t *Table) execWithIndexes(ctx context.Context, db DB, sql string, args ...any) (int64, error) {
	var rows int64
	err := t.sendWithIndexes(ctx, db, func(b *pgx.Batch) {
		b.Queue(sql, append([]any{t.consumer}, args...)...).Exec(func(tag pgconn.CommandTag) error {
			rows = tag.RowsAffected()
			return nil
		})
	})
	if err != nil { // the commit may have failed after the statement's result
		return 0, err
	}
	return rows, nil
}
