package idempotency

import (
	"sync/atomic"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/internal/postgres/sqlstate"
)

// deadlockWatch remembers whether a statement of a handler was the victim of a deadlock. A handler can
// roll back to a savepoint and ignore that error. Its transaction then commits without the writes of
// the savepoint, so [Keys.attempt] logs a warning.
//
// [handlerTx] passes the errors of statements to note. The wrappers below do the same for the errors that
// pgx returns later, with the results. A deadlockWatch is safe for concurrent use.
type deadlockWatch struct{ seen atomic.Bool }

// note sets seen if err is a deadlock. It returns err unchanged.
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
