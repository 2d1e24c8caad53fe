package schema_test

import (
	"context"
	"errors"
	"strings"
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

// dump locks a table as pg_dump does, until the test ends.
func (b *testBundle) dump(t *testing.T, table string) {
	t.Helper()
	_, err := b.connect(t, "0").Exec(t.Context(), schema.Qualify(`BEGIN; LOCK TABLE semel.`+table+` IN ACCESS SHARE MODE`, b.name))
	require.NoError(t, err)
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

	for session, want := range map[string]string{"0": "5s", "1h": "1h"} {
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
			_, err = conn.Exec(t.Context(), b.script(t, 7, schema.Version)+b.script(t, schema.Version, 7))
			require.NoError(t, err)

			require.Equal(t, 4*(schema.Version-7), query[int](t, b, `SELECT count(*) FROM semel.seen WHERE lock_timeout = $1`, want))
			var after string
			require.NoError(t, conn.QueryRow(t.Context(), `SHOW lock_timeout`).Scan(&after))
			require.Equal(t, session, after)
		})
	}
}

// pg_dump runs during a migration from version 7. The migration gives up, and says why.
func TestUp_BesideADump(t *testing.T) {
	t.Parallel()

	for _, lockTimeout := range services.Sample([]string{"10ms", "0"}, 1) {
		b := setup(t)
		_, err := schema.Up(t.Context(), b.pool, b.name, 7)
		require.NoError(t, err)
		b.dump(t, "processed_messages")
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)

		done, err := schema.Up(ctx, b.connect(t, lockTimeout), b.name, 0)

		cancel()
		require.Empty(t, done)
		require.ErrorContains(t, err, "apply migration 8")
		require.ErrorContains(t, err, "pg_dump")
	}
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
