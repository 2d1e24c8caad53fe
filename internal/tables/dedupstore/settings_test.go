package dedupstore_test

import (
	"context"
	"crypto/rand"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/tables/dedupstore"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/pgtest"
	"github.com/semel-go/semel/internal/testkit/services"
)

func someSettings() dedupstore.Settings {
	return dedupstore.Settings{
		Workers: 8, PoolSize: 10, PoolNeeded: 12,
		Retention: 14 * 24 * time.Hour, HandlerTimeout: 1500 * time.Millisecond, MaxPayload: 16 << 20,
		Ordering: "strict", TooOld: "run",
		RetryAttempts: 8, RetryMaxAge: 36 * time.Hour, DeadLetterRetention: -1,
	}
}

func TestSettings(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t) // with the consumers billing and shipping
	want := someSettings()

	require.NoError(t, b.store.NoteSettings(t.Context(), b.Pool, "shipping", want))

	got, err := b.store.LoadSettings(t.Context(), b.Pool)
	require.NoError(t, err)
	require.Len(t, got, 2)
	require.Equal(t, dedupstore.ConsumerSettings{Consumer: "billing"}, got[0], "billing has recorded no settings")
	require.Equal(t, "shipping", got[1].Consumer)
	require.Equal(t, want, got[1].Settings)
	require.WithinDuration(t, time.Now(), got[1].NotedAt, time.Hour)
	require.Equal(t, []string{`{"too_old": "run", "workers": 8, "ordering": "strict", "pool_size": 10, "retention": 1209600, "max_payload": 16777216, "pool_needed": 12, ` +
		`"retry_max_age": 129600, "retry_attempts": 8, "handler_timeout": 1.5, "dead_letter_retention": -1}`},
		b.strings(t, `SELECT settings::text FROM consumers WHERE settings IS NOT NULL`), "durations are stored in seconds")
}

func TestSettings_RecordedOnChangeAndDaily(t *testing.T) {
	t.Parallel()

	b := setup(t)
	settings := someSettings()
	// The version of the row tells whether it was written.
	note := func() []string {
		t.Helper()
		require.NoError(t, b.store.NoteSettings(t.Context(), b.Pool, "shipping", settings))
		return b.strings(t, `SELECT ctid::text FROM consumers WHERE name = 'shipping'`)
	}
	first := note()
	require.Equal(t, first, note())

	settings.Workers++
	second := note()
	require.NotEqual(t, first, second)

	for _, at := range []string{`now() - interval '25 hours'`, `now() + interval '1 hour'`, `NULL`} {
		b.exec(t, `UPDATE consumers SET settings_at = `+at+` WHERE name = 'shipping'`)
		before := b.strings(t, `SELECT ctid::text FROM consumers WHERE name = 'shipping'`)
		require.NotEqual(t, before, note(), at)
		require.Equal(t, []string{"shipping"}, b.strings(t, `SELECT name FROM consumers WHERE settings_at BETWEEN now() - interval '1 hour' AND now()`), at)
	}

	b.exec(t, `UPDATE consumers SET settings_at = now() - interval '23 hours' WHERE name = 'shipping'`)
	before := b.strings(t, `SELECT ctid::text FROM consumers WHERE name = 'shipping'`)
	require.Equal(t, before, note())
}

func TestSettings_UnregisteredConsumer(t *testing.T) {
	t.Parallel()

	b := setup(t)
	require.NoError(t, b.store.NoteSettings(t.Context(), b.Pool, "unregistered", someSettings()))

	got, err := b.store.LoadSettings(t.Context(), b.Pool)
	require.NoError(t, err)
	require.Equal(t, []dedupstore.ConsumerSettings{{Consumer: "billing"}, {Consumer: "shipping"}}, got)
}

// A consumer can start even if its role may not update the settings.
func TestSettings_Forbidden(t *testing.T) {
	t.Parallel()

	b := setup(t)
	role := pgx.Identifier{"semel_test_" + rand.Text()}.Sanitize()
	b.exec(t, `CREATE ROLE `+role)
	t.Cleanup(func() {
		_, err := b.Pool.Exec(context.WithoutCancel(t.Context()), `DROP OWNED BY `+role+`; DROP ROLE `+role)
		require.NoError(t, err)
	})
	b.exec(t, `GRANT USAGE ON SCHEMA `+pgx.Identifier{b.Schema}.Sanitize()+` TO `+role)
	b.exec(t, `GRANT SELECT, INSERT ON consumers TO `+role)
	conn, err := b.Pool.Acquire(t.Context())
	require.NoError(t, err)
	defer conn.Release()
	_, err = conn.Exec(t.Context(), `SET ROLE `+role)
	require.NoError(t, err)
	defer func() {
		_, err := conn.Exec(t.Context(), `RESET ROLE`)
		require.NoError(t, err)
	}()

	require.NoError(t, b.store.NoteSettings(t.Context(), conn, "shipping", someSettings()))

	got, err := b.store.LoadSettings(t.Context(), conn)
	require.NoError(t, err)
	require.Zero(t, got[1].NotedAt)
}

