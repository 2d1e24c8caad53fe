package doctor_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/internal/operator/doctor"
	"github.com/semel-go/semel/internal/tables/callstore"
	"github.com/semel-go/semel/internal/testkit/pgtest"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/schema"
)

// handled inserts the record of a message with the given age in days.
func handled(t *testing.T, db *pgtest.DB, consumer, id string, outcome, days int) {
	t.Helper()
	exec(t, db, `INSERT INTO processed_messages (consumer_id, message_id, message_text, outcome, processed_at)
		VALUES (consumer_id($1), message_id($2), $2, $3, now() - make_interval(days => $4))`, consumer, id, outcome, days)
}

func TestPurges(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	const overdue = "it has not purged for a day, and has records older than 15d"
	tests := []struct {
		name      string
		retention time.Duration
		setup     func(t *testing.T, db *pgtest.DB)
		want      doctor.Level
		found     string
	}{
		{name: "Empty", retention: 14 * day, want: doctor.OK, found: "no record is overdue"},
		{name: "Forever", retention: -1, want: doctor.OK, found: "purging is off", setup: func(t *testing.T, db *pgtest.DB) {
			handled(t, db, "shipping", "old", 1, 400)
		}},
		{name: "Young", retention: 14 * day, want: doctor.OK, found: "no record is overdue", setup: func(t *testing.T, db *pgtest.DB) {
			handled(t, db, "shipping", "young", 1, 14)
			handled(t, db, "billing", "old", 1, 30)
		}},
		{name: "Never", retention: 14 * day, want: doctor.Warning, found: overdue, setup: func(t *testing.T, db *pgtest.DB) {
			handled(t, db, "shipping", "old", 1, 16)
		}},
		{name: "Recent", retention: 14 * day, want: doctor.OK, found: "in the last day", setup: func(t *testing.T, db *pgtest.DB) {
			handled(t, db, "shipping", "old", 1, 16)
			exec(t, db, `UPDATE consumers SET purging_at = now() - interval '23 hours'`)
		}},
		{name: "NotForADay", retention: 14 * day, want: doctor.Warning, found: overdue, setup: func(t *testing.T, db *pgtest.DB) {
			handled(t, db, "shipping", "old", 1, 16)
			exec(t, db, `UPDATE consumers SET purging_at = now() - interval '25 hours'`)
		}},
		{name: "MustStay", retention: 14 * day, want: doctor.OK, found: "no record is overdue", setup: func(t *testing.T, db *pgtest.DB) {
			handled(t, db, "shipping", "stored", 4, 30)
			handled(t, db, "shipping", "dead", 5, 30)
			handled(t, db, "shipping", "mismatch", 1, 30)
			exec(t, db, `INSERT INTO dead_letters (consumer_id, message_id, reason) VALUES (consumer_id('shipping'), message_id('dead'), 'exhausted')`)
			exec(t, db, `INSERT INTO dead_letters (consumer_id, message_id, reason, fingerprint) VALUES (consumer_id('shipping'), message_id('mismatch'), 'mismatch', 1)`)
		}},
		{name: "Decided", retention: 14 * day, want: doctor.Warning, found: overdue, setup: func(t *testing.T, db *pgtest.DB) {
			handled(t, db, "shipping", "dead", 5, 30)
			exec(t, db, `INSERT INTO dead_letters (consumer_id, message_id, reason, state, resolved_at) VALUES (consumer_id('shipping'), message_id('dead'), 'exhausted', 'discarded', now())`)
		}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			db := pgtest.New(t)
			require.NoError(t, dedup.NewStore(db.Schema).Register(t.Context(), db.Pool, "shipping"))
			if tt.setup != nil {
				tt.setup(t, db)
			}
			_, conn := role(t, db, "", schema.Operator)

			findings := doctor.Purges(t.Context(), conn, db.Schema, withRetention(tt.retention))

			require.Len(t, findings, 1)
			require.Equal(t, tt.want, findings[0].Level, findings[0].Found)
			require.Contains(t, findings[0].Found, tt.found)
			if tt.want == doctor.Warning {
				require.Contains(t, findings[0].Do, "semel inbox purge -yes")
			}
		})
	}
}

func TestPurges_Forbidden(t *testing.T) {
	t.Parallel()

	db := pgtest.New(t)
	_, conn := role(t, db, "", schema.Relay)

	findings := doctor.Purges(t.Context(), conn, db.Schema, withRetention(14*day))
	require.Equal(t, doctor.NotChecked, findings[0].Level)
	require.False(t, findings[0].Failed)
	require.Contains(t, findings[0].Found, "permission denied")

	require.NoError(t, conn.Close(t.Context()))
	findings = doctor.Purges(t.Context(), conn, db.Schema, withRetention(14*day))
	require.Equal(t, doctor.NotChecked, findings[0].Level)
	require.True(t, findings[0].Failed, "a closed connection fails the check")
}

// The doctor asked for a purge of records that a call with an unknown outcome keeps.
// It warns only if a purge deletes a record, and that purge clears the warning.
func TestPurges_AgreesWithThePurge(t *testing.T) {
	t.Parallel()

	db := pgtest.New(t)
	_, conn := role(t, db, "", schema.Operator)
	level := func() doctor.Level {
		return doctor.Purges(t.Context(), conn, db.Schema, withRetention(14*day))[0].Level
	}
	for state, kept := range map[callstore.State]bool{callstore.Started: true, callstore.Unknown: true, callstore.Done: false, callstore.Failed: false, callstore.Ready: false} {
		handled(t, db, "shipping", state.String(), 3, 30)
		exec(t, db, `INSERT INTO calls (consumer_id, message_id, step, state, idempotency_key)
			VALUES (consumer_id('shipping'), message_id($1), 'charge', $2, 'key')`, state.String(), int(state))
		require.Equal(t, kept, level() == doctor.OK, state)

		deleted, err := dedup.NewStore(db.Schema).Purge(t.Context(), db.Pool, 14*day, dedup.PurgeConfig{})

		require.NoError(t, err)
		require.Equal(t, kept, deleted == 0, state)
		require.Equal(t, doctor.OK, level(), state)
	}
}
