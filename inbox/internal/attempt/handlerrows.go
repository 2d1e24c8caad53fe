package attempt

import (
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/semel-go/semel/internal/postgres/sqlstate"
)

// These types wrap the results that [handlerTx] returns. A statement occupies the connection until its
// results are closed, so each wrapper reports that moment to [txState].

// openResult keeps the connection taken until the handler has read a statement's results.
type openResult struct {
	state  *txState
	closed bool
}

// close releases the connection only once, because a later statement may have taken it again.
func (r *openResult) close(err error) {
	if !r.closed {
		r.closed = true
		r.state.release(err)
	}
}

// refusal returns the results of statements that were refused with err.
func refusal(err error) pgx.BatchResults { return pgx.FailedBatchResults(&pgx.Batch{}, err) }

// handlerRows releases the connection whenever pgx closes the rows: at Close, after the last row, and
// after any error.
type handlerRows struct {
	pgx.Rows
	openResult
}

// Next implements [pgx.Rows].
func (r *handlerRows) Next() bool {
	more := r.Rows.Next()
	if !more {
		r.Close()
	}
	return more
}

// Scan implements [pgx.Rows].
func (r *handlerRows) Scan(dest ...any) error {
	err := r.Rows.Scan(dest...)
	if err != nil {
		r.Close()
	}
	return err
}

// Values implements [pgx.Rows].
func (r *handlerRows) Values() ([]any, error) {
	values, err := r.Rows.Values()
	if err != nil {
		r.Close()
	}
	return values, err
}

// Close implements [pgx.Rows].
func (r *handlerRows) Close() {
	r.Rows.Close()
	r.close(r.Err())
}

// handlerRow is the result of QueryRow. It keeps the connection until Scan.
type handlerRow struct {
	row pgx.Row
	openResult
}

// Scan implements [pgx.Row].
func (r *handlerRow) Scan(dest ...any) error {
	err := r.state.record(r.row.Scan(dest...))
	r.close(err)
	return err
}

// handlerBatch is the result of SendBatch. It keeps the connection until Close.
type handlerBatch struct {
	pgx.BatchResults
	openResult
	pg *pgconn.PgConn

	// wasOpen reports that the transaction was open when the batch was sent.
	wasOpen bool

	// calledBack reports that the callback of a queued query has run. Close may then return that callback's
	// error, although the statement was executed.
	calledBack bool
}

// watch returns a copy of queries whose callbacks set calledBack.
func (b *handlerBatch) watch(queries *pgx.Batch) *pgx.Batch {
	copies := make([]pgx.QueuedQuery, queries.Len()) // one allocation for the hundreds of a queued batch
	watched := &pgx.Batch{QueuedQueries: make([]*pgx.QueuedQuery, len(copies))}
	for i, q := range queries.QueuedQueries {
		own := &copies[i]
		own.SQL, own.Arguments = q.SQL, q.Arguments
		if q.Fn != nil {
			own.Fn = func(br pgx.BatchResults) error {
				b.calledBack = true
				return q.Fn(br)
			}
		}
		watched.QueuedQueries[i] = own
	}
	return watched
}

// Close implements [pgx.BatchResults].
func (b *handlerBatch) Close() error {
	err := b.BatchResults.Close()

	// record remembers the error of a statement that was never executed, and only returns its argument. After a
	// callback, err may be the callback's own error, which record would mistake for such a statement's.
	if !b.calledBack {
		_ = b.state.record(err)
	}

	// A batch may contain a COMMIT or ROLLBACK, so its first Close checks whether the transaction is still open.
	// An error with a SQLSTATE needs no check: the server commits nothing after a statement that it has refused.
	if b.wasOpen && !b.closed && sqlstate.Of(err) == "" {
		b.noteEscape()
	}
	b.close(err)
	return err
}

// noteEscape sets txState.escaped if the pgx batch has ended the transaction. Even a ROLLBACK counts:
// the server commits the statements after it by itself, and pgx does not tell whether there were any.
func (b *handlerBatch) noteEscape() {
	b.state.update(func() { b.state.escaped = b.state.escaped || b.pg.TxStatus() == 'I' })
}
