package stored

import (
	"context"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/semel-go/semel/internal/postgres/durable"
	"github.com/semel-go/semel/internal/postgres/pgscan"
)

// Fetch is one query that leases messages of a backlog. Package backlogs plans it, and [Table.RunFetches] runs
// it and sets Result.
type Fetch struct {
	Backlog string

	// Limit is the maximum number of messages to take. Prefer chooses among them.
	Limit  int
	Prefer Preference

	// IsTrial reports that the fetch tests the dependency with one message. That is so if the backlog's breaker is
	// not closed, or if the backlog is new to this process.
	IsTrial bool

	// Result is the state of the backlog after the fetch.
	Result BacklogState
}

// Preference says which messages of a backlog a fetch takes first.
type Preference int8

// A message counts as tried if the breaker let its last attempt through, or if one of its calls must be
// repeated before the idempotency key expires: see result.Place. Each comment gives the reason to prefer
// those messages.
const (
	PreferTried         Preference = iota // The provider has seen these, and will forget their idempotency keys.
	PreferOldestUntried                   // The tried messages may themselves be the cause of the failures.
	PreferNewestUntried                   // Messages that cause failures often arrive together, so the oldest may fail too.
)

// BacklogState is the state of a backlog after a fetch.
type BacklogState struct {
	// Exists reports that the backlog still has messages.
	Exists bool

	// HasOneRunnable reports that only one message can run. Any others wait behind an earlier message of
	// their key.
	HasOneRunnable bool

	// Taken counts the messages that the fetch has leased.
	Taken int

	// NextDueIn is the time until another fetch is useful, if this one took nothing.
	NextDueIn time.Duration
}

// RunFetches leases the rows of each fetch, and sets its Result. keys has the hashes of the keys whose
// previous message may have ended. RunFetches first makes the next row of each such key ready, so that a
// fetch can take it.
//
// It takes one round trip. As in [Table.Take], a lost commit is harmless.
func (t *Table) RunFetches(ctx context.Context, db DB, owner pgtype.UUID, terms Terms, fetches []Fetch, keys []int64, maxBytes int) (taken []*Row, err error) {
	// The batch ignores the end of ctx. A cancellation could leave rows leased without this process knowing, and
	// they would later count as abandoned.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), t.timeout)
	defer cancel()
	began := time.Now()
	b := &pgx.Batch{}
	b.Queue("begin isolation level read committed")
	b.Queue(t.sql("backlog_begin"))
	for _, key := range keys {
		b.Queue(t.sql("backlog_next"), t.consumer, key)
	}
	for i := range fetches {
		fetch := &fetches[i]

		// The last two arguments choose the order: whether messages that were not tried yet go first, and whether
		// the newest of those are taken instead of the oldest.
		args := []any{t.consumer, fetch.Backlog, owner, Interval(terms.First), Interval(terms.Full), fetch.Limit, int64(maxBytes / len(fetches)), fetch.Prefer != PreferTried, fetch.Prefer == PreferNewestUntried}
		b.Queue(t.sql("backlog_take"), args...).Query(func(rows pgx.Rows) error {
			own, err := pgx.CollectRows(rows, func(row pgx.CollectableRow) (*Row, error) { return scan(row, owner) })
			for _, row := range own {
				row.IsTrial = fetch.IsTrial
			}
			taken, fetch.Result.Taken = append(taken, own...), len(own)
			return err
		})
		t.queueBacklogState(b, fetch)
	}
	var server durable.Server
	t.QueueServer(b, &server)
	b.Queue("commit")
	if err := db.SendBatch(ctx, b).Close(); err != nil {
		return nil, err
	}
	for _, row := range taken {
		row.Server, row.Terms, row.TakenAt, row.FromBacklog = server, terms, began, true
	}
	return taken, nil
}

// queueBacklogState queues the read that completes fetch.Result.
func (t *Table) queueBacklogState(b *pgx.Batch, fetch *Fetch) {
	b.Queue(t.sql("backlog_state"), t.consumer, fetch.Backlog).QueryRow(func(row pgx.Row) error {
		var next pgtype.Interval
		var messages int
		err := row.Scan(&messages, pgscan.Interval(&next))
		fetch.Result.Exists, fetch.Result.HasOneRunnable, fetch.Result.NextDueIn = messages > 0, messages == 1, duration(next)
		return err
	})
}
