package outbox_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/commitlog"
	"github.com/semel-go/semel/internal/operator/outboxstore"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/outbox"
)

// An operator restores an archive beside Debezium's slot, and Debezium
// published the discarded events. Restore now refuses while such a slot exists.
func TestRestore_BesideASlot(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setupSlot(t)
	dir := t.TempDir()
	b.fill(t, 1)
	_, err := b.purgeTo(t, outbox.DirectoryArchive(dir), 0)
	require.NoError(t, err)
	objects, _ := archived(t, dir)
	restore := func() error {
		tx := b.begin(t)
		_, _, err := outboxstore.New("").Restore(t.Context(), tx, objects[0])
		require.NoError(t, tx.Rollback(t.Context()))
		return err
	}
	const startRelay = `INSERT INTO semel.relays (id, name, alive_until) VALUES (gen_random_uuid(), 'r', 'infinity')`
	refusal := `slot "` + b.db.Name + `"`

	require.ErrorContains(t, restore(), refusal)
	b.exec(t, startRelay)
	require.ErrorContains(t, restore(), refusal, "a relay runs during Debezium's setup")

	b.exec(t, `DROP PUBLICATION `+b.db.Name+`; CREATE PUBLICATION everything FOR ALL TABLES`)
	b.exec(t, `CREATE PUBLICATION `+commitlog.Publication(b.Schema)+` FOR TABLE semel.outbox WITH (publish = 'insert')`)
	require.NoError(t, restore(), "the relay publishes, and the slot copies the database")
	b.exec(t, `DELETE FROM semel.relays`)
	require.ErrorContains(t, restore(), refusal, "Debezium's default publication has all tables")

	b.exec(t, `DROP PUBLICATION everything; CREATE PUBLICATION other FOR TABLE semel.calls`)
	require.NoError(t, restore(), "the slot reads another table")
}
