package dedup_test

import (
	"context"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/jackc/pgx/v5/stdlib"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/tables/dedupstore"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/pgserver"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/schema"
)

// A claim met a record that the standby lacked, and wrote nothing.
// So the caller's COMMIT did not wait, and the failover removed an acknowledged message.
func TestClaim_CommitWaitsForStandbyAfterDuplicate(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	server := pgserver.New(t, "synchronous_standby_names = 'absent'")
	connect := func(url string) *pgxpool.Pool {
		pool, err := pgxpool.New(t.Context(), url)
		require.NoError(t, err)
		t.Cleanup(pool.Close)
		return pool
	}
	local, pool := connect(server.LocalURL()), connect(server.URL())
	_, err := schema.Up(t.Context(), local, schema.Default, 0)
	require.NoError(t, err)
	claim := func(ctx context.Context, pool *pgxpool.Pool) error {
		return pgx.BeginFunc(ctx, pool, func(tx pgx.Tx) error {
			_, err := dedup.Claim(ctx, tx, "shipping", "evt_1")
			return err
		})
	}
	require.NoError(t, claim(t.Context(), local))

	tests := []struct {
		name           string
		claimAndCommit func(context.Context) error
	}{
		{name: "Claim", claimAndCommit: func(ctx context.Context) error { return claim(ctx, pool) }},
		{name: "ClaimSQL", claimAndCommit: func(ctx context.Context) error {
			db := stdlib.OpenDBFromPool(pool)
			defer func() { _ = db.Close() }()
			tx, err := db.BeginTx(ctx, nil)
			if err != nil {
				return err
			}
			if _, err := dedup.ClaimSQL(ctx, tx, "shipping", "evt_1"); err != nil {
				return err
			}
			return tx.Commit()
		}},
		{name: "ClaimMany", claimAndCommit: func(ctx context.Context) error {
			return pgx.BeginFunc(ctx, pool, func(tx pgx.Tx) error {
				entries := []dedup.Entry{{MessageID: dedup.MessageID("evt_1")}}
				_, err := dedupstore.Store{}.ClaimMany(ctx, tx, dedup.ConsumerID("shipping"), entries, handler.Processed)
				return err
			})
		}},
	}
	for _, tt := range tests { // in turn, because they count the waiting commits of one server
		t.Run(tt.name, func(t *testing.T) {
			committed := make(chan error, 1)

			go func() { committed <- tt.claimAndCommit(t.Context()) }()

			testkit.Await(t, "a commit that ends or waits for the standby", func() bool { return len(committed) > 0 || server.Waiting(t) > 0 })
			require.Empty(t, committed)
			server.CancelWaiting(t)
			require.NoError(t, <-committed)
		})
	}
}

// The settings name the pool, so each start records new ones. That write kept a consumer
// from starting while the standby was unavailable.
func TestNoteSettings_DoesNotWaitForTheStandby(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	server := pgserver.New(t, "synchronous_standby_names = 'absent'")
	local, err := pgxpool.New(t.Context(), server.LocalURL())
	require.NoError(t, err)
	t.Cleanup(local.Close)
	_, err = schema.Up(t.Context(), local, schema.Default, 0)
	require.NoError(t, err)
	store := dedupstore.New(schema.Default)
	require.NoError(t, store.Register(t.Context(), local, "shipping"))
	pool, err := pgxpool.New(t.Context(), server.URL())
	require.NoError(t, err)
	t.Cleanup(pool.Close)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()

	require.NoError(t, store.NoteSettings(ctx, pool, "shipping", dedupstore.Settings{Workers: 3}))

	var workers int
	require.NoError(t, local.QueryRow(ctx, `SELECT (settings->>'workers')::int FROM semel.consumers`).Scan(&workers))
	require.Equal(t, 3, workers)

	// The commit of a caller's transaction must still wait.
	tx, err := pool.Begin(ctx)
	require.NoError(t, err)
	defer func() { require.NoError(t, tx.Rollback(ctx)) }()
	require.NoError(t, store.NoteSettings(ctx, tx, "shipping", dedupstore.Settings{Workers: 4}))
	var mode string
	require.NoError(t, tx.QueryRow(ctx, `SHOW synchronous_commit`).Scan(&mode))
	require.Equal(t, "on", mode)
}
