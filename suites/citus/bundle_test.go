package citus_test

import (
	"context"
	"crypto/rand"
	"log/slog"
	"os"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/postgres/layout"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/schema"
)

// testBundle is Semel's schema on the coordinator, and a second one with the distributed
// tables effects and orders. Neither has a unique key that could hide a double.
type testBundle struct {
	schema string
	pool   *pgxpool.Pool
	log    *testkit.Log
}

// variable skips the test without that variable, also in CI, where no registry offers Citus.
func variable(t *testing.T, name string) string {
	t.Helper()
	value := os.Getenv(name)
	if value == "" {
		t.Skipf("%s is not set: see suites/citus", name)
	}
	return value
}

// setup returns a bundle without the set-up for Citus. The tests do not run in parallel,
// because they share a cluster that one of them crashes.
func setup(t *testing.T) *testBundle {
	t.Helper()
	b := &testBundle{schema: "semel_" + strings.ToLower(rand.Text()[:12]), log: &testkit.Log{}}
	b.pool = b.newPool(t, pgx.ReadCommitted)
	t.Cleanup(func() {
		for _, name := range []string{b.schema + "_app", b.schema} {
			_, err := b.pool.Exec(context.Background(), `DROP SCHEMA IF EXISTS `+name+` CASCADE`)
			require.NoError(t, err)
		}
	})
	require.GreaterOrEqual(t, b.count(t, `SELECT count(*) FROM pg_dist_node WHERE groupid <> 0 AND isactive`), 2, "workers")
	_, err := schema.Up(t.Context(), b.pool, b.schema, 0)
	require.NoError(t, err)
	b.exec(t, `CREATE SCHEMA `+b.schema+`_app`)
	for _, table := range []string{"effects", "orders"} {
		b.exec(t, `CREATE TABLE `+table+` (id text NOT NULL)`)
		b.exec(t, `SELECT create_distributed_table('`+table+`', 'id', shard_count => 4, colocate_with => 'none')`)
	}
	return b
}

func (b *testBundle) newPool(t *testing.T, level pgx.TxIsoLevel) *pgxpool.Pool {
	t.Helper()
	config, err := pgxpool.ParseConfig(variable(t, "CITUS_URL"))
	require.NoError(t, err)
	config.MaxConns = 20
	config.ConnConfig.RuntimeParams["search_path"] = b.schema + "_app"
	config.ConnConfig.RuntimeParams["default_transaction_isolation"] = string(level)
	pool, err := pgxpool.NewWithConfig(context.Background(), config)
	require.NoError(t, err)
	t.Cleanup(pool.Close)
	return pool
}

func (b *testBundle) applySetup(t *testing.T) {
	t.Helper()
	_, err := b.pool.Exec(t.Context(), layout.CitusSetup(b.schema))
	require.NoError(t, err)
}

// exec runs a statement in which "semel." stands for the bundle's schema.
func (b *testBundle) exec(t *testing.T, sql string) {
	t.Helper()
	_, err := b.pool.Exec(t.Context(), schema.Qualify(sql, b.schema))
	require.NoError(t, err)
}

func (b *testBundle) count(t *testing.T, sql string, args ...any) (n int) {
	t.Helper()
	require.NoError(t, b.pool.QueryRow(t.Context(), schema.Qualify(sql, b.schema), args...).Scan(&n))
	return n
}

func (b *testBundle) inbox(t *testing.T, pool *pgxpool.Pool, consumer string, h handler.Func, cfg inbox.Config) *inbox.Inbox {
	t.Helper()
	cfg.Schema, cfg.Logger = b.schema, b.log.Logger(slog.LevelWarn)
	in, err := inbox.New(pool, consumer, h, cfg)
	require.NoError(t, err)
	return in
}

func effect(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
	_, err := tx.Exec(ctx, `INSERT INTO effects VALUES ($1)`, msg.ID)
	return err
}

// background runs a part until stop is called, or the test ends.
func background(t *testing.T, run func(context.Context) error) (stop func()) {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan struct{})
	var err error
	go func() {
		defer close(ended)
		err = run(ctx)
	}()
	stop = func() {
		cancel()
		<-ended
		require.NoError(t, err)
	}
	t.Cleanup(stop)
	return stop
}
