package outbox

import (
	"context"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
)

// byID runs a statement that changes many events by their ids, and returns how many
// it changed. It is one round trip, and one transaction.
//
// PostgreSQL plans a prepared statement once for all after some runs. A relay of a
// new outbox has them while that is empty, and a plan that suits an empty table reads
// all of a full one: with a backlog of 100,000, noting 1,000 events took 10 s, until
// the table was analyzed.
func (r *relayRun) byID(ctx context.Context, sql string, args ...any) (rows int64, err error) {
	b := &pgx.Batch{}
	b.Queue(defaultWriterQueries.sql("by_id"))
	b.Queue(sql, args...).Exec(func(tag pgconn.CommandTag) error {
		rows = tag.RowsAffected()
		return nil
	})
	err = r.pool.SendBatch(ctx, b).Close() // the answer of the commit, too
	return rows, err
}
