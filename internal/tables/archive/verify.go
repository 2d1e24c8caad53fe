package archive

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"
)

// writeAndVerify writes the two files of a batch: the object with the events, and its manifest. It
// reads them back, and returns the verified lines of the object, one for each event. b is the database's
// record of the batch, and c is a fresh copy of its rows. writeAndVerify returns no lines and no error if
// this purge or another has abandoned the batch, because its rows changed before they were archived.
//
// It is idempotent: after a crash, or next to another purge, it writes only the
// missing files, with the same contents.
func (a *archiving) writeAndVerify(ctx context.Context, b *archiveBatch, c *archiveCopy) ([]Line, error) {
	object, err := a.archive.Read(ctx, b.object)
	if errors.Is(err, ErrNotArchived) {
		switch {
		case b.verified: // the object may be the only copy of some rows
			return nil, fmt.Errorf("object %q has disappeared from the archive: restore it, no event is purged until then: %w", b.object, err)
		case c.sum != b.sum: // the rows have changed since the batch was filled
			return nil, a.giveUp(ctx, b)
		}
		if err := a.archive.Create(ctx, b.object, c.object, b.retainUntil); err != nil {
			return nil, err
		}
		object, err = a.archive.Read(ctx, b.object)
	}
	if err != nil {
		return nil, err
	}
	lines, sum, err := readLines(b.object, object)
	switch {
	case err != nil:
		return nil, err
	case sum != b.sum || len(lines) != b.events:
		return nil, &Error{Object: b.object, Err: fmt.Errorf("%w: no event is purged until the conflict is resolved", ErrConflict)}
	}
	if err := a.writeManifest(ctx, b, object, lines); err != nil {
		return nil, err
	}
	if err := a.syncObjects(ctx, b, object); err != nil {
		return nil, err
	}
	// ours is false if another purge has abandoned the batch meanwhile.
	if ours, err := a.markVerified(ctx, b); err != nil || !ours {
		return nil, err
	}
	return lines, nil
}

// writeManifest writes the manifest if it is missing, and compares it with the
// object.
func (a *archiving) writeManifest(ctx context.Context, b *archiveBatch, object []byte, lines []Line) error {
	name, whole := ManifestName(b.object), sha256.Sum256(object)
	data, err := a.archive.Read(ctx, name)
	if errors.Is(err, ErrNotArchived) {
		first, last := firstAndLast(lines)
		m := Manifest{
			Format: archiveFormat, Object: b.object, Events: b.events,
			SHA256: hex.EncodeToString(b.sum[:]), ObjectSHA256: hex.EncodeToString(whole[:]),
			FirstSeq: b.firstSeq, LastSeq: b.lastSeq, FirstAt: first, LastAt: last,
			ArchivedAt: b.archivedAt, RetainUntil: b.retainUntil,
		}
		data, err = m.bytes()
		if err != nil {
			return err
		}
		if err := a.archive.Create(ctx, name, data, b.retainUntil); err != nil {
			return err
		}
		data, err = a.archive.Read(ctx, name)
	}
	if err != nil {
		return err
	}
	m, err := readManifest(name, data)
	if err != nil {
		return err
	}
	return m.check(b.object, object, lines, b.sum)
}

// syncObjects repeats Create so that both files are durable before rows are
// deleted. Their first writer may have crashed before Create returned.
func (a *archiving) syncObjects(ctx context.Context, b *archiveBatch, object []byte) error {
	if b.verified {
		return nil
	}
	name := ManifestName(b.object)
	manifest, err := a.archive.Read(ctx, name)
	if err != nil {
		return err
	}
	if err := a.archive.Create(ctx, b.object, object, b.retainUntil); err != nil {
		return err
	}
	return a.archive.Create(ctx, name, manifest, b.retainUntil)
}

// deletedAtOnce is how many rows of an object one transaction deletes.
const deletedAtOnce = 1000

// deleteArchived deletes the rows of c that match their archived lines. archived has the hashes of those
// lines by event id. The statement also checks that each row still has the version that c has read. A
// changed row stays and is archived again later.
func (a *archiving) deleteArchived(ctx context.Context, c *archiveCopy, archived map[[16]byte][sha256.Size]byte) (deleted int64, err error) {
	var ids []pgtype.UUID
	var ctids, xmins []string
	for i, r := range c.rows {
		if hash, ok := archived[r.id]; ok && hash == r.hash {
			ids = append(ids, pgtype.UUID{Bytes: r.id, Valid: true})
			ctids, xmins = append(ctids, r.ctid), append(xmins, r.xmin)
		}
		isDue := len(ids) >= deletedAtOnce || i == len(c.rows)-1
		if len(ids) == 0 || !isDue {
			continue
		}
		var n int64
		rows, err := a.db.Query(ctx, a.sql("archive_delete"), ids, ctids, xmins)
		if err == nil {
			_, err = pgx.ForEachRow(rows, []any{&n}, func() error { return nil })
		}
		if err != nil {
			return deleted, fmt.Errorf("delete archived events: %w", err)
		}
		deleted += n
		ids, ctids, xmins = ids[:0], ctids[:0], xmins[:0]
	}
	return deleted, nil
}

// hashes maps event ids to the hashes of their lines.
func hashes(lines []Line) map[[16]byte][sha256.Size]byte {
	m := make(map[[16]byte][sha256.Size]byte, len(lines))
	for _, l := range lines {
		m[l.Row.ID] = l.hash
	}
	return m
}
