package outbox_test

import (
	"context"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/pgserver"
	"github.com/semel-go/semel/internal/testkit/pgtest"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/outbox"
	"github.com/semel-go/semel/schema"
)

// Two replicas serve 200 tenants. The pool of one becomes so slow that each statement waits
// about five seconds, and then it stalls for longer than a short lease. No lease may move.
func TestTenants_KeepLeasesUnderOverload(t *testing.T) {
	t.Parallel()
	services.Long(t)

	const tenants = 200
	server := pgserver.New(t, "fsync = off")
	var delay atomic.Int64
	var stall sync.RWMutex
	newPool := func(prepare func(context.Context, *pgx.Conn) (bool, error)) *pgxpool.Pool {
		config, err := pgxpool.ParseConfig(server.URL())
		require.NoError(t, err)
		config.MaxConns, config.PrepareConn, config.ConnConfig.StatementCacheCapacity = 4, prepare, 20*tenants
		pool, err := pgxpool.NewWithConfig(t.Context(), config)
		require.NoError(t, err)
		t.Cleanup(pool.Close)
		return pool
	}
	healthy, slow := newPool(nil), newPool(func(context.Context, *pgx.Conn) (bool, error) {
		stall.RLock()
		defer stall.RUnlock()
		time.Sleep(time.Duration(delay.Load()))
		return true, nil
	})
	own, log := newPool(nil), &testkit.Log{}
	all := make([]*testBundle, tenants)
	for i := range all {
		all[i] = &testBundle{DB: &pgtest.DB{Pool: own, Schema: fmt.Sprint("tenant", i)}}
		_, err := schema.Up(t.Context(), own, all[i].Schema, 0)
		require.NoError(t, err)
	}
	for _, b := range all {
		for _, pool := range []*pgxpool.Pool{healthy, slow} {
			require.NoError(t, b.relayOn(t, pool, &recorder{}, outbox.RelayConfig{Logger: log.Logger(slog.LevelWarn)}).Ready(t.Context()))
		}
	}
	for _, b := range all {
		b.awaitLeases(t, 32, 32)
	}
	epochs := func() (sum int) {
		for _, b := range all {
			sum += query[int](t, b, `SELECT sum(epoch)::int FROM semel.relay_leases`)
		}
		return sum
	}
	before := epochs()

	delay.Store(int64(60 * time.Millisecond))
	time.Sleep(20 * time.Second)
	failures := log.Lines("relay cannot renew its leases")
	stall.Lock()
	time.Sleep(15 * time.Second)
	delay.Store(0)
	stall.Unlock()

	require.Equal(t, before, epochs())
	require.Empty(t, failures)
}
