package manual_test

import (
	"context"
	"testing"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kfake"

	"github.com/semel-go/semel/examples/manual"
	"github.com/semel-go/semel/inbox/inboxtest"
	"github.com/semel-go/semel/internal/testkit"
)

// A reader runs the first snippet of a guide on a database without Semel's tables. Its service creates them.
func TestFirstSnippets_CreateTheTables(t *testing.T) {
	t.Parallel()

	cluster, err := kfake.NewCluster(kfake.NumBrokers(1))
	require.NoError(t, err)
	t.Cleanup(cluster.Close)
	for name, run := range map[string]func(context.Context, *pgxpool.Pool) error{
		"Outbox": func(ctx context.Context, pool *pgxpool.Pool) error {
			return manual.Publish(ctx, pool, cluster.ListenAddrs())
		},
		"Webhooks": func(ctx context.Context, pool *pgxpool.Pool) error {
			return manual.Receive(ctx, pool, "127.0.0.1:0", "whsec_only_for_this_test")
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			db := inboxtest.Database(t)
			_, err := db.Pool.Exec(t.Context(), `DROP SCHEMA semel CASCADE`)
			require.NoError(t, err)

			background(t, func() error { return run(t.Context(), db.Pool) })

			testkit.Await(t, "the tables", func() bool {
				return count(t, db, `pg_tables WHERE schemaname = 'semel' AND tablename = 'outbox_destination'`) == 1
			})
		})
	}
}
