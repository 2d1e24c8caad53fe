package dlqstore

import (
	"context"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5/pgtype"

	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/internal/postgres/heapwalk"
	"github.com/semel-go/semel/internal/postgres/pgscan"
)

// defaultPurgeBatch is how many rows one transaction changes.
const defaultPurgeBatch = 10_000

// PurgeConfig configures a purge. MaxAge or RedactAfter must be set.
type PurgeConfig struct {
	// Consumer limits the purge to one consumer. Empty matches all letters, and
	// an unregistered name matches none.
	Consumer string

	// MaxAge is how long a letter is kept after it was resolved or discarded. 0
	// keeps it for ever.
	MaxAge time.Duration

	// RedactAfter is how long payload and header values are kept after the
	// letter was resolved or discarded. Ids, names, key and errors stay. Zero
	// disables redaction. It must be less than a non-zero MaxAge.
	RedactAfter time.Duration

	// Open includes open letters, by the time of their last failure. Their
	// messages are lost permanently, without an operator's decision.
	Open bool

	// Batch is how many rows one transaction changes at most. Defaults to 10,000.
	Batch int

	// Progress, if set, is called after each batch. It receives the total of
	// deleted and redacted letters, and the scanned fraction of the table (0 to
	// 1).
	Progress func(changed int64, part float64)
}

// Purged is how many dead letters a purge has changed.
type Purged struct {
	Deleted, Redacted int64
}

// Purge deletes and redacts old resolved or discarded letters, by the
// database's clock. It changes open letters only with [PurgeConfig.Open]. It
// never changes a letter that is being replayed or holds the only copy of an
// inbox message.
//
// Purge does not change processed_messages, so copies of a message remain duplicates
// while its record there is kept. A redacted letter cannot be replayed. When a letter's
// payload is removed, so are the error bodies of its message's calls (package dedup/calls).
//
// It returns the counts, even with an error. Each batch is its own short
// transaction, so q must be a pool or a connection, not a transaction. The
// purge waits between batches to leave capacity for the consumers.
//
// It returns an error if the table is partitioned, has child tables, or is replaced meanwhile.
func (s Store) Purge(ctx context.Context, q dlq.Querier, cfg PurgeConfig) (Purged, error) {
	var done Purged
	if err := cfg.check(); err != nil {
		return done, fmt.Errorf("purge dead letters: %w", err)
	}
	if cfg.Batch == 0 {
		cfg.Batch = defaultPurgeBatch
	}

	// Read the cutoffs, the consumer's id and the table's size once. Then walk the table block by block,
	// and run queries/purge.sql for each range of blocks.
	var deleteBefore, redactBefore pgtype.Timestamptz
	var consumer pgtype.Int4
	var blocks int64
	err := pgscan.Into(ctx, q, []any{pgscan.Time(&deleteBefore), pgscan.Time(&redactBefore), &consumer, &blocks},
		s.sql("purge_start"), orNever(cfg.MaxAge), orNever(cfg.RedactAfter), cfg.Consumer, s.schema, cfg.Open)
	if err == nil {
		heap := heapwalk.Tables{Lookup: heapwalk.ByQuery(q.Query), Schema: s.schema, Names: []string{"dead_letters"}}
		_, err = heap.Walk(ctx, blocks, cfg.Batch, func(ctx context.Context, from, to pgtype.TID, limit int) (found, changed int64, err error) {
			var step Purged
			err = pgscan.Into(ctx, q, []any{&found, &step.Deleted, &step.Redacted},
				s.sql("purge"), from, to, deleteBefore, redactBefore, cfg.Open, consumer, limit)
			done.Deleted += step.Deleted
			done.Redacted += step.Redacted
			return found, step.Deleted + step.Redacted, err
		}, cfg.Progress)
	}
	if err != nil {
		return done, fmt.Errorf("purge dead letters (%d deleted, %d redacted): %w", done.Deleted, done.Redacted, err)
	}
	return done, nil
}

func (cfg *PurgeConfig) check() error {
	switch {
	case cfg.Batch < 0 || cfg.MaxAge < 0 || cfg.RedactAfter < 0:
		return fmt.Errorf("batch %d, maximum age %s and redaction age %s must not be negative", cfg.Batch, cfg.MaxAge, cfg.RedactAfter)
	case cfg.MaxAge == 0 && cfg.RedactAfter == 0:
		return fmt.Errorf("a maximum age or a redaction age is required")
	case cfg.MaxAge > 0 && cfg.RedactAfter >= cfg.MaxAge:
		return fmt.Errorf("redaction age %s must be less than the maximum age %s", cfg.RedactAfter, cfg.MaxAge)
	}
	return nil
}

// orNever maps 0 to NULL, a cutoff that matches no row.
func orNever(age time.Duration) any {
	if age == 0 {
		return nil
	}
	return age
}
