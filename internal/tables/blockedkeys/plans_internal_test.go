package blockedkeys

import (
	"os"
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/testkit/pgtest"
	"github.com/semel-go/semel/internal/testkit/services"
)

// The search for blocked keys must not scan the waiting rows. SEMEL_TEST_WAITING sets their number.
func TestPlans_BlockedKeys(t *testing.T) {
	t.Parallel()
	services.Long(t)

	waiting := 200_000
	if n, err := strconv.Atoi(os.Getenv("SEMEL_TEST_WAITING")); err == nil {
		waiting = n
	}
	db := pgtest.New(t)
	for _, statement := range []string{
		// Two consumers. Half of the rows have a key, one key per 100 rows. A few
		// rows are ready; the others are behind or delayed.
		`INSERT INTO inbox_messages (consumer_id, message_id, key_hash, place, ready_at, payload)
		SELECT n % 2, lpad(to_hex(n), 32, '0')::uuid, CASE WHEN n % 10 < 5 THEN n / 100 END, n,
			CASE WHEN n % 10 >= 5 OR n % 100 = 0 THEN clock_timestamp() + make_interval(secs => n - 100) END, '\x00'
		FROM generate_series(1, ` + strconv.Itoa(waiting) + `) AS n`,
		`ANALYZE inbox_messages`,
	} {
		_, err := db.Pool.Exec(t.Context(), statement)
		require.NoError(t, err)
	}

	for _, mode := range []string{"force_custom_plan", "force_generic_plan"} {
		plan := db.Explain(t, mode, NewFinder(db.Schema).sql("list"), `0, '5 min', 10000, 20`)

		require.NotContains(t, plan, "Seq Scan on inbox_messages", mode)
		require.NotContains(t, plan, "Sort Key: i.", mode)
		require.Contains(t, plan, "inbox_messages_consumer_id_ready_at_idx", mode)
		require.Contains(t, plan, "inbox_messages_consumer_id_key_hash_seq_idx", mode)
	}
}
