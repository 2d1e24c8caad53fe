// Package heapwalk deletes old rows of a large table in short transactions. It
// walks the table once, block by block, so it needs no index and holds no lock
// for long. It also defines which records of messages a purge may delete.
package heapwalk

import (
	"context"
	"time"

	"github.com/jackc/pgx/v5/pgtype"

	"github.com/semel-go/semel/internal/pace"
)

const (
	// firstBlocks is the number of blocks in the first step.
	firstBlocks = 128

	// maxBlocks limits a step to 32 MB.
	maxBlocks = 4096

	// maxDelay is the longest wait between two steps.
	maxDelay = time.Second
)

// Step deletes at most limit rows whose position (ctid) is in [from, to), and commits. It
// returns the numbers of rows found and deleted. They differ if another
// transaction deleted rows first.
type Step func(ctx context.Context, from, to pgtype.TID, limit int) (found, deleted int64, err error)

// Progress is called after each step with the total of deleted rows and the
// completed fraction of the table (0 to 1).
type Progress func(deleted int64, part float64)

// Walk runs step over the given number of blocks, deleting at most batch rows
// at a time. It returns the number of deleted rows, even with an error. To
// limit the load, it waits between steps for twice the step's duration, up to
// one second.
func Walk(ctx context.Context, blocks int64, batch int, step Step, progress Progress) (deleted int64, err error) {
	return walk(ctx, blocks, maxBlocks, batch, step, progress)
}

// walk is [Walk] with steps of at most largest blocks.
func walk(ctx context.Context, blocks, largest int64, batch int, step Step, progress Progress) (deleted int64, err error) {
	size := min(firstBlocks, largest)
	for at := int64(0); at < blocks; {
		end := min(at+size, blocks)
		began := time.Now()
		found, n, err := step(ctx, tid(at), tid(end), batch)
		if err != nil {
			return deleted, err
		}
		deleted += n

		// After a full batch these blocks may have more rows, so the next step begins at the same block.
		// The size adapts, so that a step finds between half a batch and a whole one.
		full := found >= int64(batch)
		if !full {
			at = end
		}
		switch {
		case full:
			size = max(size/2, 1)
		case found < int64(batch)/2:
			size = min(size*2, largest)
		}
		if progress != nil {
			progress(deleted, float64(at)/float64(blocks))
		}
		if at < blocks {
			pace.Sleep(min(2*time.Since(began), maxDelay), ctx.Done())
			if err := context.Cause(ctx); err != nil {
				return deleted, err
			}
		}
	}
	return deleted, nil
}

func tid(block int64) pgtype.TID {
	return pgtype.TID{BlockNumber: uint32(block), Valid: true}
}
