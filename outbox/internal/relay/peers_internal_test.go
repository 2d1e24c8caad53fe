package relay

import (
	"bytes"
	"log/slog"
	"strings"
	"testing"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/brokers/relayhint"
	"github.com/semel-go/semel/internal/postgres/primary"
	"github.com/semel-go/semel/internal/testkit/pgtest"
)

// Another relay had a custom publisher, so it recorded no destination. This relay looked for that
// destination at each heartbeat, for as long as both ran.
func TestPeers_UnrecordedDestination(t *testing.T) {
	t.Parallel()

	b := setup(t)
	config := b.db.Pool.Config()
	wire := pgtest.Watch(config)
	pool, err := pgxpool.NewWithConfig(t.Context(), config)
	require.NoError(t, err)
	t.Cleanup(pool.Close)
	var log bytes.Buffer
	p := &b.keeper.peers
	p.db.pool, p.log = primary.Watch(pool), slog.New(slog.NewTextHandler(&log, nil))
	p.own = &relayhint.KnownDestination{Name: relayhint.Destination{System: "kafka"}}
	members := [][16]byte{b.keeper.owner, uuid.New()}
	beat := func(times int) (warnings int) {
		for range times {
			p.compare(t.Context(), members)
		}
		return strings.Count(log.String(), "a different destination")
	}
	record := func(id uuid.UUID) {
		other := relayhint.KnownDestination{Name: relayhint.Destination{System: "http"}}
		_, err := b.db.Pool.Exec(t.Context(), `
			WITH alive AS (INSERT INTO relays (id, name, alive_until) VALUES ($1, 'other', now() + interval '1 h'))
			INSERT INTO activity_processes (id, name, version, started_at, seen_at, on_demand, writes, in_broker, keep_until)
			VALUES ($1, 'other', '', now(), now(), false, 1, $2, now() + interval '1 h')`, id, other.Record())
		require.NoError(t, err)
	}

	require.Zero(t, beat(100))
	require.LessOrEqual(t, wire.Statements.Load(), int64(7))

	record(members[1])
	require.Equal(t, 1, beat(100), "a late record is still compared")

	members = append(members, uuid.New())
	record(members[2])
	require.Equal(t, 2, beat(1), "a new relay is compared at once")
}
