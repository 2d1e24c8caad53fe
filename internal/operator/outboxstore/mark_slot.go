package outboxstore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/semel-go/semel/internal/postgres/pgscan"
)

// defaultMarkWait covers two offset commits of a Kafka Connect worker with default settings.
const (
	defaultMarkWait  = 3 * time.Minute
	defaultMarkBatch = 10_000
)

// ErrSlotBehind is returned by [Store.MarkPublished] when the slot does not
// confirm the events within [MarkConfig.Wait].
var ErrSlotBehind = errors.New("the slot has not confirmed the pending events")

// MarkConfig holds the optional settings of [Store.MarkPublished].
type MarkConfig struct {
	// Publication is the publication that the slot's reader uses. It must list
	// the outbox or be FOR ALL TABLES. Defaults to the name of the slot.
	Publication string

	// Wait limits the wait for the slot's confirmation. Defaults to 3 minutes.
	Wait time.Duration

	// Batch is how many events one transaction marks at most. Defaults to 10,000.
	Batch int

	// Trust also marks events from before the slot's start time, and works without
	// one. The caller asserts that the reader receives every pending event, from
	// this slot or from its own snapshot. Otherwise Trust loses events.
	Trust bool

	// SinceConnect is for a server without a superuser, where the slot's start time cannot be set as
	// [Store.MarkPublished] describes. The start time is then the moment when the slot's reader began its
	// current stream. The role must be that of the reader, or a member of pg_read_all_stats.
	//
	// Events that are pending when the reader reconnects stay pending. If the slot
	// was not replaced, one call with Trust marks them.
	SinceConnect bool
}

// MarkResult is the result of [Store.MarkPublished].
type MarkResult struct {
	// Marked is the number of events that the call marked as published.
	Marked int64

	// Older counts up to a million events that stay pending, because they were
	// written before the slot's start time. An [outbox.Relay] can publish them. To keep their
	// order, it must do so before the reader starts.
	Older int64
}

// MarkPublished marks the events that another program, such as Debezium, has
// published from a logical replication slot. Afterwards [Store.Status] and
// [outboxpurge.Store.Purge] treat them like events that a relay published.
//
// It notes the committed pending events, and then the position of the WAL. It
// marks them after the slot has confirmed a later position. On an idle database
// the reader needs a heartbeat for that. If the slot is too slow, the error is
// [ErrSlotBehind] and no event is marked.
//
// A slot never sends events from before its creation, and PostgreSQL does not
// record that time. So the slot needs a start time. A superuser sets it once
// the reader runs:
//
//	SELECT pg_stat_reset_replication_slot('name') FROM pg_replication_slots
//	WHERE slot_name = 'name' AND confirmed_flush_lsn IS NOT NULL
//
// The statement returns no row while the slot is being created: repeat it later.
// Without its condition, events that the slot never sends would be marked.
//
// Only later events are marked. The start time vanishes when the slot is dropped,
// and after a crash or a failover. Then MarkPublished returns an error until it is
// set again. See also [MarkConfig.Trust] and [MarkConfig.SinceConnect].
//
// It also returns an error for a lost or temporary slot, and while a relay runs.
// The publication must include the outbox, and must not change after the start time.
// MarkPublished detects such a change if an event from before the change is still pending.
// If the event was written while the change was not yet committed, it does so only with
// track_commit_timestamp = on.
//
// After a restore, a failover or an upgrade, the reader's stored position may be
// after the end of the WAL. The reader then skips events. MarkPublished returns an
// error for that, but only until the WAL reaches the position. So delete the
// reader's offsets whenever its slot is replaced.
//
// MarkPublished cannot detect a reader that confirms events without publishing
// them, as Kafka Connect does with errors.tolerance=all. Nor can it detect a manual
// pg_replication_slot_advance. It relies on the column created_at, so writers must
// not set it, and the server's clock must not be set back across the start time.
//
// The role needs the privileges of a relay, but not REPLICATION. db must be a pool
// or a connection to the primary, not a transaction. Calls may run concurrently.
// The result is valid even with an error.
func (s Store) MarkPublished(ctx context.Context, db Querier, slot string, cfg MarkConfig) (MarkResult, error) {
	cfg.Publication = cmp.Or(cfg.Publication, slot)
	cfg.Wait = cmp.Or(cfg.Wait, defaultMarkWait)
	cfg.Batch = cmp.Or(cfg.Batch, defaultMarkBatch)
	m := slotMarking{store: s, db: db, slot: slot, cfg: cfg}
	if err := m.run(ctx); err != nil {
		return m.result, fmt.Errorf("mark the events that slot %q has published: %w", slot, err)
	}
	return m.result, nil
}

