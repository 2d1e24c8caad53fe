package main_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/testkit/pgtest"
	"github.com/semel-go/semel/internal/testkit/services"
)

// The purge and the doctor warn of a retention that is shorter than a webhook provider needs.
func TestProviderRetention_Warnings(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	db := pgtest.New(t)
	_, err := db.Pool.Exec(t.Context(), `
		INSERT INTO consumers (id, name, provider_retention, settings, settings_at) VALUES
			(consumer_id('payments'), 'payments', '32 days', '{"retention": 1209600}', now()),
			(consumer_id('shipping'), 'shipping', NULL, '{"retention": 1209600}', now())`)
	require.NoError(t, err)
	purge := func(args ...string) string {
		return semel(t, db.URL, append([]string{"inbox", "purge", "-schema", db.Schema}, args...)...).stderr
	}
	doctor := func(args ...string) string {
		return semel(t, db.URL, append([]string{"doctor", "-schema", db.Schema}, args...)...).stdout
	}

	const warning = `warning: the webhook provider of consumer "payments" needs its records for 32d`
	require.Contains(t, purge("-older", "14d"), warning)
	require.Contains(t, purge("-older", "14d", "-consumer", "payments", "-yes"), warning)
	require.Empty(t, purge("-older", "14d", "-consumer", "shipping", "-yes"))
	require.Empty(t, purge("-older", "32d", "-yes"))

	require.Regexp(t, `warning +webhook retention, consumer "payments": its webhook provider requires ids to be kept for 32d`, unwrapped(doctor()))
	require.Regexp(t, `ok +webhook retention, consumer "payments"`, doctor("-retention", "32d"))
	require.NotContains(t, doctor("-consumer", "shipping"), "webhook retention")
}

// The nightly purge applied one age to all consumers, and cron read no warning.
// A webhook that was resent on day 20 ran twice.
func TestInboxPurge_ObeysEachRetention(t *testing.T) {
	t.Parallel()

	db := pgtest.New(t)
	_, err := db.Pool.Exec(t.Context(), `
		INSERT INTO consumers (id, name, provider_retention, settings) VALUES
			(consumer_id('paddle'), 'paddle', '92 days', '{"retention": 1209600}'),
			(consumer_id('default'), 'default', NULL, '{"retention": 1209600}'),
			(consumer_id('long'), 'long', '15 days', '{"retention": 2592000}'),
			(consumer_id('forever'), 'forever', '32 days', '{"retention": -1}'),
			(consumer_id('unknown'), 'unknown', '32 days', NULL);
		INSERT INTO processed_messages (consumer_id, message_id, outcome, processed_at)
		SELECT id, gen_random_uuid(), 1, now() - days * interval '1 day' FROM consumers, unnest('{10,20,40,100}'::int[]) AS days`)
	require.NoError(t, err)

	preview := semel(t, db.URL, "inbox", "purge", "-schema", db.Schema).stdout
	require.Contains(t, preview, `would delete the records of messages that consumer "paddle" handled more than 92d ago`)
	require.Contains(t, preview, `would keep the records of consumer "unknown"`)
	require.JSONEq(t, `{"deleted": 1}`, mustRun(t, db, "inbox", "purge", "-consumer", "paddle", "-yes", "-json"))
	require.JSONEq(t, `{"deleted": 5}`, mustRun(t, db, "inbox", "purge", "-yes", "-json"))

	var kept map[string]int
	require.NoError(t, db.Pool.QueryRow(t.Context(), `
		SELECT jsonb_object_agg(name, (SELECT count(*) FROM processed_messages WHERE consumer_id = c.id)) FROM consumers AS c`).Scan(&kept))
	require.Equal(t, map[string]int{"paddle": 3, "default": 1, "long": 2, "forever": 4, "unknown": 4}, kept)
}
