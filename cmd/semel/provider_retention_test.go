package main_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/testkit/pgtest"
)

// The purge and the doctor warn of a retention that is shorter than a webhook provider needs.
func TestProviderRetention_Warnings(t *testing.T) {
	t.Parallel()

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

	require.Regexp(t, `warning +webhook retention, consumer payments: its webhook provider needs 32d`, doctor())
	require.Regexp(t, `ok +webhook retention, consumer payments`, doctor("-retention", "32d"))
	require.NotContains(t, doctor("-consumer", "shipping"), "webhook retention")
}
