package outbox_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/operator/outboxstore"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/schema"
)

func TestSlots(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setupSlot(t)
	operator := b.asRole(t, schema.Operator)
	slots := func() []outboxstore.SlotStatus {
		t.Helper()
		slots, err := outboxstore.New("").Slots(t.Context(), operator)
		require.NoError(t, err)
		return slots
	}
	require.Len(t, slots(), 1)
	require.Zero(t, slots()[0].Lag)

	b.write(t, order("1", 1))
	b.exec(t, `UPDATE semel.outbox SET created_at = now() - interval '1 hour'`)
	b.exec(t, `SELECT pg_logical_emit_message(true, 'other', repeat('x', 1000000))`)
	slot := slots()[0]
	require.Equal(t, b.db.Name, slot.Name)
	require.False(t, slot.Active || slot.Temporary)
	require.Greater(t, slot.LagBytes, int64(1_000_000))
	require.GreaterOrEqual(t, slot.HeldBytes, slot.LagBytes)
	require.GreaterOrEqual(t, slot.Lag, time.Hour)
	require.Equal(t, query[bool](t, b.testBundle, `SELECT current_setting('max_slot_wal_keep_size') = '-1'`), slot.SafeBytes == -1)

	// A new slot has no unconfirmed event, although the event is still pending.
	// Open transactions of other tests can hold its horizon back.
	testkit.AwaitEvery(t, "a new slot without lag", 3*deadline, time.Second, func() bool {
		b.exec(t, `SELECT pg_drop_replication_slot($1)`, b.db.Name)
		b.db.CreateSlot(t)
		return slots()[0].Lag == 0
	})

	b.db.Connect(t)
	require.True(t, slots()[0].Active)
	writers, err := outboxstore.New("").Slots(t.Context(), b.asRole(t, schema.Writer))
	require.NoError(t, err)
	require.Negative(t, writers[0].Lag, "this role may not read events")

	elsewhere := setup(t)
	elsewhere.exec(t, `CREATE PUBLICATION `+b.db.Name+` FOR TABLE semel.outbox WITH (publish = 'insert')`)
	foreign, err := outboxstore.New(elsewhere.Schema).Slots(t.Context(), elsewhere.Pool)
	elsewhere.exec(t, `DROP PUBLICATION `+b.db.Name)
	require.NoError(t, err)
	for _, slot := range foreign {
		require.NotEqual(t, b.db.Name, slot.Name, "a slot of another database")
	}

	b.exec(t, `ALTER PUBLICATION `+b.db.Name+` RENAME TO events`)
	require.Len(t, slots(), 1, "its publication is unknown")
	b.exec(t, `CREATE PUBLICATION `+b.db.Name+` FOR TABLE semel.relays`)
	require.Empty(t, slots(), "it is named after a publication without the outbox")
	b.exec(t, `DROP PUBLICATION events, `+b.db.Name)
	require.Empty(t, slots(), "no publication includes the outbox")
}
