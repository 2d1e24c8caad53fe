package stored

import (
	"context"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/semel-go/semel/dedup"
)

// This file has the statements on backlogs. A [Fetch] takes some of the messages of a backlog, and package
// backlogs decides when.
//
// Several batches start with the statement backlog_begin. It only changes settings for that transaction: it
// makes the planner use the indexes, and turns synchronous_commit off.

const (
	// fetchTimeout is the time after which a row in a backlog becomes ready without a fetch.
	// So the row still runs if no process fetches from its backlog.
	fetchTimeout = time.Hour

	// backlogsPerStep bounds a call of [Table.Backlogs], because the poller takes no rows during that call.
	backlogsPerStep = 1000
)

// Join ends the lease of a row and puts it into a backlog.
func (t *Table) Join(ctx context.Context, db DB, r *Row, p *Place, d Delay) error {
	_, err := t.exec(ctx, db, t.sql("backlog_join"), joinArgs(r.ID, r.Owner, p, d, r.IsRouted())...)
	return err
}

// QueueJoin queues [Table.Join] for a row that the same transaction inserts.
func (t *Table) QueueJoin(b *pgx.Batch, r *NewRow, p *Place) {
	b.Queue(t.sql("backlog_join"), append([]any{t.consumer}, joinArgs(r.Claim.MessageID, pgtype.UUID{}, p, r.Delay, r.Routed)...)...)
}

func joinArgs(id dedup.ID, owner pgtype.UUID, p *Place, d Delay, routed bool) []any {
	var timeout time.Duration
	if p.Breaker != nil { // otherwise no breaker holds the row, so it need not wait for a fetch
		timeout = fetchTimeout
	}
	return []any{id, owner, Interval(d.For), d.Attempts, d.failing(), d.errors(), p.Backlog, Interval(timeout), p.Tried, p.NeedsRepeat, Interval(p.RefusedFor), p.Suspect, routed}
}

// QueueBehindBacklog queues the search for a row of the key before seq that is in a backlog. It sets that backlog.
func (t *Table) QueueBehindBacklog(b *pgx.Batch, key pgtype.Int8, seq int64, backlog *pgtype.Text) {
	b.Queue(t.sql("backlog_behind"), t.consumer, key, seq).Query(func(rows pgx.Rows) error {
		if rows.Next() {
			return rows.Scan(backlog)
		}
		return rows.Err()
	})
}

// QueueAnyInBacklog queues the check whether one of the keys has a row in a backlog. For stored messages,
// seqs[i] is the seq of the message with keys[i], and only earlier rows count. For deliveries, seqs is empty.
func (t *Table) QueueAnyInBacklog(b *pgx.Batch, keys, seqs []int64, found *bool) {
	setFound(b.Queue(t.sql("backlog_any"), t.consumer, keys, seqs), found)
}

// FirstRow is the first row of a key. Backlog is empty if the row is in none.
type FirstRow struct {
	Seq     int64
	Backlog string
}

// FirstRows returns the first row of each key that still waits in a backlog. If the messages
// are ordered, that includes the rows that were stored behind a backlog.
func (t *Table) FirstRows(ctx context.Context, db DB, keys []int64, ordered bool) (map[int64]FirstRow, error) {
	ctx, cancel := context.WithTimeout(ctx, t.timeout)
	defer cancel()
	query := t.sql("backlog_first")
	if ordered {
		query = t.sql("backlog_first_ordered")
	}
	first := make(map[int64]FirstRow, len(keys))
	b := &pgx.Batch{}
	b.Queue(t.sql("backlog_begin"))
	b.Queue(query, t.consumer, keys).Query(func(rows pgx.Rows) error {
		var key, seq int64
		var backlog pgtype.Text
		_, err := pgx.ForEachRow(rows, []any{&key, &seq, &backlog}, func() error {
			first[key] = FirstRow{Seq: seq, Backlog: backlog.String}
			return nil
		})
		return err
	})
	return first, db.SendBatch(ctx, b).Close()
}

// Backlogs returns up to backlogsPerStep names of backlogs, beginning at from. The next call should begin at next,
// which is empty after the last name.
func (t *Table) Backlogs(ctx context.Context, db DB, from string) (names []string, next string, err error) {
	ctx, cancel := context.WithTimeout(ctx, t.timeout)
	defer cancel()
	b := &pgx.Batch{}
	b.Queue(t.sql("backlog_begin"))
	b.Queue(t.sql("backlog_names"), t.consumer, from, backlogsPerStep).QueryRow(func(row pgx.Row) error { return row.Scan(&names) })
	err = db.SendBatch(ctx, b).Close()
	if len(names) == backlogsPerStep {
		next = names[len(names)-1]
	}
	return names, next, err
}
