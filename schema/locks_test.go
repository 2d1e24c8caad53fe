package schema_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/schema"
)

// connect returns a connection with a lock_timeout.
func (b *testBundle) connect(t *testing.T, lockTimeout string) *pgx.Conn {
	t.Helper()
	config := b.pool.Config().ConnConfig
	config.RuntimeParams["lock_timeout"] = lockTimeout
	conn, err := pgx.ConnectConfig(t.Context(), config)
	require.NoError(t, err)
	t.Cleanup(func() { _ = conn.Close(context.WithoutCancel(t.Context())) })
	return conn
}

// dump locks a table as pg_dump does, until the test or the returned session's transaction ends.
func (b *testBundle) dump(t *testing.T, table string) *pgx.Conn {
	t.Helper()
	conn := b.connect(t, "0")
	_, err := conn.Exec(t.Context(), schema.Qualify(`SET application_name = pg_dump; BEGIN; LOCK TABLE semel.`+table+` IN ACCESS SHARE MODE`, b.name))
	require.NoError(t, err)
	return conn
}

// upTo migrates the schema to a version.
func (b *testBundle) upTo(t *testing.T, version int) {
	t.Helper()
	_, err := schema.Up(t.Context(), b.pool, b.name, version)
	require.NoError(t, err)
}

// startUp migrates to a version in the background, with a session that has no lock_timeout.
func (b *testBundle) startUp(t *testing.T, version int) (pid int32, ended <-chan error) {
	t.Helper()
	conn, result := b.connect(t, "0"), make(chan error, 1)
	pid = int32(conn.PgConn().PID())
	var running sync.WaitGroup
	running.Go(func() {
		_, err := schema.Up(t.Context(), conn, b.name, version)
		result <- err
	})
	t.Cleanup(running.Wait)
	return pid, result
}

// awaitPause waits until the migration of a session pauses between two attempts.
func (b *testBundle) awaitPause(t *testing.T, pid int32) {
	t.Helper()
	testkit.Await(t, "a pause of the migration", func() bool {
		return query[bool](t, b, `SELECT wait_event IS NOT DISTINCT FROM 'PgSleep' FROM pg_stat_activity WHERE pid = $1`, pid)
	})
}

// script returns the printed SQL between two versions.
func (b *testBundle) script(t *testing.T, from, to int) string {
	t.Helper()
	var sql strings.Builder
	require.NoError(t, schema.Print(&sql, b.name, from, to))
	return sql.String()
}

// A migration waited without limit behind pg_dump, and all claims waited behind
// the migration. Now every migration has a lock_timeout, unless the session has its own.
func TestMigrate_BoundsItsWaits(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	for session, want := range map[string]struct{ run, printed string }{"0": {"100ms", "4s"}, "1h": {"1h", "1h"}} {
		t.Run(session, func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			conn := b.connect(t, session)
			_, err := schema.Up(t.Context(), conn, b.name, 7)
			require.NoError(t, err)
			b.exec(t, `CREATE TABLE semel.seen (lock_timeout text);
				CREATE FUNCTION semel.note() RETURNS trigger LANGUAGE plpgsql
				AS $$ BEGIN INSERT INTO semel.seen VALUES (current_setting('lock_timeout')); RETURN NULL; END $$;
				CREATE TRIGGER note AFTER INSERT OR DELETE ON semel.schema_migrations FOR EACH ROW EXECUTE FUNCTION semel.note()`)

			_, err = schema.Up(t.Context(), conn, b.name, 0)
			require.NoError(t, err)
			_, err = schema.Down(t.Context(), conn, b.name, 7)
			require.NoError(t, err)
			// An attempt that has met autovacuum is repeated with a longer wait.
			require.Equal(t, 2*(schema.Version-7), query[int](t, b, `SELECT count(*) FROM semel.seen
				WHERE lock_timeout::interval BETWEEN $1::text::interval AND $2::text::interval`, want.run, want.printed))
			require.Positive(t, query[int](t, b, `SELECT count(*) FROM semel.seen WHERE lock_timeout = $1`, want.run))
			b.exec(t, `DELETE FROM semel.seen`)
			_, err = conn.Exec(t.Context(), b.script(t, 7, schema.Version)+b.script(t, schema.Version, 7))
			require.NoError(t, err)

			require.Equal(t, 2*(schema.Version-7), query[int](t, b, `SELECT count(*) FROM semel.seen WHERE lock_timeout = $1`, want.printed))
			var after string
			require.NoError(t, conn.QueryRow(t.Context(), `SHOW lock_timeout`).Scan(&after))
			require.Equal(t, session, after)
		})
	}
}

