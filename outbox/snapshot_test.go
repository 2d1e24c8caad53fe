package outbox_test

import (
	"fmt"
	"log/slog"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/testkit"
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

// So many events have passed under a held snapshot that a read from the start outlasts its timeout.
// Each timeout returned the relay to the start. It now crosses them in ranges, also after a billion unused seqs.
func TestRelay_ReadFromTheStartTimesOut(t *testing.T) {
	// Not parallel: all other statements must beat the short timeout.
	services.Long(t)

	b := setup(t)
	b.exec(t, `SELECT setval('outbox_seq_seq', 1000000000)`)
	b.exec(t, `INSERT INTO semel.outbox (id, aggregatetype, aggregateid, type)
		SELECT lpad(to_hex(n), 32, '0')::uuid, 'order', 'passed', 'OrderPaid' FROM generate_series(1, 3000000) AS n`)
	_, err := b.begin(t).Exec(t.Context(), `SELECT pg_current_xact_id()`)
	require.NoError(t, err)
	b.exec(t, `DELETE FROM semel.outbox`)
	b.write(t, order("a", 1))
	b.exec(t, `ANALYZE semel.outbox`)
	began := time.Now()
	b.exec(t, `SELECT min(seq) FROM semel.outbox WHERE published_at IS NULL AND next_attempt_at IS NULL AND quarantined_at IS NULL AND discarded_at IS NULL`)
	p, log, cfg := &recorder{ordered: true}, &testkit.Log{}, quick()
	cfg.StatementTimeout, cfg.Logger = time.Since(began)/4, log.Logger(slog.LevelInfo)
	b.relay(t, p, cfg)

	for n := range 3 {
		testkit.Await(t, "the next event", func() bool { return len(p.messages()) > n })
		b.write(t, order("a", int64(n+2)))
	}

	requireOrder(t, p.messages()[:3], 3)
	require.True(t, log.Has("relay cannot read the outbox"), "the first read timed out")
}
