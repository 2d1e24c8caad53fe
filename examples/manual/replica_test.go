package manual

import (
	"context"
	"log/slog"
	"sync"
	"testing"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel"
	"github.com/semel-go/semel/internal/testkit"
)

// startReplica runs a service until stop is called or the test ends.
func startReplica(t *testing.T, pool *pgxpool.Pool, consumers ...semel.Consumer) (stop func()) {
	t.Helper()
	service, err := semel.New(pool, semel.Config{Consumers: consumers, Logger: slog.New(slog.DiscardHandler)})
	require.NoError(t, err)
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() { ended <- service.Run(ctx) }()
	stop = sync.OnceFunc(func() {
		cancel()
		require.NoError(t, <-ended)
	})
	t.Cleanup(stop)
	return stop
}

func countRows(t *testing.T, pool *pgxpool.Pool, from string) (n int) {
	t.Helper()
	require.NoError(t, pool.QueryRow(t.Context(), `SELECT count(*) FROM `+from).Scan(&n))
	return n
}

func awaitRows(t *testing.T, pool *pgxpool.Pool, want int, from string) {
	t.Helper()
	testkit.Await(t, from, func() bool { return countRows(t, pool, from) == want })
}
