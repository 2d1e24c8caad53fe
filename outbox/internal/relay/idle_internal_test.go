package relay

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/testkit/services"
)

// rest polls until the reader is at rest.
func (b *testBundle) rest(t *testing.T) {
	t.Helper()
	for !b.reader.pollInterval.atRest {
		_, err := b.reader.poll(t.Context())
		require.NoError(t, err)
	}
}

func TestPoll_AtRestIsOneRoundTrip(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	b.rest(t)
	before := b.env.db.pool.Stat().AcquireCount()

	rest, err := b.reader.poll(t.Context())

	require.NoError(t, err)
	require.Equal(t, b.cfg.Poll, rest)
	require.Equal(t, before+1, b.env.db.pool.Stat().AcquireCount())
}

// The outbox has one published event, and the reader is at rest. Each change needs a poll.
func TestIsStillIdle_NoticesEachChange(t *testing.T) {
	t.Parallel()

	tests := []struct {
		name, change string
		wantErr      error
	}{
		{name: "OpenWriter", change: `SELECT nextval('outbox_seq_seq')`},
		{name: "LoweredSequence", change: `SELECT setval('outbox_seq_seq', 1, false)`},
		{name: "PendingAgain", change: `UPDATE outbox SET published_at = NULL`},
		{name: "Waiting", change: `UPDATE outbox SET published_at = NULL, next_attempt_at = now()`},
		{name: "Quarantined", change: `UPDATE outbox SET published_at = NULL, quarantined_at = now()`},
		{name: "RestartedSequence", change: `ALTER SEQUENCE outbox_seq_seq RESTART`, wantErr: errTableChanged},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			_, err := b.db.Pool.Exec(t.Context(), `INSERT INTO outbox (id, aggregatetype, aggregateid, type, published_at) VALUES (gen_random_uuid(), 'order', '1', 'Paid', now())`)
			require.NoError(t, err)
			b.rest(t)
			idle, err := b.reader.isStillIdle(t.Context())
			require.NoError(t, err)
			require.True(t, idle)

			_, err = b.db.Pool.Exec(t.Context(), tt.change)
			require.NoError(t, err)
			idle, err = b.reader.isStillIdle(t.Context())

			require.ErrorIs(t, err, tt.wantErr)
			require.False(t, idle)
		})
	}
}
