package pgtest

import (
	"os"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/testkit/services"
)

// NeedFsync prepares a test that expects a healthy server. The embedded PostgreSQL starts
// without fsync, which the doctor reports as a problem. A contributor's own server stays unchanged.
func NeedFsync(tb testing.TB) {
	tb.Helper()
	conn, err := pgx.Connect(tb.Context(), services.Postgres(tb))
	require.NoError(tb, err)
	defer func() { require.NoError(tb, conn.Close(tb.Context())) }()
	isOn := func() (on bool) {
		require.NoError(tb, conn.QueryRow(tb.Context(), `SELECT current_setting('fsync')::bool`).Scan(&on))
		return on
	}
	if isOn() {
		return
	}
	if os.Getenv(services.ShelfVariable) != "1" {
		services.Unsuitable(tb, "this test needs a PostgreSQL with fsync = on")
	}
	for _, sql := range []string{`ALTER SYSTEM SET fsync = on`, `SELECT pg_reload_conf()`} {
		_, err := conn.Exec(tb.Context(), sql)
		require.NoError(tb, err)
	}
	for began := time.Now(); !isOn(); time.Sleep(10 * time.Millisecond) {
		require.Less(tb, time.Since(began), timeout, "the server has not read the setting")
	}
}
