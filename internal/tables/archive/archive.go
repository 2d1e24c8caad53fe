// Package archive copies old events to an archive before it deletes them, and restores them.
//
// An object is one file in the archive: gzipped JSON with one line for each event. A second file,
// its manifest, has its checksums. A purge deletes a row only after it has read the object back and
// found that row in it. Start with [archiving.run]; [archiveBatch] shows how a purge survives a crash.
package archive

import (
	"context"
	"embed"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/semel-go/semel/internal/postgres/heapwalk"
	"github.com/semel-go/semel/internal/postgres/sqlfiles"
)

// Package outbox exports and documents these errors.
var (
	ErrNotArchived     = errors.New("no such object in the archive")
	ErrConflict        = errors.New("object exists in the archive with different contents")
	ErrRestoreConflict = errors.New("event in the outbox differs from its archived copy")
)

// Store keeps the files of the archive. It has the methods of outbox.ArchiveStore, which has the contract.
type Store interface {
	Create(ctx context.Context, name string, data []byte, retainUntil time.Time) error
	Read(ctx context.Context, name string) ([]byte, error)
}

type querier interface {
	Query(ctx context.Context, sql string, args ...any) (pgx.Rows, error)
}

//go:embed queries
var queries embed.FS

// Table is the outbox of one schema. It is safe for concurrent use.
type Table struct {
	// MaxObject limits the payload and header bytes of an object, so that
	// several copies fit in memory.
	MaxObject int64

	sql    sqlfiles.Set
	schema string
}

// New returns the outbox of a schema.
func New(schemaName string) Table {
	return Table{MaxObject: 32 << 20, sql: sqlfiles.Load(queries, schemaName), schema: schemaName}
}

// SQL returns a statement, for the tests of its plan.
func (s Table) SQL(name string) string { return s.sql(name) }

// Purge has the parameters of one purge. outboxpurge.Store.Purge fills them in.
type Purge struct {
	To        Store
	Retention time.Duration      // Retention is how long the archive must keep an object.
	Before    pgtype.Timestamptz // Before selects the events that were published or discarded earlier.
	Heap      heapwalk.Tables    // Heap walks through the outbox table, block by block.
	Blocks    int64              // Blocks is the size of that table, in PostgreSQL's blocks.
	Batch     int                // Batch limits the events of one object.

	// Progress, if set, gets the total of deleted events, and the scanned fraction of the table.
	Progress func(int64, float64)
}

// Purge finishes an interrupted batch, then archives and deletes old events.
//
// It leaves a row in archive_batches even if it finds no event, or fails. That row stops the purges without an
// archive. One with a shorter retention would otherwise delete each event before it is old enough for this one.
func (s Table) Purge(ctx context.Context, db querier, p Purge) (deleted int64, err error) {
	a := archiving{Table: s, heap: p.Heap, db: db, archive: p.To, retention: p.Retention, before: p.Before, batch: p.Batch}
	deleted, err = a.run(ctx, p.Blocks, p.Progress)
	if _, markErr := a.exec(ctx, a.sql("archive_mark")); markErr != nil && err == nil {
		err = fmt.Errorf("mark the outbox as archived: %w", markErr)
	}
	return deleted, err
}
