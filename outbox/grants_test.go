package outbox_test

import (
	"context"
	"crypto/rand"
	"log/slog"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/outbox"
	"github.com/semel-go/semel/schema"
)

// asRole returns a pool for a new user with only the grants of the given role.
// It revokes the default EXECUTE right from PUBLIC.
func (b *testBundle) asRole(t *testing.T, part schema.Role) *pgxpool.Pool {
	t.Helper()
	cfg, err := pgxpool.ParseConfig(b.URL)
	require.NoError(t, err)
	cfg.ConnConfig.User, cfg.ConnConfig.Password = "semel_test_"+strings.ToLower(rand.Text()[:16]), rand.Text()
	role := cfg.ConnConfig.User
	b.exec(t, `CREATE ROLE `+role+` LOGIN PASSWORD '`+cfg.ConnConfig.Password+`'`)
	t.Cleanup(func() {
		_, err := b.Pool.Exec(context.WithoutCancel(t.Context()), `DROP OWNED BY `+role+`; DROP ROLE `+role)
		require.NoError(t, err)
	})
	b.exec(t, `REVOKE EXECUTE ON ALL FUNCTIONS IN SCHEMA `+pgx.Identifier{b.Schema}.Sanitize()+` FROM PUBLIC`)
	var sql strings.Builder
	require.NoError(t, schema.Grants(&sql, b.Schema, part, role))
	b.exec(t, sql.String())
	pool, err := pgxpool.NewWithConfig(t.Context(), cfg)
	require.NoError(t, err)
	t.Cleanup(pool.Close)
	return pool
}

// The output of semel migrate grants is sufficient for a relay and for a
// writing application.
func TestGrants(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	application, operator := b.asRole(t, schema.Application), b.asRole(t, schema.Operator)
	var broken atomic.Bool
	broken.Store(true)
	cfg := quick()
	cfg.Schema, cfg.Logger = b.Schema, slog.New(slog.DiscardHandler)
	relay, err := outbox.NewRelay(b.asRole(t, schema.Relay), &recorder{answer: refusing("1", &broken, errNo)}, cfg)
	require.NoError(t, err)
	ctx, stop := context.WithCancel(t.Context())
	done := make(chan error, 1)
	go func() { done <- relay.Run(ctx) }()

	require.NoError(t, pgx.BeginFunc(t.Context(), application, func(tx pgx.Tx) error {
		return b.writer.Write(t.Context(), tx, order("1", 1), order("2", 1))
	}))
	require.NoError(t, pgx.BeginFunc(t.Context(), application, func(tx pgx.Tx) error {
		return b.writer.Write(t.Context(), tx, order("3", 1))
	}))
	b.awaitPublished(t, 2)
	require.Eventually(t, func() bool { return relay.Stats().Kinds["order"].Failed > 0 }, deadline, tick)
	broken.Store(false)
	b.awaitPublished(t, 3)
	stop()
	require.NoError(t, <-done)

	_, err = operator.Exec(t.Context(), schema.Qualify(`SELECT * FROM semel.events, semel.relays, semel.relay_leases`, b.Schema))
	require.NoError(t, err)
	_, err = outbox.NewRelay(operator, &recorder{}, cfg)
	require.NoError(t, err)
}

// Run returns an error if the schema or a right is missing.
func TestRelay_Start(t *testing.T) {
	t.Parallel()

	b := setup(t)
	run := func(pool *pgxpool.Pool, schemaName string) error {
		cfg := quick()
		cfg.Schema, cfg.Logger = schemaName, slog.New(slog.DiscardHandler)
		relay, err := outbox.NewRelay(pool, &recorder{}, cfg)
		require.NoError(t, err)
		return relay.Run(t.Context())
	}

	err := run(b.Pool, "no_such_schema")
	require.ErrorIs(t, err, schema.ErrOutdated)
	require.ErrorContains(t, err, "start relay: ")
	require.ErrorContains(t, err, "run `semel migrate up")

	err = run(b.asRole(t, schema.Operator), b.Schema)
	require.ErrorIs(t, err, schema.ErrForbidden)
	require.ErrorContains(t, err, "GRANT UPDATE ON")
}
