package outboxstore

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/internal/commitlog"
	"github.com/semel-go/semel/internal/msgrow"
	"github.com/semel-go/semel/internal/postgres/pgscan"
	"github.com/semel-go/semel/internal/tables/archive"
	"github.com/semel-go/semel/outbox"
)

// Manifest describes an archive object. It is stored next to the object as one
// line of JSON.
type Manifest struct {
	Format       int       `json:"format"`
	Object       string    `json:"object"`
	Events       int       `json:"events"`
	SHA256       string    `json:"sha256"`        // of the uncompressed lines
	ObjectSHA256 string    `json:"object_sha256"` // of the compressed object
	FirstSeq     int64     `json:"first_seq"`
	LastSeq      int64     `json:"last_seq"`
	FirstAt      time.Time `json:"first_at"` // earliest time of publication or discard
	LastAt       time.Time `json:"last_at"`
	ArchivedAt   time.Time `json:"archived_at"`
	RetainUntil  time.Time `json:"retain_until"`
}

// ManifestName returns the name of the manifest that belongs to an object.
func ManifestName(object string) string {
	return archive.ManifestName(object)
}

// Archived is an archive object that was read and verified.
type Archived struct {
	Manifest Manifest

	lines []archive.Line
}

// ReadArchived reads and verifies an object and its manifest. If any byte has
// changed, it returns an [archive.Error].
func ReadArchived(ctx context.Context, store outbox.ArchiveStore, object string) (*Archived, error) {
	m, lines, err := archive.Read(ctx, store, object)
	if err != nil {
		return nil, err
	}
	return &Archived{Manifest: Manifest(*m), lines: lines}, nil
}

// Records returns the events in archive order. Encoded payloads stay encoded.
func (a *Archived) Records() []Record {
	records := make([]Record, len(a.lines))
	for i, l := range a.lines {
		records[i] = recordOf(l.Row)
	}
	return records
}

// recordOf returns the row in the form that [Store.Load] returns.
func recordOf(r *archive.Row) Record {
	names := make([]string, len(r.HeaderNames))
	for i, name := range r.HeaderNames {
		names[i] = orZero(name)
	}
	values := make([][]byte, len(r.HeaderValues))
	for i, v := range r.HeaderValues {
		values[i] = v
	}

	// If a codec has encoded the payload, the last header names its key. Unmark removes that header.
	stored, names, values, tags := msgrow.Unmark(names, values, orZero(r.HeaderTags))

	// Only published and discarded events are archived.
	state := StateDiscarded
	if r.PublishedAt.Valid {
		state = StatePublished
	}
	return Record{
		Event: outbox.Event{
			ID:            r.ID.String(),
			AggregateType: r.AggregateType,
			AggregateID:   r.AggregateID,
			Type:          r.Type,
			Version:       orZero(r.Version),
			Payload:       r.Payload,
			ContentType:   orZero(r.ContentType),
			OccurredAt:    archive.Finite(r.OccurredAt),
			CorrelationID: orZero(r.CorrelationID),
			CausationID:   orZero(r.CausationID),
			Source:        orZero(r.Source),
			Headers:       msgrow.EventHeaders(names, values, tags),
		},
		Encoded:       stored.Encoded,
		KeyID:         stored.KeyID,
		Seq:           r.Seq,
		Shard:         int(msgrow.HashOf(r.AggregateType, r.AggregateID)[0]), // as the database computes it
		State:         state,
		CreatedAt:     archive.Finite(r.CreatedAt),
		PublishedAt:   archive.Finite(r.PublishedAt),
		NextAttemptAt: archive.Finite(r.NextAttemptAt),
		QuarantinedAt: archive.Finite(r.QuarantinedAt),
		DiscardedAt:   archive.Finite(r.DiscardedAt),
		FirstFailedAt: archive.Finite(r.FirstFailedAt),
		Attempts:      int(r.Attempts),
		LastError:     orZero(r.LastError),
	}
}

// orZero returns the value of a nullable column, or the zero value for NULL.
func orZero[T any](p *T) (v T) {
	if p != nil {
		v = *p
	}
	return v
}

// Restore inserts the events of an object into the outbox, so that operators
// can look them up. They keep their state and times, and no relay publishes
// them again. Identical existing events are skipped. If an existing event
// differs, the error wraps [archive.ErrRestoreConflict] and the caller must roll back
// tx.
//
// Debezium would publish every restored event, including discarded ones. So Restore
// returns an error while a permanent replication slot may read the outbox: see [Store.Slots].
// While a relay runs, Restore assumes that such a slot serves other tables. It then returns the error
// only if a publication other than the relay's own lists the outbox by name.
//
// The next purge deletes restored events again, after archiving them if it has
// an archive. To publish old events again, write new ones. Under the original
// ids, consumers that have purged those ids would repeat the effects.
//
// The role needs the privileges of both an application and a relay. If a byte is damaged, the command
// "semel outbox restore" names the file and line, and restores nothing. With -list, that command only
// prints the events, and needs no database.
func (s Store) Restore(ctx context.Context, tx pgx.Tx, a *Archived) (restored, skipped int, err error) {
	if err := s.checkUnread(ctx, tx); err != nil {
		return 0, 0, fmt.Errorf("restore the events of object %q: %w", a.Manifest.Object, err)
	}
	return s.Archive.Restore(ctx, tx, a.Manifest.Object, a.lines)
}

// checkUnread returns an error if a program such as Debezium may read the outbox from a replication slot,
// and so publish every inserted row. A relay's own slot is temporary and does not count, because the
// relay looks at the state of each row.
func (s Store) checkUnread(ctx context.Context, tx pgx.Tx) error {
	slots, err := s.Slots(ctx, tx)
	if err != nil {
		return err
	}
	i := slices.IndexFunc(slots, func(slot SlotStatus) bool { return !slot.Temporary && slot.WALStatus != "lost" })
	if i < 0 {
		return nil
	}

	// exposed is true if no relay runs, or if another program's publication lists the outbox by name.
	exposed, err := pgscan.One(ctx, tx, pgx.RowTo[bool], s.sql("restore_exposed"), s.schema, commitlog.Publication(s.schema))
	if err != nil || !exposed {
		return err
	}
	return fmt.Errorf("the reader of slot %q may publish them, including discarded events: "+
		"restore them into another database, or list them with semel outbox restore -list", slots[i].Name)
}
