package repair_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/inbox/repair"
)

// A job that ended before its replays left their results uncounted for 30 days.
// Each overview of the console then looked up all its letters again.
func TestJobs_StoreLateResults(t *testing.T) {
	t.Parallel()

	const n = 150
	b := setup(t, nil)
	b.exec(t, `INSERT INTO dead_letters (consumer_id, message_id, reason)
		SELECT consumer_id('shipping'), gen_random_uuid(), 'permanent' FROM generate_series(1, 150)`)
	require.EqualValues(t, n, b.drive(t, b.start(t, repair.Config{Action: repair.Replay, Rate: -1})).Waiting)
	b.exec(t, `UPDATE dead_letters SET state = 'resolved', resolved_at = now() WHERE id > 1`)

	for range 2 {
		jobs, err := b.store.Jobs(t.Context(), b.Pool, repair.JobFilter{})
		require.NoError(t, err)
		require.Equal(t, []int64{n - 1, 1}, []int64{jobs[0].Handled, jobs[0].Waiting})
	}

	var uncounted int
	require.NoError(t, b.Pool.QueryRow(t.Context(), `SELECT count(*) FROM dead_letter_job_results`).Scan(&uncounted))
	require.Equal(t, 1, uncounted)
}