// A migration waited 5 seconds behind pg_dump, held up all writes meanwhile, and failed. Now it steps back
// at once, and succeeds when the dump has ended.
func TestUp_OutlastsADump(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	b.upTo(t, 34)
	dump := b.dump(t, "calls")
	pid, ended := b.startUp(t, 35)

	b.awaitPause(t, pid)

	_, err := b.connect(t, "0").Exec(t.Context(), schema.Qualify(`DELETE FROM semel.calls`, b.name))
	require.NoError(t, err)
	_, err = dump.Exec(t.Context(), `COMMIT`)
	require.NoError(t, err)
	require.NoError(t, <-ended)
}

// Two replicas migrate beside a dump. The second must not take the table's queue while the first
// pauses, or the workers would get no pause at all.
func TestUp_TwoReplicasBesideADump(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	b.upTo(t, 34)
	dump := b.dump(t, "calls")
	first, firstEnded := b.startUp(t, 35)
	b.awaitPause(t, first)
	second, secondEnded := b.startUp(t, 35)
	const waitsForFirst = `SELECT count(*) = 1 FROM pg_locks WHERE pid = $1 AND locktype = 'advisory' AND NOT granted`
	testkit.Await(t, "the second migration", func() bool { return query[bool](t, b, waitsForFirst, second) })

	b.awaitPause(t, first)

	require.True(t, query[bool](t, b, waitsForFirst, second))
	_, err := dump.Exec(t.Context(), `COMMIT`)
	require.NoError(t, errors.Join(err, <-firstEnded, <-secondEnded))
}

// A dump outlasts the migration's patience. The error names its session, and no longer advises a higher
// lock_timeout, with which confirmed calls became unknown.
func TestUp_NamesTheBlockingSession(t *testing.T) {
	t.Parallel()

	tests := []struct {
		name, lockTimeout, table string
		from                     int
	}{
		{name: "OwnLockTimeout", lockTimeout: "10ms", table: "processed_messages", from: 7},
		{name: "MigrationWithItsOwnLoop", lockTimeout: "10ms", table: "calls", from: 8},
		{name: "AfterAMinute", lockTimeout: "0", table: "calls", from: 34},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			if tt.lockTimeout == "0" {
				services.Long(t)
			}

			b := setup(t)
			b.upTo(t, tt.from)
			dump := b.dump(t, tt.table)

			done, err := schema.Up(t.Context(), b.connect(t, tt.lockTimeout), b.name, 0)

			require.Empty(t, done)
			require.ErrorContains(t, err, fmt.Sprintf("apply migration %d", tt.from+1))
			require.ErrorContains(t, err, fmt.Sprintf(`session %d (application "pg_dump"`, dump.PgConn().PID()))
			require.ErrorContains(t, err, "55P03")
			require.NotContains(t, err.Error(), "higher lock_timeout")
		})
	}
}

// Eight workers hold the inbox in turns of 3 seconds, so it is never free. The waits of the migration grow
// until it outlasts them, and no worker waits as long as a call's Grace.
func TestUp_BesideBusyWorkers(t *testing.T) {
	t.Parallel()
	services.Long(t)

	b := setup(t)
	b.upTo(t, 35)
	var workers sync.WaitGroup
	var migrated atomic.Bool
	failures := make([]error, 8)
	for i := range failures {
		conn := b.connect(t, "4900ms")
		workers.Go(func() {
			for !migrated.Load() && failures[i] == nil {
				_, failures[i] = conn.Exec(t.Context(), schema.Qualify(`BEGIN; DELETE FROM semel.inbox_messages; SELECT pg_sleep(3); COMMIT`, b.name))
			}
		})
		time.Sleep(3 * time.Second / 8)
	}

	_, err := schema.Up(t.Context(), b.connect(t, "0"), b.name, 36)

	migrated.Store(true)
	workers.Wait()
	require.NoError(t, errors.Join(err, errors.Join(failures...)))
}

// PostgreSQL cancels autovacuum only for a session that has waited for deadlock_timeout, which is a
// second. So a migration with only short waits would never get its lock.
func TestUp_BesideAutovacuum(t *testing.T) {
	t.Parallel()
	services.Long(t)

	b := setup(t)
	b.upTo(t, 35)
	b.exec(t, `ALTER TABLE semel.inbox_messages SET (autovacuum_vacuum_cost_delay = 100, autovacuum_vacuum_cost_limit = 1);
		INSERT INTO semel.inbox_messages (consumer_id, message_id) SELECT 1, gen_random_uuid() FROM generate_series(1, 100000);
		DELETE FROM semel.inbox_messages`)
	testkit.AwaitEvery(t, "autovacuum", 5*time.Minute, 100*time.Millisecond, func() bool {
		return query[bool](t, b, `SELECT count(*) > 0 FROM pg_stat_progress_vacuum WHERE relid = to_regclass(quote_ident($1) || '.inbox_messages')`, b.name)
	})

	_, err := schema.Up(t.Context(), b.connect(t, "0"), b.name, 36)

	require.NoError(t, err)
}

