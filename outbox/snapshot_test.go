package outbox_test

import (
	"fmt"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/outbox"
	"github.com/semel-go/semel/schema"
)

// A backup or a report holds a snapshot while events are written. A
// queue that depends on the oldest snapshot stalls (NikolayS/pgque), but the
// relay publishes in order. Published rows cannot be vacuumed meanwhile; `make
// bench` measures that cost (relay.held_snapshot).
func TestRelay_HeldSnapshot(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	for _, done := range []outbox.Done{outbox.Mark, outbox.Delete} {
		t.Run(fmt.Sprintf("done=%d", done), func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			b.write(t, order("before", 1))
			reader, err := b.Pool.BeginTx(t.Context(), pgx.TxOptions{IsoLevel: pgx.RepeatableRead})
			require.NoError(t, err)
			defer func() { require.NoError(t, reader.Rollback(t.Context())) }()
			pending := func() (n int) {
				require.NoError(t, reader.QueryRow(t.Context(), schema.Qualify(`SELECT count(*) FROM semel.outbox WHERE published_at IS NULL`, b.Schema)).Scan(&n))
				return n
			}
			require.Equal(t, 1, pending(), "the snapshot is taken")
			var assigned bool // a transaction with an xid holds back more than a read-only one
			require.NoError(t, reader.QueryRow(t.Context(), `SELECT pg_current_xact_id() IS NOT NULL`).Scan(&assigned))
			p := &recorder{ordered: true}
			cfg := quick()
			cfg.Done = done
			relay := b.relay(t, p, cfg)

			const rounds, aggregates = 40, 50
			for v := range int64(rounds) {
				var events []outbox.Event
				for a := range aggregates {
					events = append(events, order(fmt.Sprint(a), v+1))
				}
				b.write(t, events...)
			}

			require.Eventually(t, func() bool { return relay.Stats().Kinds["order"].Sent == 1+rounds*aggregates }, deadline, tick)
			requireOrder(t, p.messages(), 1+rounds*aggregates)
			require.Equal(t, 1, pending(), "the snapshot was held until the end")
		})
	}
}
