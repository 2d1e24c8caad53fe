package outbox_test

import (
	"context"
	"os"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/operator/outboxstore"
	"github.com/semel-go/semel/internal/tables/outboxpurge"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/internal/testkit/slottest"
	"github.com/semel-go/semel/schema"
)

// slotBundle is an outbox in a database of its own, with a publication and a slot.
type slotBundle struct {
	*testBundle
	db *slottest.DB
}

func setupSlot(t *testing.T) *slotBundle {
	t.Helper()
	db := slottest.New(t)
	db.Publish(t)
	db.CreateSlot(t)
	return &slotBundle{testBundle: &testBundle{DB: db.DB}, db: db}
}

// step runs a case on an empty outbox with a new start time. The cases share the
// slot, because a server has only ten.
func (b *slotBundle) step(t *testing.T, name string, do func(t *testing.T)) {
	t.Helper()
	t.Run(name, func(t *testing.T) {
		b.exec(t, `DELETE FROM semel.outbox`)
		b.db.SetStart(t)
		do(t)
	})
}

// markBeside runs MarkPublished. It calls during once, after MarkPublished has noted
// the events and the WAL position.
func (b *slotBundle) markBeside(t *testing.T, cfg outboxstore.MarkConfig, during func()) (outboxstore.MarkResult, error) {
	t.Helper()
	return outboxstore.New("").MarkPublished(t.Context(), &slotWatcher{pool: b.Pool, during: during}, b.db.Name, cfg)
}

// markConfirmed runs MarkPublished beside a reader that confirms all events.
func (b *slotBundle) markConfirmed(t *testing.T, cfg outboxstore.MarkConfig) (outboxstore.MarkResult, error) {
	t.Helper()
	return b.markBeside(t, cfg, func() { require.NoError(t, b.db.Confirm(t.Context())) })
}

// markedIDs returns the aggregate ids of the published events.
func (b *slotBundle) markedIDs(t *testing.T) string {
	t.Helper()
	return query[string](t, b.testBundle, `SELECT coalesce(string_agg(aggregateid, ' ' ORDER BY seq), '') FROM semel.outbox WHERE published_at IS NOT NULL`)
}

// slotWatcher calls during before the third inspection of the slot.
type slotWatcher struct {
	pool interface {
		Query(ctx context.Context, sql string, args ...any) (pgx.Rows, error)
	}
	during      func()
	inspections int
}

func (w *slotWatcher) Query(ctx context.Context, sql string, args ...any) (pgx.Rows, error) {
	if strings.Contains(sql, "confirmed_flush_lsn") {
		w.inspections++
		if w.inspections == 3 {
			w.during()
		}
	}
	return w.pool.Query(ctx, sql, args...)
}

// documentedStart returns the manual's statement that sets the start time of a slot.
func documentedStart(t *testing.T, slot string) string {
	t.Helper()
	page, err := os.ReadFile("../docs/guides/debezium.md")
	require.NoError(t, err)
	statement := regexp.MustCompile(`SELECT pg_stat_reset_replication_slot[^;]*;`).Find(page)
	require.NotNil(t, statement)
	return strings.NewReplacer("debezium", slot, "\n", " ").Replace(string(statement))
}