// A migration holds one table and waits for a second, which a transaction holds that then needs the
// first. If the migration loses that deadlock, it tries again.
func TestUp_AfterADeadlock(t *testing.T) {
	t.Parallel()

	b := setup(t)
	b.upTo(t, 35)
	b.exec(t, `CREATE SEQUENCE semel.tries;
		CREATE FUNCTION semel.collide() RETURNS trigger LANGUAGE plpgsql
		AS $$ BEGIN IF nextval(TG_ARGV[0]::oid::regclass) = 1 THEN RAISE deadlock_detected; END IF; RETURN NULL; END $$`)
	sequence := query[string](t, b, `SELECT to_regclass(quote_ident($1) || '.tries')::oid::text`, b.name)
	b.exec(t, `CREATE TRIGGER collide AFTER INSERT ON semel.schema_migrations FOR EACH ROW EXECUTE FUNCTION semel.collide('`+sequence+`')`)

	done, err := schema.Up(t.Context(), b.connect(t, "0"), b.name, 36)

	require.NoError(t, err)
	require.Len(t, done, 1)
}

// A printed migration gives up, and psql continues with the next ones. They
// refuse to run, or the schema would claim a version whose steps are missing.
func TestPrint_StopsAfterAFailedMigration(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	tests := []struct {
		name           string
		from, next, to int
	}{
		{name: "Up", from: 7, next: 8, to: 9},
		{name: "Down", from: 8, next: 7, to: 6},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			_, err := schema.Up(t.Context(), b.pool, b.name, tt.from)
			require.NoError(t, err)
			b.dump(t, "processed_messages")

			_, err = b.connect(t, "10ms").Exec(t.Context(), b.script(t, tt.from, tt.next))
			require.ErrorContains(t, err, "55P03")
			_, err = b.connect(t, "0").Exec(t.Context(), b.script(t, tt.next, tt.to))

			require.ErrorContains(t, err, "migration 8")
			require.Equal(t, tt.from, query[int](t, b, `SELECT count(*) FROM semel.schema_migrations`))
		})
	}
}

// Migration 18 waits for a step of a job, and a console reads the job's results meanwhile.
// The reader locks the view before its table, so the opposite order was a deadlock.
func TestUp_BesideAReaderOfJobs(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	_, err := schema.Up(t.Context(), b.pool, b.name, 17)
	require.NoError(t, err)
	step, migrator, reader := b.connect(t, "0"), b.connect(t, "1h"), b.connect(t, "0")
	_, err = step.Exec(t.Context(), schema.Qualify(`BEGIN; SELECT FROM semel.dead_letter_job_items`, b.name))
	require.NoError(t, err)
	ended := make(chan error, 2)
	block := func(conn *pgx.Conn, f func() error) {
		pid := int32(conn.PgConn().PID())
		go func() { ended <- f() }()
		testkit.Await(t, "a wait for a lock", func() bool { return query[bool](t, b, `SELECT pg_blocking_pids($1) <> '{}'`, pid) })
	}

	block(migrator, func() error {
		_, err := schema.Up(t.Context(), migrator, b.name, 18)
		return err
	})
	block(reader, func() error {
		_, err := reader.Exec(t.Context(), schema.Qualify(`SELECT FROM semel.dead_letter_job_results`, b.name))
		return err
	})
	_, err = step.Exec(t.Context(), `COMMIT`)

	require.NoError(t, errors.Join(err, <-ended, <-ended))
}

// A step of a bulk job has locked its job, and writes the job's list before it writes the job itself. Migration 38
// must hold neither table while it waits for that step, or the two would wait for each other.
func TestUp_BesideAStepOfAJob(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	b.upTo(t, 37)
	b.dump(t, "dead_letter_jobs, semel.dead_letter_job_items")
	step, migrator := b.connect(t, "10ms"), b.connect(t, "1min")
	_, err := step.Exec(t.Context(), schema.Qualify(`BEGIN; SELECT FROM semel.dead_letter_jobs FOR UPDATE; DELETE FROM semel.dead_letter_job_items`, b.name))
	require.NoError(t, err)
	pid := int32(migrator.PgConn().PID())
	var (
		running      sync.WaitGroup
		migrationErr error
	)
	running.Go(func() { _, migrationErr = schema.Up(t.Context(), migrator, b.name, 38) })
	t.Cleanup(running.Wait)
	testkit.Await(t, "the migration to wait for the step", func() bool {
		return query[bool](t, b, `SELECT count(*) > 0 FROM pg_locks WHERE pid = $1 AND locktype = 'relation' AND NOT granted`, pid)
	})

	_, err = step.Exec(t.Context(), schema.Qualify(`UPDATE semel.dead_letter_jobs SET started = started + 1; COMMIT`, b.name))

	require.NoError(t, err)
	running.Wait()
	require.NoError(t, migrationErr)
}
