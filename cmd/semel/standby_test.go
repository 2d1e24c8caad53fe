package main_test

import (
	"net/url"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/testkit/pgserver"
	"github.com/semel-go/semel/internal/testkit/services"
)

func TestSynchronousStandby(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	pair := pgserver.StartPair(t, pgserver.PairConfig{})
	require.Zero(t, semel(t, pair.URL(), "migrate", "up").code)

	// A connection string names both servers but no timeout, so a frozen primary stops
	// all work for minutes. The doctor says so, and also what a failover could lose.
	t.Run("Doctor", func(t *testing.T) {
		pair.Primary.Exec(t, `CREATE ROLE limited LOGIN PASSWORD 'limited'`)
		pair.Primary.Exec(t, `REVOKE EXECUTE ON FUNCTION pg_logical_emit_message`+pgserver.Query[string](t, pair.Primary,
			`SELECT '(' || pg_get_function_identity_arguments(oid) || ')' FROM pg_proc WHERE proname = 'pg_logical_emit_message' AND proargtypes[2] = 'text'::regtype`)+` FROM PUBLIC`)
		pair.Primary.Exec(t, `ALTER ROLE limited SET synchronous_commit = remote_write`)
		pair.AwaitReplay(t)
		limited, err := url.Parse(pair.Primary.URL())
		require.NoError(t, err)
		password, _ := limited.User.Password()
		limited.User = url.UserPassword("limited", "limited")
		tests := []struct {
			name, url string
			want      []string
		}{
			{name: "NoTimeouts", url: pair.URL(), want: []string{
				"warning connection string: connect_timeout is not set", "warning connection string: pool_ping_timeout is not set",
				"ok failover: commits wait for a synchronous standby",
			}},
			{name: "PoolParameters", url: pair.URL() + "&pool_ping_timeout=2s&synchronous_commit=local", want: []string{"warning failover: synchronous_commit is local"}},
			{name: "Standby", url: pair.Standby.URL(), want: []string{"warning failover: this server is a standby"}},
			{name: "ReadOnly", url: pair.Primary.URL() + "&default_transaction_read_only=on", want: []string{"warning failover: this connection is read-only"}},
			{name: "LimitedRole", url: limited.String(), want: []string{
				"problem failover: this role lacks EXECUTE on pg_logical_emit_message", "warning failover: ALTER ROLE limited has set synchronous_commit",
			}},
		}
		for _, tt := range tests {
			r := semel(t, tt.url, "doctor")
			for _, want := range tt.want {
				require.Contains(t, oneSpaced(r.stdout), want, "%s: %s", tt.name, r.stderr)
			}
			require.NotContains(t, oneSpaced(r.stdout), "check that the database is reachable", tt.name)
			require.NotContains(t, r.stdout+r.stderr, password, tt.name)
		}
	})

	// The standby is unavailable, and the wait of semel recover -accept is cancelled.
	// The command must not succeed, because a failover would open the loss again.
	t.Run("AcceptLoss", func(t *testing.T) {
		pair.Primary.Exec(t, `INSERT INTO semel.losses (consumer_id, source, lost_since, lost_until) VALUES (1, '', now(), now())`)
		pair.Standby.Stop()

		r := cancellingWaits(t, pair, "recover", "-accept")

		pair.StartStandby(t)
		require.Equal(t, 1, r.code, r.stdout)
		require.Contains(t, r.stderr, "a failover can still undo this change")
	})

	// semel dlq stop has no -yes, and so reported a stop that a failover could undo.
	t.Run("StopJob", func(t *testing.T) {
		pair.Primary.Exec(t, `INSERT INTO semel.dead_letter_jobs
			(action, filter, filter_hash, selection_hash, decided_by, owner, rate, max_failures, try, try_wait, trying)
			VALUES ('replay', '{}', '', '', 'ann', '', 1, 1, 0, '1 minute', false)`)
		pair.Standby.Stop()

		r := cancellingWaits(t, pair, "dlq", "stop", "1", "-by", "ben")

		pair.StartStandby(t)
		require.Equal(t, 1, r.code, r.stdout)
		require.Contains(t, r.stderr, "a failover can still undo this change")
	})

	// The standby is unavailable, and the waits of an import and of its repeat are cancelled.
	// Neither run succeeds, because the failover removes the records and their messages would run again.
	t.Run("Import", func(t *testing.T) {
		pair.Primary.Exec(t, `CREATE TABLE old AS SELECT 'a' AS id`)
		pair.AwaitReplay(t)
		pair.Standby.Stop()
		pair.Primary.Await(t, `SELECT count(*) = 0 FROM pg_stat_replication`)
		require.Contains(t, oneSpaced(semel(t, pair.URL(), "doctor").stdout), "problem failover: no synchronous standby is connected")
		args := []string{"import", "-from", "old", "-id", "id", "-consumer", "shipping", "-yes"}

		for _, want := range []string{"1 imported", "1 skipped: already recorded"} {
			r := cancellingWaits(t, pair, args...)
			require.Contains(t, r.stdout, want, r.stderr)
			require.Equal(t, 1, r.code)
			require.Contains(t, r.stderr, "a failover can still undo this change")
		}

		pair.Failover(t)
		r := semel(t, pair.URL(), args...)
		require.Zero(t, r.code, r.stderr)
		require.Contains(t, r.stdout, "1 imported")
		require.Contains(t, oneSpaced(semel(t, pair.URL(), "doctor").stdout), "not checked failover: synchronous_standby_names is empty")
	})
}

// cancellingWaits runs the program, and cancels each of its waits for the standby.
func cancellingWaits(t *testing.T, pair *pgserver.Pair, args ...string) result {
	t.Helper()
	ended := make(chan result, 1)
	go func() { ended <- semel(t, pair.URL(), args...) }()
	for {
		select {
		case r := <-ended:
			return r
		case <-time.After(20 * time.Millisecond):
			pair.Primary.CancelWaiting(t)
		}
	}
}
