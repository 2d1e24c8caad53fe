package archive

import (
	"context"
	"crypto/sha256"
	"fmt"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/semel-go/semel/internal/postgres/pgscan"
)

// archiveBatch is a row of the table archive_batches. It records which events go into one object, a
// file of the archive. After a crash, the next purge resumes with exactly these events.
//
// A batch is open until it is done, and only one is open at a time. It is begun without events, and
// is then filled with their ids. Each change of its state is a commit of its own:
//
//	begun ──► filled ──► (object, manifest) ──► verified ──► (rows deleted) ──► done
//	             └─► given up: its rows changed before there was an object
type archiveBatch struct {
	id pgtype.UUID

	// ids is nil until the batch is filled.
	ids []pgtype.UUID

	object string // object is the name of the file.
	events int    // events is the number of its lines.

	// sum is the hash of the uncompressed lines.
	sum [sha256.Size]byte

	firstSeq    int64
	lastSeq     int64
	archivedAt  time.Time
	retainUntil time.Time

	// verified is set once a purge has read the object back. Rows may be deleted from then on.
	verified bool
}

// openBatch returns the open batch, or nil.
func (a *archiving) openBatch(ctx context.Context) (*archiveBatch, error) {
	rows, err := a.db.Query(ctx, a.sql("archive_open"))
	var open []*archiveBatch
	if err == nil {
		open, err = pgx.CollectRows(rows, decodeBatch)
	}
	if err != nil {
		return nil, fmt.Errorf("load the open archive batch: %w", err)
	}
	if len(open) == 0 {
		return nil, nil
	}
	return open[0], nil
}

// decodeBatch reads a row of queries/archive_open.sql. A batch that is not filled has only its id.
func decodeBatch(row pgx.CollectableRow) (*archiveBatch, error) {
	b := &archiveBatch{}
	var (
		object              pgtype.Text
		events              pgtype.Int4
		sum                 []byte
		first, last         pgtype.Int8
		archivedAt, retains pgtype.Timestamptz
	)
	err := row.Scan(&b.id, &b.ids, &object, &events, pgscan.Bytes(&sum), &first, &last,
		pgscan.Time(&archivedAt), pgscan.Time(&retains), &b.verified)
	if err != nil || b.ids == nil {
		return b, err
	}
	if copy(b.sum[:], sum) != len(b.sum) {
		return nil, fmt.Errorf("the SHA-256 of batch %s has %d bytes", b.id, len(sum))
	}
	b.object = object.String
	b.events = int(events.Int32)
	b.firstSeq, b.lastSeq = first.Int64, last.Int64
	b.archivedAt, b.retainUntil = archivedAt.Time.UTC(), retains.Time.UTC()
	return b, nil
}

// begin starts a batch unless one is open.
func (a *archiving) begin(ctx context.Context) error {
	id := pgtype.UUID{Bytes: uuid.Must(uuid.NewV7()), Valid: true}
	if _, err := a.exec(ctx, a.sql("archive_begin"), id); err != nil {
		return fmt.Errorf("begin an archive batch: %w", err)
	}
	return nil
}

// fill makes the rows of c the contents of the batch, and names its object. It changes nothing if
// another purge has filled the batch already.
func (a *archiving) fill(ctx context.Context, b *archiveBatch, c *archiveCopy) error {
	ids := make([]pgtype.UUID, len(c.rows))
	for i, r := range c.rows {
		ids[i] = pgtype.UUID{Bytes: r.id, Valid: true}
	}
	name := fmt.Sprintf("events-%d-%d-%s%s", c.firstSeq, c.lastSeq, b.id, objectSuffix)
	if _, err := a.exec(ctx, a.sql("archive_fill"), b.id, ids, c.sum[:], c.firstSeq, c.lastSeq, name, a.retention); err != nil {
		return fmt.Errorf("commit the contents of archive object %q: %w", name, err)
	}
	return nil
}

// markVerified marks the object as verified. It reports false if another purge
// has abandoned the batch.
func (a *archiving) markVerified(ctx context.Context, b *archiveBatch) (bool, error) {
	n, err := a.exec(ctx, a.sql("archive_verified"), b.id)
	if err != nil {
		return false, fmt.Errorf("mark archive object %q as verified: %w", b.object, err)
	}
	return n > 0, nil
}

// giveUp deletes the record of a batch that is not verified. Its events stay in the outbox.
func (a *archiving) giveUp(ctx context.Context, b *archiveBatch) error {
	if _, err := a.exec(ctx, a.sql("archive_give_up"), b.id); err != nil {
		return fmt.Errorf("abandon archive object %q: %w", b.object, err)
	}
	return nil
}

func (a *archiving) markDone(ctx context.Context, b *archiveBatch) error {
	if _, err := a.exec(ctx, a.sql("archive_done"), b.id); err != nil {
		return fmt.Errorf("mark the events of archive object %q as deleted: %w", b.object, err)
	}
	return nil
}

// exec runs a statement and returns the number of changed rows.
func (a *archiving) exec(ctx context.Context, sql string, args ...any) (int64, error) {
	rows, err := a.db.Query(ctx, sql, args...)
	if err != nil {
		return 0, err
	}
	rows.Close()
	return rows.CommandTag().RowsAffected(), rows.Err()
}
