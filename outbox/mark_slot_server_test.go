package outbox_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/operator/outboxstore"
	"github.com/semel-go/semel/internal/testkit/pgserver"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/internal/testkit/slottest"
)

// An event is written while the outbox is being added to the publication, so
// the slot never sends it. A server that records commit times shows that, and no event is marked.
func TestMarkPublished_DuringAChangeOfThePublication(t *testing.T) {
	t.Parallel()
	services.Long(t)

	server := pgserver.New(t, "track_commit_timestamp = on")
	db := slottest.NewOn(t, server.URL())
	b := &slotBundle{testBundle: &testBundle{DB: db.DB}, db: db}
	db.Publish(t)
	db.CreateSlot(t)
	name := db.Name

	for broken, repair := range map[string]string{
		`ALTER PUBLICATION ` + name + ` DROP TABLE semel.outbox`:  `ALTER PUBLICATION ` + name + ` ADD TABLE semel.outbox`,
		`ALTER PUBLICATION ` + name + ` SET (publish = 'update')`: `ALTER PUBLICATION ` + name + ` SET (publish = 'insert')`,
		`ALTER PUBLICATION ` + name + ` SET TABLE semel.calls`:    `DROP PUBLICATION ` + name + `; CREATE PUBLICATION ` + name + ` FOR ALL TABLES`,
	} {
		b.exec(t, `DELETE FROM semel.outbox; DROP PUBLICATION `+name)
		db.Publish(t)
		b.exec(t, broken)
		open := b.begin(t)
		_, err := open.Exec(t.Context(), repair)
		require.NoError(t, err)
		db.SetStart(t)
		b.write(t, order("unsent", 1))
		require.NoError(t, open.Commit(t.Context()))

		_, err = b.markConfirmed(t, outboxstore.MarkConfig{})

		require.Empty(t, b.markedIDs(t), repair)
		require.ErrorContains(t, err, "changed after the slot's start time")
	}

	db.SetStart(t)
	b.write(t, order("sent", 1))
	_, err := b.markConfirmed(t, outboxstore.MarkConfig{})
	require.NoError(t, err)
	require.Equal(t, "sent", b.markedIDs(t))
}

// A slot survives a restart with its start time, and a crash without it. Then it
// exceeds max_slot_wal_keep_size.
func TestMarkPublished_RestartCrashAndLoss(t *testing.T) {
	t.Parallel()
	services.Long(t)

	server := pgserver.New(t, "max_slot_wal_keep_size = 64MB")
	db := slottest.NewOn(t, server.URL())
	b := &slotBundle{testBundle: &testBundle{DB: db.DB}, db: db}
	db.Publish(t)
	db.CreateSlot(t)
	db.SetStart(t)
	restartAfter := func(end func()) {
		end()
		require.NoError(t, server.Start(t.Context()))
		db.Pool.Reset()
	}
	status := func() outboxstore.SlotStatus {
		slots, err := outboxstore.New("").Slots(t.Context(), db.Pool)
		require.NoError(t, err)
		return slots[0]
	}

	b.write(t, order("1", 1))
	restartAfter(server.Stop)
	_, err := b.markConfirmed(t, outboxstore.MarkConfig{})
	require.NoError(t, err)
	require.Equal(t, "1", b.markedIDs(t))

	b.write(t, order("2", 1))
	restartAfter(server.Crash)
	_, err = b.markConfirmed(t, outboxstore.MarkConfig{})
	require.ErrorContains(t, err, "no start time")

	require.Equal(t, "reserved", status().WALStatus)
	require.Positive(t, status().SafeBytes)
	for range 6 {
		b.exec(t, `SELECT pg_logical_emit_message(true, 'other', ''), pg_switch_wal()`)
	}
	b.exec(t, `CHECKPOINT`)
	lost := status()
	require.Equal(t, "lost", lost.WALStatus)
	require.Zero(t, lost.HeldBytes)
	require.Positive(t, lost.Lag)
	_, err = b.markConfirmed(t, outboxstore.MarkConfig{Trust: true})
	require.ErrorContains(t, err, "the slot is lost")
	require.Equal(t, "1", b.markedIDs(t))
}
