package pgtest_test

import (
	"errors"
	"fmt"
	"runtime"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/pgserver"
	"github.com/semel-go/semel/internal/testkit/pgtest"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/schema"
)

func TestMain(m *testing.M) { testkit.VerifyTestMain(m) }

func TestNew(t *testing.T) {
	t.Parallel()
	services.Slow(t)
	one, two := pgtest.New(t), pgtest.New(t)

	require.NotEqual(t, one.Schema, two.Schema)
	require.NoError(t, schema.Check(t.Context(), one.Pool, one.Schema))

	// A plain table lands in the test's own schema, also through the URL.
	_, err := one.Pool.Exec(t.Context(), `CREATE TABLE effects (n int)`)
	require.NoError(t, err)
	child, err := pgx.Connect(t.Context(), one.URL)
	require.NoError(t, err)
	defer func() { require.NoError(t, child.Close(t.Context())) }()
	_, err = child.Exec(t.Context(), `INSERT INTO effects VALUES (1)`)
	require.NoError(t, err)
	require.Equal(t, 1, count(t, one.Pool, "effects"))
	_, err = two.Pool.Exec(t.Context(), `SELECT n FROM effects`)
	require.Error(t, err)

	require.EqualValues(t, 3, one.NewPool(t, 3).Config().MaxConns)
}

func TestNew_DropsItsSchema(t *testing.T) {
	services.Slow(t)
	// Not parallel: the last running test drops the schemas.
	t.Setenv(services.ShelfVariable, "")
	var name string

	tb := run(t, func(tb testing.TB) {
		db := pgtest.New(tb)
		name = db.Schema
		open, err := pgx.Connect(tb.Context(), db.URL) // simulates a killed child process
		require.NoError(tb, err)
		_, err = open.Exec(tb.Context(), `BEGIN; LOCK TABLE processed_messages`)
		require.NoError(tb, err)
	})

	require.Empty(t, tb.errors)
	var left int
	require.NoError(t, pgtest.New(t).Pool.QueryRow(t.Context(), `SELECT count(*) FROM pg_namespace WHERE nspname = $1`, name).Scan(&left))
	require.Zero(t, left)
}

// The last running test gives up its schema, as at the end of a process.
func TestNew_TakesASchemaFromTheShelf(t *testing.T) {
	services.Slow(t)
	// Not parallel: it changes the environment. Its server is private, because other packages use the shelf too.
	t.Setenv(services.PostgresVariable, pgserver.New(t, "").URL())
	t.Setenv(services.ShelfVariable, "1")
	use := func(sql string) (name string) {
		require.Empty(t, run(t, func(tb testing.TB) {
			db := pgtest.New(tb)
			name = db.Schema
			require.Zero(t, count(t, db.Pool, "consumers"))
			_, err := db.Pool.Exec(tb.Context(), sql)
			require.NoError(tb, err)
		}).errors)
		return name
	}

	first := use(`INSERT INTO consumers VALUES (1, 'c')`)
	require.Equal(t, first, use(`CREATE INDEX ON consumers (created_at)`))
	second := use(`SELECT`)
	require.NotEqual(t, first, second, "a changed schema is dropped")

	conn, err := pgx.Connect(t.Context(), services.Postgres(t))
	require.NoError(t, err)
	_, err = conn.Exec(t.Context(), `UPDATE pgtest.shelf SET migrations = 'those of another build'`)
	require.NoError(t, errors.Join(err, conn.Close(t.Context())))
	require.NotEqual(t, second, use(`SELECT`))
}

func TestNew_ReusesOnlyUnchangedSchemas(t *testing.T) {
	services.Slow(t)
	// Not parallel: another test would take the spare schema.
	t.Setenv(services.ShelfVariable, "")
	pgtest.New(t) // spares are kept while a test runs
	for sql, reused := range map[string]bool{
		`CREATE TABLE effects (n serial); INSERT INTO consumers VALUES (1, 'c'); DELETE FROM relay_leases`: true,

		`ALTER TABLE consumers RENAME name TO title`:      false,
		`CREATE INDEX ON consumers (created_at)`:          false,
		`GRANT SELECT ON consumers TO PUBLIC`:             false,
		`DELETE FROM schema_migrations WHERE version = 7`: false,
	} {
		var first *pgtest.DB
		require.Empty(t, run(t, func(tb testing.TB) {
			first = pgtest.New(tb)
			_, err := first.Pool.Exec(tb.Context(), sql)
			require.NoError(tb, err)
		}).errors)

		next := pgtest.New(t)
		require.Equal(t, reused, next.Schema == first.Schema, sql)
		require.Zero(t, count(t, next.Pool, "consumers"))
		require.Equal(t, 64, count(t, next.Pool, "relay_leases"))
	}
}

func TestNew_LockedConnection(t *testing.T) {
	t.Parallel()
	tb := run(t, func(tb testing.TB) {
		_, err := pgtest.New(tb).Pool.Exec(tb.Context(), `SELECT pg_advisory_lock(hashtext(current_schema()))`)
		require.NoError(tb, err)
	})
	require.Contains(t, tb.errors, "advisory locks")
}

func TestNew_LeakedConnection(t *testing.T) {
	t.Parallel()
	services.Slow(t)
	var leaked *pgxpool.Conn
	var pool *pgxpool.Pool
	tb := run(t, func(tb testing.TB) {
		pool = pgtest.New(tb).Pool
		var err error
		leaked, err = pool.Acquire(tb.Context())
		require.NoError(tb, err)
	})
	require.Contains(t, tb.errors, "not returned")
	leaked.Release()
	pool.Close()
}

func TestNew_KeyValueString(t *testing.T) { // changes the environment: not parallel
	pgtest.New(t) // skips without a database
	config, err := pgx.ParseConfig(services.Postgres(t))
	require.NoError(t, err)
	t.Setenv("SEMEL_TEST_DATABASE_URL", fmt.Sprintf("host=%s port=%d user=%s password=%s dbname=%s sslmode=disable",
		config.Host, config.Port, config.User, config.Password, config.Database))

	db := pgtest.New(t)

	_, err = db.Pool.Exec(t.Context(), `CREATE TABLE effects (n int)`)
	require.NoError(t, err)
	require.Zero(t, count(t, db.Pool, db.Schema+".effects"))
}

func count(t *testing.T, pool *pgxpool.Pool, table string) (n int) {
	t.Helper()
	require.NoError(t, pool.QueryRow(t.Context(), `SELECT count(*) FROM `+table).Scan(&n))
	return n
}

// fakeTB records failures without failing the enclosing test.
type fakeTB struct {
	testing.TB
	errors   string
	cleanups []func()
}

// run runs f and then its cleanups, as the testing package does.
func run(t *testing.T, f func(tb testing.TB)) *fakeTB {
	t.Helper()
	services.Postgres(t) // in a plain run, skip the enclosing test
	tb := &fakeTB{TB: t}
	inGoroutine(func() { f(tb) })
	for i := len(tb.cleanups) - 1; i >= 0; i-- {
		inGoroutine(tb.cleanups[i])
	}
	return tb
}

// inGoroutine lets f end by FailNow.
func inGoroutine(f func()) {
	done := make(chan struct{})
	go func() {
		defer close(done)
		f()
	}()
	<-done
}

func (f *fakeTB) Helper()           {}
func (f *fakeTB) Cleanup(fn func()) { f.cleanups = append(f.cleanups, fn) }
func (f *fakeTB) FailNow()          { runtime.Goexit() }
func (f *fakeTB) Errorf(format string, args ...any) {
	f.errors += fmt.Sprintf(format, args...)
}