// slotMarking is one call of MarkPublished.
type slotMarking struct {
	store  Store
	db     Querier
	slot   string
	cfg    MarkConfig
	result MarkResult
}

// seqRun is a range of consecutive values of the outbox's column seq, including both ends.
type seqRun struct{ first, last int64 }

// run lists the pending events, waits until the slot has confirmed a later position in the WAL, and then
// marks the listed events. [slotMarking.inspect] checks the slot, and [slotMarking.await] waits.
func (m *slotMarking) run(ctx context.Context) error {
	if m.cfg.Wait < 0 || m.cfg.Batch < 0 {
		return fmt.Errorf("wait %s and batch %d must not be negative", m.cfg.Wait, m.cfg.Batch)
	}
	if _, ok := m.db.(pgx.Tx); ok {
		return errors.New("a transaction cannot see changes of the slot's start time: pass a pool or a connection")
	}
	first, err := m.inspect(ctx)
	if err != nil {
		return err
	}
	since, changes := first.start, first.publication
	if m.cfg.Trust {
		// The caller vouches for all events, so neither the start time nor the publication limits them.
		since = pgtype.Timestamptz{InfinityModifier: pgtype.NegativeInfinity, Valid: true}
		changes = ""
	}
	m.result.Older, err = pgscan.One(ctx, m.db, pgx.RowTo[int64], m.store.sql("mark_slot_older"), since, maxCounted)
	if err != nil {
		return err
	}
	runs, err := m.pending(ctx, since, first.now, changes)
	if err != nil || len(runs) == 0 {
		return err
	}
	if err := m.await(ctx, first); err != nil {
		return err
	}
	return m.mark(ctx, runs, since, first.now)
}

// pending lists the committed, pending events that were written between since and until. changes has the
// ids of the transactions that last changed the publication, separated by commas. If an event is older than
// one of those, the slot may never send it, so pending returns an error. An empty changes turns that check off.
func (m *slotMarking) pending(ctx context.Context, since, until pgtype.Timestamptz, changes string) (runs []seqRun, err error) {
	rows, err := m.db.Query(ctx, m.store.sql("mark_slot_runs"), since, until, changes)
	if err != nil {
		return nil, err
	}
	var run seqRun
	var beforeChange bool
	_, err = pgx.ForEachRow(rows, []any{&run.first, &run.last, &beforeChange}, func() error {
		if beforeChange {
			return fmt.Errorf("publication %q changed after the slot's start time, so the slot may lack events: %s", m.cfg.Publication, replaceSlot)
		}
		runs = append(runs, run)
		return nil
	})
	return runs, err
}

// mark marks the events of runs as published, with one transaction for each batch.
func (m *slotMarking) mark(ctx context.Context, runs []seqRun, since, until pgtype.Timestamptz) error {
	var seqs []int64
	for i, run := range runs {
		for n := range run.last - run.first + 1 {
			seq := run.first + n
			seqs = append(seqs, seq)
			isFull := len(seqs) >= m.cfg.Batch
			isLast := i == len(runs)-1 && seq == run.last
			if !isFull && !isLast {
				continue
			}
			marked, err := pgscan.One(ctx, m.db, pgx.RowTo[int64], m.store.sql("mark_slot"), seqs, since, until)
			if err != nil {
				return err
			}
			m.result.Marked += marked
			seqs = seqs[:0]
		}
	}
	return nil
}
