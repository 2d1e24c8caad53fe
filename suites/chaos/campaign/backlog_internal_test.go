package campaign

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/testkit/services"
)

// The next kill is armed only when the backlog is empty.
func TestBacklog(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	tb := setupTables(t)
	s := newStore(tb.Pool, tb.Schema)
	current := func() backlog {
		now, err := s.backlog(t.Context())
		require.NoError(t, err)
		return now
	}
	require.Zero(t, current())

	tb.exec(`INSERT INTO inbox_messages (consumer_id, message_id, message_text, ready_at, lease_owner, parked_at)
		VALUES (1, gen_random_uuid(), 'late', now() + interval '1 hour', NULL, NULL),
			(1, gen_random_uuid(), 'ready', now(), NULL, NULL),
			(1, gen_random_uuid(), 'taken', now() + interval '1 hour', gen_random_uuid(), NULL),
			(1, gen_random_uuid(), 'behind', NULL, NULL, NULL),
			(1, gen_random_uuid(), 'parked', NULL, NULL, now())`)
	tb.exec(`INSERT INTO attempt_journal (consumer_id, message_id) VALUES (1, gen_random_uuid())`)
	tb.dead(a0, "permanent", bytesSent)
	tb.dead(b1, "permanent", bytesSent)
	tb.exec(`UPDATE dead_letters SET state = 'discarded', resolved_at = now() WHERE message_text = $1`, id(b1))
	require.Equal(t, backlog{delayed: 1, stored: 4, suspected: 1, undecided: 1}, current())

	require.NoError(t, s.fixLate(t.Context()))
	require.Equal(t, backlog{stored: 5, suspected: 1, undecided: 1}, current())
	var fixed string
	require.NoError(t, tb.Pool.QueryRow(t.Context(), `SELECT message FROM mended`).Scan(&fixed))
	require.Equal(t, "late", fixed)
}
