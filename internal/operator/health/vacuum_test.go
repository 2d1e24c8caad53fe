package health_test

import (
	"fmt"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/operator/health"
	"github.com/semel-go/semel/internal/testkit/pgserver"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/schema"
)

// A forgotten snapshot kept every dead row for hours, and semel check passed.
// The operator's role may not see when the transaction of another role began.
func TestRead_OldSnapshot(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	ctx, server := t.Context(), pgserver.New(t, "fsync = off\nautovacuum = off")
	connect := func() *pgx.Conn {
		conn, err := pgx.Connect(ctx, server.URL()+"&search_path=semel")
		require.NoError(t, err)
		t.Cleanup(func() { _ = conn.Close(ctx) })
		return conn
	}
	exec := func(conn *pgx.Conn, sql string) {
		_, err := conn.Exec(ctx, sql)
		require.NoError(t, err)
	}
	admin, dump, operator := connect(), connect(), connect()
	_, err := schema.Up(ctx, admin, "semel", 0)
	require.NoError(t, err)
	exec(admin, `INSERT INTO consumers (id, name) VALUES (1, 'shipping'); CREATE ROLE operator IN ROLE pg_read_all_data`)
	exec(operator, `SET ROLE operator`)
	holder := func() string {
		state := health.NewStore("semel").Read(ctx, operator)
		require.Empty(t, state.Unread)
		require.Positive(t, state.Vacuum.Age)
		return state.Vacuum.Holder
	}
	rewrite := func(minutes int) { // each minute by a transaction of its own, as a consumer does
		exec(admin, fmt.Sprintf(`DO $$ BEGIN FOR n IN 1..%d LOOP
			UPDATE activity_figures SET handled = 1 WHERE minute = (SELECT max(minute) FROM activity_figures) - (n - 1) * interval '1 minute';
			COMMIT; END LOOP; END $$`, minutes))
	}

	exec(dump, `BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT 1`)
	exec(admin, `INSERT INTO activity_figures (consumer_id, minute) SELECT 1, now() - n * interval '1 minute' FROM generate_series(0, 200) AS n`)
	require.Empty(t, holder(), "restored rows prove no age")
	exec(dump, `ROLLBACK; BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT 1`)
	rewrite(100)
	require.Empty(t, holder())
	rewrite(125)
	require.Equal(t, fmt.Sprint("session ", dump.PgConn().PID()), holder())
	exec(dump, `ROLLBACK`)
	require.Empty(t, holder())
}

// Vacuum was held up until the server refused all writes. No check had warned of it.
func TestJudge_Vacuum(t *testing.T) {
	t.Parallel()

	require.Empty(t, judged(t, &health.State{Vacuum: health.Vacuum{Database: "shop", Age: 999_999_999}}))
	require.Equal(t, []string{"wraparound!"}, judged(t, &health.State{Vacuum: health.Vacuum{Database: "shop", Age: 1_000_000_000}}))
	require.Equal(t, []string{"old_snapshot!"}, judged(t, &health.State{Vacuum: health.Vacuum{Holder: "session 7"}}))
}
