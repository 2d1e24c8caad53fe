package relaymodel_test

import (
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/testkit"
)

// A relay loses leases in two ways. A frozen relay loses all of them to the other relay. The
// stranger, an owner that publishes nothing, takes single ones. That leaves gaps in a relay's
// share, so that it needs several statements for one read.
const (
	stranger     = "00000000-0000-0000-0000-000000000001"
	deadStranger = "00000000-0000-0000-0000-000000000002"
)

// takeLease gives a lease to the stranger. Its owner notices that at its next renewal.
func (w *world) takeLease(firstShard int) {
	_, err := w.pool.Exec(w.t.Context(), `
		UPDATE semel.relay_leases
		SET owner = $1, epoch = epoch + 1, expires_at = greatest(expires_at, now()) + interval '24 hours'
		WHERE lo = $2 AND owner IS DISTINCT FROM $1`, stranger, firstShard)
	require.NoError(w.t, err)
}

// returnLeases restores the expiry of the stranger's leases. It must not free them sooner,
// because a former owner may rightly send events until then.
func (w *world) returnLeases() {
	_, err := w.pool.Exec(w.t.Context(), `
		UPDATE semel.relay_leases
		SET owner = $2, expires_at = expires_at - interval '24 hours'
		WHERE owner = $1`, stranger, deadStranger)
	require.NoError(w.t, err)
}

func (w *world) awaitTakeover(frozen *process) {
	testkit.Await(w.t, "a frozen relay without leases", func() bool {
		var leases int
		require.NoError(w.t, w.pool.QueryRow(w.t.Context(), `
			SELECT count(*)
			FROM semel.relay_leases AS l
			JOIN semel.relays AS r ON r.id = l.owner
			WHERE r.name = $1`, frozen.config.Name).Scan(&leases))
		return leases == 0
	})
}
