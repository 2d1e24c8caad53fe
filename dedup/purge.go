package dedup

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5/pgtype"

	"github.com/semel-go/semel/internal/postgres/heapwalk"
	"github.com/semel-go/semel/internal/postgres/pgscan"
	"github.com/semel-go/semel/internal/postgres/sqlstate"
)

// MinRetention is the shortest allowed retention. It covers duplicates that are
// still in transit and transactions that are still open.
const MinRetention = 24 * time.Hour

const (
	defaultPurgeBatch = 10_000
	recordsTable      = "processed_messages"
)

// PurgeConfig holds the optional settings of a purge. The zero value is ready to use.
type PurgeConfig struct {
	// Consumer restricts the purge to one consumer. Defaults to all consumers.
	Consumer string

	// Others lists additional consumers to purge along with Consumer, each with its own retention
	// period. All of them are then purged in one scan of the table. You can set this field only if
	// you set Consumer. Defaults to none.
	Others map[string]time.Duration

	// Batch is the maximum number of rows deleted per transaction. Defaults to 10,000.
	Batch int

	// Progress, if set, is called after each batch. It receives the number of rows
	// deleted so far and the fraction of the table scanned (0 to 1).
	Progress func(deleted int64, part float64)
}

// Purge deletes the deduplication entries (processed ids) that are older than retention, by the
// database's clock. A later duplicate of a purged message is handled as new. Retention must exceed
// the longest possible redelivery delay, and be at least [MinRetention].
//
// Purge keeps an entry in these cases:
//
//   - The message is stored for later handling.
//   - It has a dead letter that is neither resolved nor discarded.
//   - It has a call with an unknown outcome. A call that was done also counts as unknown if its
//     message was superseded or skipped.
//   - A later mismatch reuses its id, or it is the alias of a message that is kept. A duplicate of
//     those messages is recognised through this entry.
//   - The entry was manually dated before the year 2000.
//
// A replay or a discard restarts the retention period, including for the message's aliases. For a
// mismatch, it also renews the entry for the first message with that id, through which duplicates
// are recognised. The versions of a version guard stay until [Store.PurgeVersions].
//
// Purge needs DELETE on processed_messages and calls, and UPDATE on some columns of consumers.
// A consumer also starts without these privileges. A skipped message may have left a done call
// that is not yet marked as unknown. With UPDATE on calls, Purge marks such a call, so that
// operators see it. Without that privilege, it deletes the call.
//
// Calls are deleted with their messages. The time of each consumer's newest deleted entry is stored
// in consumers.purged_before. This watermark distinguishes a very old message from a new one.
//
// Purge returns the number of deleted rows, even with an error. Each batch is a
// short transaction, so db must be a pool or a connection. Purge waits between
// batches to limit the load on consumers.
//
// Running consumers and relays purge every six hours, and each process checks at least every 20
// minutes whether a purge is due. The consumers of a schema share one scan of the entries, so an
// entry can remain up to 13 hours beyond its retention.
//
// You may partition processed_messages by hash of message_id, but not by time. Consumers then do
// not notice lost database commits from a restore that only truncates and refills the table. Purge
// returns an error if the table has inheriting tables, is a view, or is replaced meanwhile.
func (s Store) Purge(ctx context.Context, db DB, retention time.Duration, cfg PurgeConfig) (deleted int64, err error) {
	err = s.reportUnusedCalls(ctx, db, retention, cfg)
	if err == nil {
		deleted, err = s.purge(ctx, db, recordsTable, s.queries().purge, retention, cfg, "calls")
	}
	if err != nil {
		return deleted, fmt.Errorf("purge message records older than %s (%d deleted): %w", retention, deleted, err)
	}
	return deleted, nil
}

// reportUnusedCalls gives the done calls of superseded and skipped messages the state unknown, so that
// operators see them and the purge keeps them. The engine normally does that when the message ends. It has
// not if an earlier release ended the message, or if the call's answer came after the message's end.
//
// It uses [Store.purge] only for the scan of the table: its query updates rows, and deletes none.
func (s Store) reportUnusedCalls(ctx context.Context, db DB, retention time.Duration, cfg PurgeConfig) error {
	cfg.Progress = nil
	_, err := s.purge(ctx, db, "calls", s.queries().sql("purge_unused"), retention, cfg)
	if sqlstate.Is(err, sqlstate.Forbidden) { // a role that only purges may lack UPDATE
		return nil
	}
	return err
}

// purge scans a table and deletes rows older than retention. The query also
// deletes from the dependent tables.
func (s Store) purge(ctx context.Context, db DB, table, query string, retention time.Duration, cfg PurgeConfig, dependent ...string) (deleted int64, err error) {
	retentions, shortest, err := cfg.retentions(retention)
	if err != nil {
		return 0, err
	}
	if cfg.Batch == 0 {
		cfg.Batch = defaultPurgeBatch
	}
	if cfg.Batch < 0 {
		return 0, fmt.Errorf("batch %d must not be negative", cfg.Batch)
	}
	var latest pgtype.Timestamptz
	var blocks, partitions int64
	if err := db.QueryRow(ctx, s.queries().sql("purge_start"), shortest, s.queries().schema, table).Scan(pgscan.Time(&latest), &blocks, &partitions); err != nil {
		return 0, err
	}
	var consumers []int32 // nil means all
	var cutoffs []time.Time

	// latest is the database's time minus the shortest retention. A consumer with a longer retention gets a
	// cutoff that is earlier by the difference.
	for id, own := range retentions {
		consumers, cutoffs = append(consumers, id), append(cutoffs, latest.Time.Add(shortest-own))
	}
	heap := heapwalk.Tables{
		Schema: s.queries().schema, Names: append([]string{table}, dependent...),
		Lookup: func(ctx context.Context, sql string, args, targets []any) error {
			return db.QueryRow(ctx, sql, args...).Scan(targets...)
		},
	}
	if table == recordsTable { // the other statements would confuse the rows of two partitions
		heap.Partitions = partitions
	}
	return heap.Walk(ctx, blocks, cfg.Batch, func(ctx context.Context, from, to pgtype.TID, limit int) (found, gone int64, err error) {
		err = db.QueryRow(ctx, query, from, to, latest, limit, consumers, cutoffs).Scan(&found, &gone)
		return found, gone, err
	}, cfg.Progress)
}

// retentions returns the retention of each named consumer by its number, and the shortest one.
// A consumer that is named twice keeps the longer time.
func (c PurgeConfig) retentions(retention time.Duration) (byID map[int32]time.Duration, shortest time.Duration, err error) {
	switch {
	case retention < MinRetention:
		return nil, 0, fmt.Errorf("retention is %s; it must be at least %s", retention, MinRetention)
	case c.Consumer == "" && len(c.Others) > 0:
		return nil, 0, errors.New("PurgeConfig.Others is set, but Consumer is empty")
	case c.Consumer == "":
		return nil, retention, nil
	}
	if err := CheckConsumer(c.Consumer); err != nil {
		return nil, 0, fmt.Errorf("consumer %.64q: %w", c.Consumer, err)
	}
	byID, shortest = map[int32]time.Duration{ConsumerID(c.Consumer): retention}, retention
	for name, own := range c.Others {
		if err := CheckConsumer(name); err != nil {
			return nil, 0, fmt.Errorf("consumer %.64q: %w", name, err)
		}
		if own < MinRetention {
			return nil, 0, fmt.Errorf("retention of consumer %.64q is %s; it must be at least %s", name, own, MinRetention)
		}
		id := ConsumerID(name)
		byID[id], shortest = max(byID[id], own), min(shortest, own)
	}
	return byID, shortest, nil
}
