package stored

import (
	"context"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/semel-go/semel/dedup"
)

// This file has the statements on lines. A line is the stored messages that wait for one breaker, and a turn
// takes some of them. Package lines decides when a line gets a turn.
//
// Several batches start with the statement line_begin. It only changes settings for that transaction: it
// makes the planner use the indexes, and turns synchronous_commit off.

const (
	// turnTimeout is the time after which a row in a line becomes ready without a turn.
	// So the row still runs if no process gives its line a turn.
	turnTimeout = time.Hour

	// linesPerStep bounds a call of [Table.Lines], because the poller takes no rows during that call.
	linesPerStep = 1000
)

// Join ends the lease of a row and puts it into a line.
func (t *Table) Join(ctx context.Context, db DB, r *Row, p *Place, d Delay) error {
	_, err := t.exec(ctx, db, t.sql("line_join"), joinArgs(r.ID, r.Owner, p, d, r.IsRouted())...)
	return err
}

// QueueJoin queues [Table.Join] for a row that the same transaction inserts.
func (t *Table) QueueJoin(b *pgx.Batch, r *NewRow, p *Place) {
	b.Queue(t.sql("line_join"), append([]any{t.consumer}, joinArgs(r.Claim.MessageID, pgtype.UUID{}, p, r.Delay, r.Routed)...)...)
}

func joinArgs(id dedup.ID, owner pgtype.UUID, p *Place, d Delay, routed bool) []any {
	var timeout time.Duration
	if p.Breaker != nil { // otherwise no breaker holds the row, so it need not wait for a turn
		timeout = turnTimeout
	}
	return []any{id, owner, Interval(d.For), d.Attempts, d.failing(), d.errors(), p.Line, Interval(timeout), p.Tried, p.NeedsRepeat, Interval(p.RefusedFor), p.Suspect, routed}
}

// QueueBehindLine queues the search for a row of the key before seq that is in a line. It sets that line.
func (t *Table) QueueBehindLine(b *pgx.Batch, key pgtype.Int8, seq int64, line *pgtype.Text) {
	b.Queue(t.sql("line_behind"), t.consumer, key, seq).Query(func(rows pgx.Rows) error {
		if rows.Next() {
			return rows.Scan(line)
		}
		return rows.Err()
	})
}

// QueueAnyInLine queues the check whether one of the keys has a row in a line. For stored messages,
// seqs[i] is the seq of the message with keys[i], and only earlier rows count. For deliveries, seqs is empty.
func (t *Table) QueueAnyInLine(b *pgx.Batch, keys, seqs []int64, found *bool) {
	setFound(b.Queue(t.sql("line_any"), t.consumer, keys, seqs), found)
}

// FirstRow is the first row of a key. Line is empty if the row is in none.
type FirstRow struct {
	Seq  int64
	Line string
}

// FirstRows returns the first row of each key that still waits in a line. If the messages
// are ordered, that includes the rows that were stored behind a line.
func (t *Table) FirstRows(ctx context.Context, db DB, keys []int64, ordered bool) (map[int64]FirstRow, error) {
	ctx, cancel := context.WithTimeout(ctx, t.timeout)
	defer cancel()
	query := t.sql("line_first")
	if ordered {
		query = t.sql("line_first_ordered")
	}
	first := make(map[int64]FirstRow, len(keys))
	b := &pgx.Batch{}
	b.Queue(t.sql("line_begin"))
	b.Queue(query, t.consumer, keys).Query(func(rows pgx.Rows) error {
		var key, seq int64
		var line pgtype.Text
		_, err := pgx.ForEachRow(rows, []any{&key, &seq, &line}, func() error {
			first[key] = FirstRow{Seq: seq, Line: line.String}
			return nil
		})
		return err
	})
	return first, db.SendBatch(ctx, b).Close()
}

// Lines returns up to linesPerStep names of lines, beginning at from. The next call should begin at next,
// which is empty after the last name.
func (t *Table) Lines(ctx context.Context, db DB, from string) (names []string, next string, err error) {
	ctx, cancel := context.WithTimeout(ctx, t.timeout)
	defer cancel()
	b := &pgx.Batch{}
	b.Queue(t.sql("line_begin"))
	b.Queue(t.sql("line_names"), t.consumer, from, linesPerStep).QueryRow(func(row pgx.Row) error { return row.Scan(&names) })
	err = db.SendBatch(ctx, b).Close()
	if len(names) == linesPerStep {
		next = names[len(names)-1]
	}
	return names, next, err
}
