package archive

import (
	"context"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/semel-go/semel/internal/postgres/heapwalk"
)

// archiving is one call of [Table.Purge]. It scans the outbox for old events. Whenever it has collected
// enough, it writes them to an object, which is a file of the archive, and deletes their rows. The type
// [Purge] explains the settings.
//
// A batch is a row in the database that records the progress of one object, see [archiveBatch]. It is
// begun empty, is then filled with the ids of its events, and stays open until their rows are deleted.
type archiving struct {
	Table
	heap      heapwalk.Tables
	db        querier
	archive   Store
	retention time.Duration

	// before is the cutoff for the time of publication or discard.
	before pgtype.Timestamptz

	// batch limits the events of one object.
	batch int

	// found holds the events collected for the next object, and bytes their size.
	found []pgtype.UUID
	bytes int64
}

// run finishes an interrupted batch, then archives and deletes old events.
func (a *archiving) run(ctx context.Context, blocks int64, progress func(int64, float64)) (deleted int64, err error) {
	if err := a.checkColumns(ctx); err != nil {
		return 0, err
	}
	resumed, err := a.resume(ctx)
	if err != nil {
		return resumed, err
	}
	walked, err := a.heap.Walk(ctx, blocks, a.batch, a.step, progress)
	if err != nil {
		return resumed + walked, err
	}
	last, err := a.flush(ctx)
	return resumed + walked + last, err
}

// checkColumns returns an error if archiving would lose a column, such as one
// added manually or by a newer version.
func (a *archiving) checkColumns(ctx context.Context) error {
	rows, err := a.db.Query(ctx, a.sql("archive_unknown"), a.schema, archivedColumns())
	var unknown []string
	if err == nil {
		unknown, err = pgx.CollectRows(rows, pgx.RowTo[string])
	}
	if err == nil && len(unknown) > 0 {
		err = fmt.Errorf("it has columns that this version does not archive, %q: archive with a newer one", unknown)
	}
	if err != nil {
		return fmt.Errorf("check the columns of the outbox: %w", err)
	}
	return nil
}

// step is a [heapwalk.Step]: it collects the old rows in a range of the table's blocks. When it has enough
// for an object, it archives them. The range may have more old rows, so step then returns limit as the
// number of rows found, which makes the walk repeat the range.
func (a *archiving) step(ctx context.Context, from, to pgtype.TID, limit int) (found, deleted int64, err error) {
	room, n := limit-len(a.found), 0
	rows, err := a.db.Query(ctx, a.sql("archive_find"), from, to, a.before, room)
	if err != nil {
		return 0, 0, fmt.Errorf("look for events to be archived: %w", err)
	}
	var id pgtype.UUID
	var size int64
	for a.bytes < a.MaxObject && rows.Next() {
		if err := rows.Scan(&id, &size); err != nil {
			rows.Close()
			return 0, 0, fmt.Errorf("look for events to be archived: %w", err)
		}
		a.found = append(a.found, id)
		a.bytes += size
		n++
	}
	rows.Close()
	if err := rows.Err(); err != nil {
		return 0, 0, fmt.Errorf("look for events to be archived: %w", err)
	}
	if n < room && a.bytes < a.MaxObject {
		return int64(n), 0, nil
	}
	deleted, err = a.flush(ctx)
	return int64(limit), deleted, err
}

// flush archives and deletes the collected rows. Several purges may run at once, but only one batch
// can be open. If another purge has filled that batch, flush completes it first, and then tries
// again with its own rows.
func (a *archiving) flush(ctx context.Context) (deleted int64, err error) {
	ids := a.found
	a.found, a.bytes = nil, 0
	for len(ids) > 0 {
		b, err := a.openBatch(ctx)
		switch {
		case err != nil:
			return deleted, err
		case b == nil:
			if err := a.begin(ctx); err != nil {
				return deleted, err
			}
			continue // Load the open batch, which another purge may have begun first.
		case b.ids != nil: // filled by another purge
			n, err := a.resume(ctx)
			deleted += n
			if err != nil {
				return deleted, err
			}
			continue
		}
		c, err := a.copyRows(ctx, a.db, ids, a.before)
		if err != nil || len(c.rows) == 0 {
			return deleted, err
		}
		if err := a.fill(ctx, b, c); err != nil {
			return deleted, err
		}
		b, err = a.openBatch(ctx) // reload the committed state
		if err != nil {
			return deleted, err
		}
		if b == nil || b.sum != c.sum {
			continue // another purge filled the batch and deletes its rows
		}
		n, err := a.storeAndDelete(ctx, b, c)
		return deleted + n, err
	}
	return deleted, nil
}

// resume completes the open batch if it is filled.
func (a *archiving) resume(ctx context.Context) (deleted int64, err error) {
	b, err := a.openBatch(ctx)
	if err != nil || b == nil || b.ids == nil {
		return 0, err
	}
	c, err := a.copyRows(ctx, a.db, b.ids, infinity()) // no cutoff, because the batch has chosen its events already
	if err != nil {
		return 0, err
	}
	return a.storeAndDelete(ctx, b, c)
}

// storeAndDelete writes and verifies the object of a batch, then deletes its rows. c is a fresh copy of
// those rows. If the rows have changed between the filling of the batch and the writing of its object, the
// batch is given up, and storeAndDelete deletes nothing.
func (a *archiving) storeAndDelete(ctx context.Context, b *archiveBatch, c *archiveCopy) (deleted int64, err error) {
	stored, err := a.writeAndVerify(ctx, b, c)
	if err != nil || stored == nil {
		return 0, err
	}
	deleted, err = a.deleteArchived(ctx, c, hashes(stored))
	if err != nil {
		return deleted, err
	}
	return deleted, a.markDone(ctx, b)
}
