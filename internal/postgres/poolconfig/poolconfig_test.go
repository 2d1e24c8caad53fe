package poolconfig_test

import (
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/postgres/poolconfig"
)

func TestFailover_New2(t *testing.T) {
	t.Parallel()

	tests := []struct {
		name, url   string
		wantChooses bool
	}{
		{name: "URL", url: "postgres://db1,db2/shop?target_session_attrs=read-write&connect_timeout=3&pool_max_conns=5", wantChooses: true},
		{name: "OnlyAddresses", url: "hostaddr=127.0.0.1,127.0.0.1 port=1,2 target_session_attrs=primary connect_timeout=3", wantChooses: true},
		{name: "AnyServer", url: "host=db1 target_session_attrs=any connect_timeout=3"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			pool, err := pgxpool.New2(t.Context(), tt.url, pgxpool.Options{}) // it never connects
			require.NoError(t, err)
			defer pool.Close()

			timeout, chooses := poolconfig.Failover(pool.Config())

			require.Equal(t, 3*time.Second, timeout)
			require.Equal(t, tt.wantChooses, chooses)
		})
	}
}
