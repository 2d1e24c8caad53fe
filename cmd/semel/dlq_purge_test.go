package main_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/testkit/pgtest"
)

func TestDLQ_Purge(t *testing.T) {
	t.Parallel()

	db := pgtest.New(t)
	deadLetters(t, db)
	_, err := db.Pool.Exec(t.Context(), `UPDATE dead_letters SET last_failed_at = clock_timestamp() - interval '100 days';
		UPDATE dead_letters SET state = 'resolved', redacted_at = NULL, payload = '4111', resolved_at = clock_timestamp() - make_interval(days => id::int * 20) WHERE id > 1;
		INSERT INTO consumers (id, name) VALUES (7, 'billing')`)
	require.NoError(t, err)
	remaining := func() (text string) {
		require.NoError(t, db.Pool.QueryRow(t.Context(), `SELECT string_agg(id || CASE WHEN redacted_at IS NULL THEN '' ELSE ' redacted' END, ', ' ORDER BY id) FROM dead_letters`).Scan(&text))
		return text
	}
	require.Equal(t, "1, 2, 3, 4, 5, 6", remaining())
	const dry = "would delete dead letters that were resolved or discarded more than 90d ago\n" +
		"would delete payload and header values of dead letters that were resolved or discarded more than 50d ago\n"

	r := semel(t, db.URL, "dlq", "purge", "-older", "90d", "-redact-after", "50d", "-schema", db.Schema)
	require.Equal(t, result{dry + "2 to delete\n2 to redact\n", "semel: nothing was done: add -yes to do it\n", 1}, r)
	require.Equal(t, "1, 2, 3, 4, 5, 6", remaining())

	r = semel(t, db.URL, "dlq", "purge", "-older", "90d", "-consumer", "unknown", "-yes", "-schema", db.Schema)
	require.Equal(t, result{"", "semel: no consumer \"unknown\": there are \"billing\", \"shipping\"\n", 1}, r)
	require.Equal(t, "will delete dead letters of consumer \"shipping\" that were resolved or discarded more than 30d ago\n1 deleted\n0 redacted\n",
		mustRun(t, db, "dlq", "purge", "-older", "30d", "-consumer", "shipping", "-yes"))
	require.Equal(t, "1, 3, 4, 5, 6", remaining())

	require.Equal(t, strings.ReplaceAll(dry, "would", "will")+"2 deleted\n2 redacted\n", mustRun(t, db, "dlq", "purge", "-older", "90d", "-redact-after", "50d", "-yes"))
	require.Equal(t, "1, 3 redacted, 4 redacted", remaining())

	require.Equal(t, "will delete payload and header values of dead letters that were resolved or discarded, or are STILL OPEN and last failed, more than 70d ago\n0 deleted\n1 redacted\n",
		mustRun(t, db, "dlq", "purge", "-redact-after", "70d", "-open", "-yes"))
	require.Equal(t, "1 redacted, 3 redacted, 4 redacted", remaining())
	require.JSONEq(t, `{"deleted": 2, "redacted": 0}`, mustRun(t, db, "dlq", "purge", "-older", "70d", "-open", "-yes", "-json", "-batch", "1"))
	require.Equal(t, "3 redacted", remaining())
}

// The dry run did not say whether a purge would delete two letters or two million.
// It now counts them, and the purge that follows changes exactly as many.
func TestDLQ_PurgeCountsInADryRun(t *testing.T) {
	t.Parallel()

	tests := []struct {
		name, flags       string
		deleted, redacted int
	}{
		{name: "Delete", flags: "-older 25d", deleted: 16},
		{name: "Redact", flags: "-redact-after 25d", redacted: 8},
		{name: "Both", flags: "-older 35d -redact-after 15d", deleted: 8, redacted: 8},
		{name: "Open", flags: "-older 35d -open", deleted: 24},
		{name: "Consumer", flags: "-older 25d -consumer billing", deleted: 8},
		{name: "Nothing", flags: "-older 400d -open"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			// There is a letter for each combination of consumer, state, age, redaction and a row in the inbox.
			s := newShop(t)
			s.exec(t, `INSERT INTO consumers (id, name) VALUES (1, 'billing'), (2, 'shipping')`)
			s.exec(t, `INSERT INTO dead_letters (consumer_id, message_id, reason, state, last_failed_at, resolved_at, redacted_at, owner)
				SELECT consumer, gen_random_uuid(), 'permanent', state, now() - interval '100 days',
					CASE WHEN state IN ('resolved', 'discarded') THEN now() - make_interval(days => days) END, redacted_at, owner
				FROM generate_series(1, 2) AS consumer, unnest('{open,replaying,resolved,discarded}'::text[]) AS state, generate_series(10, 40, 10) AS days,
					unnest(ARRAY[now(), NULL]) AS redacted_at, unnest('{inbox,ann}'::text[]) AS owner`)
			s.exec(t, `INSERT INTO inbox_messages (consumer_id, message_id, dead_letter_id)
				SELECT consumer_id, message_id, id FROM dead_letters WHERE owner = 'inbox'`)
			args := strings.Fields("dlq purge -json " + tt.flags)

			dry := s.semel(t, args...)

			require.Equal(t, 1, dry.code)
			require.JSONEq(t, fmt.Sprintf(`{"to_delete": %d, "to_redact": %d}`, tt.deleted, tt.redacted), dry.stdout, dry.stderr)
			require.JSONEq(t, fmt.Sprintf(`{"deleted": %d, "redacted": %d}`, tt.deleted, tt.redacted), mustRun(t, s.db, append(args, "-yes")...))
		})
	}
}
