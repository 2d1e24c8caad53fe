package doctor_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/operator/doctor"
	"github.com/semel-go/semel/internal/testkit/pgtest"
)

func TestBareIDs(t *testing.T) {
	t.Parallel()

	// Each query returns ids and their fingerprints.
	const (
		bare       = `SELECT 'evt_7', NULL::bigint`
		webhooks   = `SELECT 'stripe:new_' || n, 1 FROM generate_series(1, 5000) AS n`
		sequential = `SELECT '00000000-0000-4000-8000-' || lpad(n::text, 12, '0'), NULL::bigint FROM generate_series(1, 5000) AS n`

		// The sample always has the id lowest. Among the webhooks, it lacks that id with its prefix.
		lowest      = `SELECT '00000000-0000-4000-8000-000000000001', NULL::bigint`
		lowestAgain = `SELECT 'stripe:00000000-0000-4000-8000-000000000001', NULL::bigint`
	)
	tests := []struct {
		name       string
		records    []string
		noWebhooks bool
		hasFetched bool
		want       []doctor.Level
	}{
		{name: "Bare", records: []string{bare}, want: []doctor.Level{doctor.Warning}},
		{name: "NoWebhooks", records: []string{bare}, noWebhooks: true},
		{name: "MessagesHaveBareIDs", records: []string{bare, `SELECT 'evt_8', 1`}},
		{name: "OneWasResent", records: []string{bare, lowest, `SELECT 'stripe:evt_7', 1`}, want: []doctor.Level{doctor.Warning}},
		{name: "BesideAFetchedEvent", records: []string{bare}, hasFetched: true, want: []doctor.Level{doctor.Warning}},
		{name: "AmongWebhooks", records: []string{lowest, webhooks}, want: []doctor.Level{doctor.Warning}},
		{name: "AmongWebhooksImportedAgain", records: []string{lowest, webhooks, lowestAgain}},
		{name: "SequentialImportedAgain", records: []string{sequential, lowestAgain}},
	}
	db := pgtest.New(t)
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			_, err := db.Pool.Exec(t.Context(), `INSERT INTO consumers (id, name, provider_retention)
				VALUES (consumer_id($1), $1, CASE WHEN NOT $2 THEN interval '32 days' END)`, tt.name, tt.noWebhooks)
			require.NoError(t, err)
			for _, query := range tt.records {
				_, err = db.Pool.Exec(t.Context(), `INSERT INTO processed_messages (consumer_id, message_id, message_text, fingerprint, outcome)
					SELECT consumer_id($1), message_id(id), nullif(id, message_id(id)::text), fingerprint, 1 FROM (`+query+`) AS r (id, fingerprint)`, tt.name)
				require.NoError(t, err)
			}
			if tt.hasFetched {
				_, err = db.Pool.Exec(t.Context(), `INSERT INTO processed_messages (consumer_id, message_id, message_text, variant, outcome)
					VALUES (consumer_id($1), message_id('stripe:evt_9'), 'stripe:evt_9', 'fetched', 1)`, tt.name)
				require.NoError(t, err)
			}
			tx, err := db.Pool.Begin(t.Context())
			require.NoError(t, err)
			defer func() { require.NoError(t, tx.Rollback(t.Context())) }()
			rowsRead := func() (n int) {
				require.NoError(t, tx.QueryRow(t.Context(), `SELECT seq_tup_read + idx_tup_fetch FROM pg_stat_xact_user_tables
					WHERE relid = 'processed_messages'::regclass`).Scan(&n))
				return n
			}
			before := rowsRead()

			findings := doctor.BareIDs(t.Context(), tx, db.Schema, []doctor.Consumer{{Name: tt.name}})

			require.ElementsMatch(t, tt.want, levels(findings), findings)
			require.Less(t, rowsRead()-before, 2100)
		})
	}
}
