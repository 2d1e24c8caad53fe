// Package outboxpurge deletes or archives old events, for the relay and the command.
package outboxpurge

import (
	"cmp"
	"context"
	"embed"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/semel-go/semel/internal/postgres/heapwalk"
	"github.com/semel-go/semel/internal/postgres/pgscan"
	"github.com/semel-go/semel/internal/postgres/sqlfiles"
	"github.com/semel-go/semel/internal/tables/archive"
	"github.com/semel-go/semel/schema"
)

//go:embed queries
var queries embed.FS

// Store is the outbox of one schema. It is safe for concurrent use.
type Store struct {
	// Archive has the statements that archive and restore events.
	Archive archive.Table

	sql    sqlfiles.Set
	schema string
}

// New returns the store of the named schema. An empty name means the default schema.
func New(schemaName string) Store {
	schemaName = cmp.Or(schemaName, schema.Default)
	return Store{sql: sqlfiles.Load(queries, schemaName), schema: schemaName, Archive: archive.New(schemaName)}
}

// DefaultArchiveRetention is the default of [Config.ArchiveRetention].
const DefaultArchiveRetention = 10 * 365 * 24 * time.Hour

// defaultPurgeBatch is how many rows one transaction deletes.
const defaultPurgeBatch = 10_000

// Config holds the optional settings of a purge.
type Config struct {
	// Batch is how many events one transaction deletes at most, and how many one
	// object of the archive holds. Defaults to 10,000.
	Batch int

	// Archive, if set, receives the events first. No event is deleted before it
	// was read back from the archive. See [Store.Purge].
	Archive archive.Store

	// ArchiveRetention is how long the archive must keep an object. It is
	// recorded in the manifest. Defaults to ten years.
	ArchiveRetention time.Duration

	// Progress, if set, is called after each batch with the total of deleted
	// events and the scanned fraction of the table (0 to 1).
	Progress func(deleted int64, part float64)
}

// Purge deletes the events that were published or discarded more than olderThan
// ago, by the database's clock. All other events stay, regardless of their age.
// It returns the number of deleted events, even with an error.
//
// Each batch is its own short transaction, so db must be a pool or a
// connection, not a transaction. The purge waits between batches to leave
// capacity for writers and relays.
//
// With [Config.Archive], each batch becomes an object of gzipped JSON
// Lines and a manifest. Purge commits the list of events, writes the object,
// verifies it by reading it back, and then deletes the rows. After a crash, the
// next purge resumes the batch. Purges may run concurrently. A row that is
// changed meanwhile stays and is archived again.
//
// While the archive fails or has a conflicting object, nothing is deleted, and
// the error names the object ([archive.Error]). Once a purge with an archive has run,
// even one that found no event, a purge without an archive is refused.
//
// It returns an error if the table is partitioned, has child tables, or is replaced meanwhile.
func (s Store) Purge(ctx context.Context, db pgscan.Querier, olderThan time.Duration, cfg Config) (deleted int64, err error) {
	cfg.Batch = cmp.Or(cfg.Batch, defaultPurgeBatch)
	cfg.ArchiveRetention = cmp.Or(cfg.ArchiveRetention, DefaultArchiveRetention)
	if cfg.Batch < 0 || olderThan < 0 || cfg.ArchiveRetention < 0 {
		return 0, fmt.Errorf("purge the outbox: batch %d, age %s and archive retention %s must not be negative", cfg.Batch, olderThan, cfg.ArchiveRetention)
	}
	deleted, err = s.purge(ctx, db, olderThan, cfg)
	if err != nil {
		return deleted, fmt.Errorf("purge events older than %s (%d deleted): %w", olderThan, deleted, err)
	}
	return deleted, nil
}

func (s Store) purge(ctx context.Context, db pgscan.Querier, olderThan time.Duration, cfg Config) (deleted int64, err error) {
	var before pgtype.Timestamptz // before is the cutoff, by the database's clock.
	var blocks int64              // blocks is the size of the table, which the purge walks block by block.
	if err := pgscan.Into(ctx, db, []any{pgscan.Time(&before), &blocks}, s.sql("purge_start"), olderThan, s.schema); err != nil {
		return 0, err
	}
	heap := heapwalk.Tables{Lookup: heapwalk.ByQuery(db.Query), Schema: s.schema, Names: []string{"outbox"}}

	if cfg.Archive != nil {
		deleted, err = s.Archive.Purge(ctx, db, archive.Purge{
			To:        cfg.Archive,
			Retention: cfg.ArchiveRetention,
			Before:    before,
			Heap:      heap,
			Blocks:    blocks,
			Batch:     cfg.Batch,
			Progress:  cfg.Progress,
		})
		return deleted, err
	}

	if err := s.refuseUnarchived(ctx, db); err != nil {
		return 0, err
	}
	deleteBatch := func(ctx context.Context, from, to pgtype.TID, limit int) (found, gone int64, err error) {
		err = pgscan.Into(ctx, db, []any{&found, &gone}, s.sql("purge"), from, to, before, limit)
		return found, gone, err
	}
	return heap.Walk(ctx, blocks, cfg.Batch, deleteBatch, cfg.Progress)
}

// refuseUnarchived returns an error if the outbox uses an archive. A process
// without that setting, such as an older deployment or a manual purge, must not
// delete events.
func (s Store) refuseUnarchived(ctx context.Context, db pgscan.Querier) error {
	archived, err := pgscan.One(ctx, db, pgx.RowTo[bool], s.sql("archive_any"))
	switch {
	case err != nil:
		return fmt.Errorf("check whether the outbox is archived: %w", err)
	case archived:
		return errArchived
	}
	return nil
}

var errArchived = errors.New("this outbox is purged to an archive: if another process archives it, set this relay's Retention to KeepForever (-retention 0); " +
	"otherwise specify the archive, or delete the rows of archive_batches to stop archiving")
