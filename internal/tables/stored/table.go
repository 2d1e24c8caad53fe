// Package stored has the engine's statements on the table inbox_messages.
//
// Each row is one stored message, and its seq gives its order within its key. A row is ready when its
// ready_at has passed. A poller then takes it: it becomes the owner of a lease, and moves ready_at to the
// end of that lease. A row has no ready_at while it waits behind an earlier row of its key, or is parked for
// its dead letter.
//
// A method whose name begins with Queue only adds statements to a batch. It sets its results when the caller
// sends the batch.
//
// A transaction takes locks in this order: the claim, the key, the row, the dead letter.
package stored

import (
	"context"
	"embed"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/internal/postgres/durable"
	"github.com/semel-go/semel/internal/postgres/sqlfiles"
)

//go:embed queries
var queries embed.FS

// DB is a pool, a connection or a transaction.
type DB interface {
	Exec(ctx context.Context, sql string, args ...any) (pgconn.CommandTag, error)
	QueryRow(ctx context.Context, sql string, args ...any) pgx.Row
	SendBatch(ctx context.Context, b *pgx.Batch) pgx.BatchResults
}

// Table is the inbox of one consumer. It is safe for concurrent use, except for its polls.
type Table struct {
	schema   string
	sql      sqlfiles.Set
	consumer int32
	timeout  time.Duration
	cursors  *cursors

	// removeClaimed is the SQL of [Table.QueueRemoveClaimed]. Its RETURNING clause restores enable_seqscan,
	// which the claim has turned off: see [QueueWithIndexes].
	removeClaimed string
}

// New returns the table of a schema. Timeout bounds each round trip that a method
// makes. [Table.Of] selects the consumer.
func New(schemaName string, timeout time.Duration) Table {
	sql := sqlfiles.Load(queries, schemaName)
	return Table{schema: schemaName, sql: sql, timeout: timeout, removeClaimed: sql("remove_taken") + "\nRETURNING " + scansAsBefore}
}

// Of returns the inbox of a consumer.
func (t Table) Of(consumer int32) *Table {
	t.consumer, t.cursors = consumer, &cursors{}
	return &t
}

// IsFull reports whether the inbox holds at least limit messages. It also returns the consumer's recorded
// ordering, or "", because a process that only stores makes no other periodic read.
func (t *Table) IsFull(ctx context.Context, db DB, limit int) (full bool, ordering string, err error) {
	ctx, cancel := context.WithTimeout(ctx, t.timeout)
	defer cancel()
	err = db.QueryRow(ctx, t.sql("is_full"), t.consumer, int64(limit), t.schema).Scan(&full, &ordering)
	return full, ordering, err
}

// Has reports whether the inbox holds a message with this id.
func (t *Table) Has(ctx context.Context, db DB, id dedup.ID) (bool, error) {
	n, err := t.exec(ctx, db, t.sql("has_message"), id)
	return n > 0, err
}

// HasPending reports whether a flush must still wait: whether a message that was stored at least age ago is
// ready or leased. A leased message counts only if its lease ends within the given time, lease.
func (t *Table) HasPending(ctx context.Context, db DB, age, lease time.Duration) (bool, error) {
	n, err := t.exec(ctx, db, t.sql("has_pending"), Interval(age), Interval(lease))
	return n > 0, err
}

// NextSeq returns the next seq, for a role that may not read the sequence. It gets the value by inserting a
// row, so the caller must roll tx back.
func (t *Table) NextSeq(ctx context.Context, tx pgx.Tx) (seq pgtype.Int8, err error) {
	ctx, cancel := context.WithTimeout(ctx, t.timeout)
	defer cancel()
	err = tx.QueryRow(ctx, t.sql("draw_seq"), pgx.QueryExecModeExec, t.consumer).Scan(&seq)
	return seq, err
}

// exec runs a statement whose first argument is the consumer, and counts its rows.
func (t *Table) exec(ctx context.Context, db DB, sql string, args ...any) (int64, error) {
	ctx, cancel := context.WithTimeout(ctx, t.timeout)
	defer cancel()
	tag, err := db.Exec(ctx, sql, append([]any{t.consumer}, args...)...)
	return tag.RowsAffected(), err
}

// setFound sets found, if it is not nil, to whether the statement had a row.
func setFound(q *pgx.QueuedQuery, found *bool) {
	if found != nil {
		q.Exec(func(tag pgconn.CommandTag) error {
			*found = tag.RowsAffected() > 0
			return nil
		})
	}
}

// Interval is d as an argument of a statement.
func Interval(d time.Duration) pgtype.Interval {
	return pgtype.Interval{Microseconds: d.Microseconds(), Valid: true}
}

// QueueServer is [durable.Queue], and also reads [durable.Server.Table].
func (t *Table) QueueServer(b *pgx.Batch, s *durable.Server) {
	b.Queue(t.sql("server")).QueryRow(func(row pgx.Row) error { return row.Scan(s.Targets()...) })
}

// UUIDs converts ids to a type that pgx can send in every exec mode.
func UUIDs(ids []dedup.ID) []pgtype.UUID {
	list := make([]pgtype.UUID, len(ids))
	for i, id := range ids {
		list[i] = pgtype.UUID{Bytes: id, Valid: true}
	}
	return list
}
