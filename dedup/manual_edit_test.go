package dedup_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/handler"
)

// A record with an implausible date has an unknown age. The purge keeps it,
// because deleting it could run the message twice.
func TestPurge_ImplausibleDates(t *testing.T) {
	t.Parallel()

	b := setupPurge(t)
	for _, at := range []string{"-infinity", "0044-03-15 BC", "0001-01-01", "infinity", "20000-01-01"} {
		b.add(t, "shipping", at, 1, 40)
		b.exec(t, `UPDATE processed_messages SET processed_at = $1::text::timestamptz WHERE message_text = $1`, at)
		b.exec(t, `INSERT INTO key_versions (consumer_id, key_id, key, message_id, version, known_from, updated_at)
			VALUES (consumer_id('shipping'), message_id($1), '', message_id($1), 1, 1, $1::timestamptz)`, at)
	}
	b.add(t, "shipping", "old", 1, 40)
	b.exec(t, `INSERT INTO key_versions (consumer_id, key_id, key, message_id, version, known_from, updated_at)
		VALUES (consumer_id('shipping'), message_id('old'), '', message_id('old'), 1, 1, now() - interval '40 days')`)

	for what, purge := range map[string]func() (int64, error){
		"messages": func() (int64, error) { return b.store.Purge(t.Context(), b.Pool, month, dedup.PurgeConfig{}) },
		"versions": func() (int64, error) {
			return b.store.PurgeVersions(t.Context(), b.Pool, month, dedup.PurgeConfig{})
		},
	} {
		deleted, err := purge()
		require.NoError(t, err, what)
		require.Equal(t, int64(1), deleted, what)
	}
	require.Len(t, b.left(t), 5)
}

// A manually edited gap count must not overflow. A failing statement would
// count as an outage and block all messages of the consumer.
func TestVersionGuard_ExtremeGapCount(t *testing.T) {
	t.Parallel()

	for _, gaps := range []string{"9223372036854775807", "-9223372036854775808"} {
		t.Run(gaps, func(t *testing.T) {
			t.Parallel()

			b := setupGuard(t)
			h := b.store.VersionGuard(dedup.GuardConfig{Kind: dedup.OneKind, CountGaps: true})(recordRun)
			b.requireOutcome(t, h, 2, handler.Processed)
			setGaps := func() {
				_, err := b.Pool.Exec(t.Context(), `UPDATE key_versions SET gaps = `+gaps)
				require.NoError(t, err)
			}
			setGaps()
			b.requireOutcome(t, h, 9, handler.Processed)
			setGaps()
			b.requireOutcome(t, h, 5, handler.Superseded)

			require.Equal(t, int64(9), b.entity(t).Version)
		})
	}
}
