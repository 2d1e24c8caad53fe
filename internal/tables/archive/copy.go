package archive

import (
	"bytes"
	"compress/gzip"
	"context"
	"crypto/sha256"
	"fmt"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/semel-go/semel/internal/display"
)

// rowVersion identifies the version of a row that was read. Updating the row,
// or deleting and reinserting it, creates another version.
type rowVersion struct {
	id         uuid.UUID
	ctid, xmin string // These system columns are the row's place, and the transaction that wrote it.

	// hash is the hash of the row's line of JSON in the archive.
	hash [sha256.Size]byte
}

// archiveCopy is a set of outbox rows, encoded in memory as an object: a file of the archive, with one
// line for each row. It also has the data for the manifest, the file that describes the object.
type archiveCopy struct {
	rows []rowVersion

	// object is gzip without a timestamp, so that it is deterministic.
	object []byte

	// sum is the hash of the uncompressed lines.
	sum [sha256.Size]byte

	firstSeq, lastSeq int64
}

// copyRows encodes the given events that were published or discarded before the
// cutoff. It reads row by row, so only the compressed object is fully in
// memory.
func (s Table) copyRows(ctx context.Context, db querier, ids []pgtype.UUID, before pgtype.Timestamptz) (c *archiveCopy, err error) {
	defer func() {
		if err != nil {
			err = fmt.Errorf("read %s to be archived: %w", display.Count(len(ids), "event"), err)
		}
	}()
	rows, err := db.Query(ctx, s.sql("archive_load"), ids, before)
	if err != nil {
		return nil, err
	}
	defer rows.Close()
	var object bytes.Buffer
	zip, lines := gzip.NewWriter(&object), sha256.New()
	c = &archiveCopy{}
	for rows.Next() {
		line, row, version, err := nextLine(rows)
		if err != nil {
			return nil, err
		}
		lines.Write(line)
		if _, err := zip.Write(line); err != nil {
			return nil, err
		}
		if len(c.rows) == 0 {
			c.firstSeq = row.Seq
		}
		c.lastSeq = row.Seq
		c.rows = append(c.rows, version)
	}
	if err := rows.Err(); err != nil {
		return nil, err
	}
	if err := zip.Close(); err != nil {
		return nil, err
	}
	c.object, c.sum = object.Bytes(), [sha256.Size]byte(lines.Sum(nil))
	return c, nil
}

// infinity is a cutoff that includes all published and discarded events.
func infinity() pgtype.Timestamptz {
	return pgtype.Timestamptz{InfinityModifier: pgtype.Infinity, Valid: true}
}

// nextLine scans the current row of queries/archive_load.sql, and encodes it as a line.
func nextLine(rows pgx.Rows) (line []byte, row *Row, version rowVersion, err error) {
	row = &Row{}
	if err := row.scan(rows, &version); err != nil {
		return nil, nil, version, err
	}
	line, err = row.line()
	version.hash = sha256.Sum256(line)
	return line, row, version, err
}

// firstAndLast returns the earliest and latest time of publication or discard.
func firstAndLast(lines []Line) (first, last time.Time) {
	for _, l := range lines {
		at := Finite(l.Row.PublishedAt)
		if at.IsZero() {
			at = Finite(l.Row.DiscardedAt)
		}
		if y := at.Year(); at.IsZero() || y > 9999 || y < 0 { // It was set by hand, and JSON cannot encode it.
			continue
		}
		if first.IsZero() || at.Before(first) {
			first = at
		}
		if at.After(last) {
			last = at
		}
	}
	return first, last
}