// Errors other than a missing privilege are returned.
func TestSettings_NoTables(t *testing.T) {
	t.Parallel()

	db := pgtest.New(t)
	nowhere := dedupstore.New("semel_test_nowhere")
	var pg *pgconn.PgError

	err := nowhere.NoteSettings(t.Context(), db.Pool, "shipping", someSettings())
	require.ErrorContains(t, err, `record the settings of consumer "shipping"`)
	require.ErrorAs(t, err, &pg)
	require.Equal(t, "42P01", pg.Code)

	_, err = nowhere.LoadSettings(t.Context(), db.Pool)
	require.ErrorContains(t, err, "load the settings of consumers")
	require.ErrorAs(t, err, &pg)
}

// Under SERIALIZABLE, a concurrent update makes the statement fail.
// NoteSettings retries it.
func TestSettings_ConcurrentUpdate(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	config, err := pgxpool.ParseConfig(b.URL)
	require.NoError(t, err)
	config.ConnConfig.RuntimeParams["default_transaction_isolation"] = "serializable"
	strict, err := pgxpool.NewWithConfig(t.Context(), config)
	require.NoError(t, err)
	t.Cleanup(strict.Close)
	other, err := b.Pool.Begin(t.Context())
	require.NoError(t, err)
	_, err = other.Exec(t.Context(), `UPDATE consumers SET settings = '{"workers": 1}', settings_at = now() WHERE name = 'shipping'`)
	require.NoError(t, err)
	noted := make(chan error)
	go func() { noted <- b.store.NoteSettings(t.Context(), strict, "shipping", someSettings()) }()
	testkit.Await(t, "an update that waits for the lock", func() bool {
		return len(b.strings(t, `SELECT 'waits' FROM pg_stat_activity WHERE wait_event_type = 'Lock' AND application_name = current_setting('application_name')`)) == 1
	})

	require.NoError(t, other.Commit(t.Context()))

	require.NoError(t, <-noted)
	got, err := b.store.LoadSettings(t.Context(), b.Pool)
	require.NoError(t, err)
	require.Equal(t, someSettings(), got[1].Settings)
}

// Unknown fields from a newer release are ignored.
func TestSettings_Newer(t *testing.T) {
	t.Parallel()

	b := setup(t)
	b.exec(t, `UPDATE consumers SET settings = '{"workers": 3, "novelty": {}}', settings_at = now() WHERE name = 'shipping'`)

	got, err := b.store.LoadSettings(t.Context(), b.Pool)
	require.NoError(t, err)
	require.Equal(t, dedupstore.Settings{Workers: 3}, got[1].Settings)
}

// Invalid settings are reported for their consumer and do not affect the
// others.
func TestLoadSettings_ManualEdit(t *testing.T) {
	t.Parallel()

	b := setup(t)
	require.NoError(t, b.store.NoteSettings(t.Context(), b.Pool, "shipping", someSettings()))
	for _, settings := range []string{`[]`, `"14d"`, `{"retention": "14d"}`, `{"retention": 1e300}`, `{"workers": 1.5}`} {
		b.exec(t, `UPDATE consumers SET settings = $1, settings_at = now() WHERE name = 'billing'`, settings)

		got, err := b.store.LoadSettings(t.Context(), b.Pool)

		require.NoError(t, err, settings)
		require.Len(t, got, 2)
		require.ErrorContains(t, got[0].Err, `read the settings of consumer "billing": `, settings)
		require.Zero(t, got[0].Settings, settings)
		require.NoError(t, got[1].Err)
		require.Equal(t, someSettings(), got[1].Settings)
	}
	b.exec(t, `UPDATE consumers SET settings = '{"workers": 3}', settings_at = 'infinity' WHERE name = 'billing'`)
	got, err := b.store.LoadSettings(t.Context(), b.Pool)
	require.NoError(t, err)
	require.Equal(t, 3, got[0].Settings.Workers)
	require.NoError(t, b.store.NoteSettings(t.Context(), b.Pool, "billing", someSettings()))
	got, err = b.store.LoadSettings(t.Context(), b.Pool)
	require.NoError(t, err)
	require.Equal(t, someSettings(), got[0].Settings, "the next start repairs the settings")
}