func TestMarkPublished(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setupSlot(t)

	b.step(t, "ThenPurge", func(t *testing.T) {
		b.write(t, order("1", 1), order("2", 1), order("3", 1), order("quarantined", 1), order("4", 1), order("5", 1))
		b.exec(t, `UPDATE semel.outbox SET quarantined_at = now() WHERE aggregateid = 'quarantined'`)
		relay := &slotWatcher{pool: b.asRole(t, schema.Relay), during: func() { require.NoError(t, b.db.Confirm(t.Context())) }}

		result, err := outboxstore.New("").MarkPublished(t.Context(), relay, b.db.Name, outboxstore.MarkConfig{Batch: 2})

		require.NoError(t, err)
		require.Equal(t, outboxstore.MarkResult{Marked: 5}, result)
		require.Equal(t, "1 2 3 4 5", b.markedIDs(t))
		require.Equal(t, 3, query[int](t, b.testBundle, `SELECT count(DISTINCT xmin::text) FROM semel.outbox WHERE published_at IS NOT NULL`), "batches")
		deleted, err := outboxpurge.New("").Purge(t.Context(), b.Pool, 0, outboxpurge.Config{})
		require.NoError(t, err)
		require.EqualValues(t, 5, deleted)
	})

	// The late event has a seq between confirmed events, and a subtransaction wrote it.
	b.step(t, "CommitAfterTheConfirmedPosition", func(t *testing.T) {
		b.write(t, order("1", 1))
		open := b.begin(t)
		require.NoError(t, pgx.BeginFunc(t.Context(), open, func(savepoint pgx.Tx) error {
			return b.writer.Write(t.Context(), savepoint, order("late", 1))
		}))
		b.write(t, order("2", 1))

		_, err := b.markBeside(t, outboxstore.MarkConfig{}, func() {
			require.NoError(t, b.db.Confirm(t.Context()))
			require.NoError(t, open.Commit(t.Context()))
			b.write(t, order("new", 1))
			b.exec(t, `INSERT INTO semel.outbox (seq, id, aggregatetype, aggregateid, type) OVERRIDING SYSTEM VALUE
				SELECT min(seq), gen_random_uuid(), 'order', 'reused seq', 'OrderPaid' FROM semel.outbox`)
		})

		require.NoError(t, err)
		require.Equal(t, "1 2", b.markedIDs(t))
	})

	b.step(t, "SlotBehind", func(t *testing.T) {
		require.NoError(t, b.db.Confirm(t.Context()))
		b.exec(t, `SET LOCAL synchronous_commit = off; SELECT semel.outbox_write('order', '1', 'OrderPaid', '{}')`)

		_, err := b.markBeside(t, outboxstore.MarkConfig{Wait: time.Nanosecond}, func() {})

		require.ErrorIs(t, err, outboxstore.ErrSlotBehind)
		require.Empty(t, b.markedIDs(t))
	})

	b.step(t, "OlderThanTheStart", func(t *testing.T) {
		b.write(t, order("old", 1))
		b.db.SetStart(t)
		b.write(t, order("1", 1))

		result, err := b.markConfirmed(t, outboxstore.MarkConfig{})

		require.NoError(t, err)
		require.Equal(t, outboxstore.MarkResult{Marked: 1, Older: 1}, result)
		require.Equal(t, "1", b.markedIDs(t))
	})

	// The new slot is past the noted position, but has never sent the event.
	b.step(t, "Recreated", func(t *testing.T) {
		b.write(t, order("1", 1))

		_, err := b.markBeside(t, outboxstore.MarkConfig{}, func() {
			b.exec(t, `SELECT pg_drop_replication_slot($1)`, b.db.Name)
			b.db.CreateSlot(t)
			b.db.SetStart(t)
		})

		require.ErrorContains(t, err, "changed during the wait")
		require.Empty(t, b.markedIDs(t))
	})

	b.step(t, "NewSlot", func(t *testing.T) {
		b.write(t, order("1", 1))
		b.exec(t, `SELECT pg_drop_replication_slot($1)`, b.db.Name)
		_, err := b.markConfirmed(t, outboxstore.MarkConfig{Trust: true})
		require.ErrorContains(t, err, "no permanent logical slot")
		b.db.CreateSlot(t)

		_, err = b.markConfirmed(t, outboxstore.MarkConfig{})
		require.ErrorContains(t, err, "no start time")
		_, err = b.markBeside(t, outboxstore.MarkConfig{Trust: true, Wait: time.Nanosecond}, func() {})
		require.ErrorIs(t, err, outboxstore.ErrSlotBehind, "the reader may still be in its snapshot")
		require.Empty(t, b.markedIDs(t))

		result, err := b.markConfirmed(t, outboxstore.MarkConfig{Trust: true})
		require.NoError(t, err)
		require.Equal(t, outboxstore.MarkResult{Marked: 1}, result)
	})

	// The creation of a slot waits for an open transaction, and the slot never sends the
	// events committed meanwhile. A start time from that period let them be marked.
	b.step(t, "StartDuringTheCreation", func(t *testing.T) {
		b.exec(t, `SELECT pg_drop_replication_slot($1)`, b.db.Name)
		open := b.begin(t)
		require.NoError(t, b.writer.Write(t.Context(), open, order("open", 1)))
		var creation sync.WaitGroup
		defer creation.Wait()
		defer func() { _ = open.Rollback(t.Context()) }()
		creation.Go(func() { b.db.CreateSlot(t) })
		b.db.AwaitSlot(t, `confirmed_flush_lsn IS NULL`)
		statement := documentedStart(t, b.db.Name)
		b.exec(t, statement)
		b.write(t, order("unsent", 1))
		require.NoError(t, open.Commit(t.Context()))
		creation.Wait()

		_, err := b.markConfirmed(t, outboxstore.MarkConfig{})

		require.Empty(t, b.markedIDs(t))
		require.ErrorContains(t, err, statement)
	})

	// A reader kept its offsets across a restore, so the server skips the commits before
	// them. The slot's position seemed to confirm every event.
	b.step(t, "ConfirmedAhead", func(t *testing.T) {
		b.db.ConfirmAhead(t)
		b.write(t, order("skipped", 1))

		_, err := b.markBeside(t, outboxstore.MarkConfig{}, func() {})

		b.exec(t, `SELECT pg_drop_replication_slot($1)`, b.db.Name)
		b.db.CreateSlot(t)
		require.Empty(t, b.markedIDs(t))
		require.ErrorContains(t, err, "after the end of the WAL")
	})

	b.step(t, "PublicationLackedTheTable", func(t *testing.T) {
		b.exec(t, `ALTER PUBLICATION `+b.db.Name+` DROP TABLE semel.outbox`)
		b.write(t, order("1", 1))
		_, err := b.markConfirmed(t, outboxstore.MarkConfig{})
		require.ErrorContains(t, err, "does not list the outbox")
		b.exec(t, `ALTER PUBLICATION `+b.db.Name+` ADD TABLE semel.outbox`)

		_, err = b.markConfirmed(t, outboxstore.MarkConfig{})

		require.ErrorContains(t, err, "changed after the slot's start time")
		require.Empty(t, b.markedIDs(t))
	})

	b.step(t, "Refuses", func(t *testing.T) {
		b.write(t, order("1", 1))
		refused := func(want string, cfg outboxstore.MarkConfig) {
			t.Helper()
			_, err := b.markConfirmed(t, cfg)
			require.ErrorContains(t, err, want)
		}
		refused("must not be negative", outboxstore.MarkConfig{Wait: -1})
		refused(`publication "it's missing" does not exist`, outboxstore.MarkConfig{Publication: "it's missing"})
		b.exec(t, `CREATE PUBLICATION updates FOR TABLE semel.outbox WITH (publish = 'update')`)
		refused("omits some of its inserts", outboxstore.MarkConfig{Publication: "updates", Trust: true})
		if query[int](t, b.testBundle, `SELECT current_setting('server_version_num')::int`) >= 150000 {
			b.exec(t, `CREATE PUBLICATION filtered FOR TABLE semel.outbox WHERE (type = 'x') WITH (publish = 'insert')`)
			refused("omits some of its inserts", outboxstore.MarkConfig{Publication: "filtered", Trust: true})
		}

		_, err := outboxstore.New("").MarkPublished(t.Context(), b.begin(t), b.db.Name, outboxstore.MarkConfig{Wait: time.Nanosecond})
		require.ErrorContains(t, err, "pass a pool")
		other := setup(t)
		_, err = outboxstore.New(other.Schema).MarkPublished(t.Context(), other.Pool, b.db.Name, outboxstore.MarkConfig{})
		require.ErrorContains(t, err, "this database has no permanent logical slot")

		b.exec(t, `INSERT INTO semel.relays (id, name, alive_until) VALUES (gen_random_uuid(), 'r', 'infinity')`)
		refused("a relay is running", outboxstore.MarkConfig{})
		require.Empty(t, b.markedIDs(t))
	})
}
