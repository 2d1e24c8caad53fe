package idempotency

import (
	"sync/atomic"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/internal/postgres/sqlstate"
)

// deadlockWatch remembers whether a statement of a handler was the victim of a deadlock. After a
// rollback to a savepoint, the connection no longer shows that. It is safe for concurrent use.
type deadlockWatch struct{ seen atomic.Bool }

// note returns err unchanged.
func (w *deadlockWatch) note(err error) error {
	if err != nil && sqlstate.Is(err, sqlstate.Deadlock) {
		w.seen.Store(true)
	}
	return err
}

type watchedRows struct {
	pgx.Rows
	deadlocks *deadlockWatch
}

// Err implements [pgx.Rows].
func (r watchedRows) Err() error { return r.deadlocks.note(r.Rows.Err()) }

type watchedRow struct {
	pgx.Row
	deadlocks *deadlockWatch
}

// Scan implements [pgx.Row].
func (r watchedRow) Scan(dest ...any) error { return r.deadlocks.note(r.Row.Scan(dest...)) }

type watchedBatch struct {
	pgx.BatchResults
	deadlocks *deadlockWatch
}

// Close implements [pgx.BatchResults].
func (b watchedBatch) Close() error { return b.deadlocks.note(b.BatchResults.Close()) }
