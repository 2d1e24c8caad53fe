package sampling

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/testkit/pgtest"
)

// The statistics do not know a new consumer yet. The check after a failover must not read all its records.
func TestPlans_RecordsOfANewConsumer(t *testing.T) {
	t.Parallel()

	db := pgtest.New(t)
	_, err := db.Pool.Exec(t.Context(), `
		INSERT INTO processed_messages (consumer_id, message_id, outcome) SELECT 1, gen_random_uuid(), 1 FROM generate_series(1, 5000);
		ANALYZE processed_messages`)
	require.NoError(t, err)
	var ids string
	require.NoError(t, db.Pool.QueryRow(t.Context(), `SELECT array_agg(gen_random_uuid())::text FROM generate_series(1, 100)`).Scan(&ids))

	for _, mode := range []string{"force_custom_plan", "force_generic_plan"} {
		plan := db.Explain(t, mode, NewBook(db.Schema, "new").sql("records"), `2, '`+ids+`'`)

		_, condition, _ := strings.Cut(plan, "Index Cond:")
		condition, _, _ = strings.Cut(condition, "\n")
		require.Contains(t, condition, "message_id", plan)
	}
}
