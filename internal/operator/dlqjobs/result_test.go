package dlqjobs_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/operator/dlqjobs"
	"github.com/semel-go/semel/internal/tables/inboxstore"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/schema"
)

// results returns the handled, superseded, skipped, dead and waiting replays of a job.
func (b *testBundle) results(t *testing.T, id int64) []int64 {
	t.Helper()
	job, err := b.store.Job(t.Context(), b.Pool, id)
	require.NoError(t, err)
	return []int64{job.Handled, job.Superseded, job.Skipped, job.DiedAgain, job.Waiting}
}

// A small job read its results from the current state of its letters. After a later
// replay had succeeded, the failed job said that all its messages were handled.
func TestJob_ResultNeverChanges(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t, nil)
	letters := inboxstore.New(b.Schema)
	b.kill(t, 1, 5)
	failed := b.drive(t, b.start(t, dlqjobs.Config{Action: dlqjobs.Replay, Rate: -1})).ID
	b.work(t)
	require.Empty(t, b.effects(t))
	b.failure.Store(nil)

	require.NoError(t, letters.Replay(t.Context(), b.Pool, 1, "ann"))
	require.NoError(t, letters.Discard(t.Context(), b.Pool, 2, "ann"))
	require.NoError(t, b.store.Edit(t.Context(), b.Pool, 3, []byte("good"), "ann"))
	later := b.drive(t, b.start(t, dlqjobs.Config{Action: dlqjobs.Replay, Rate: -1})).ID
	require.Len(t, b.effects(t), 4)

	for _, change := range []string{`SELECT`, `UPDATE dead_letters SET state = 'open', resolved_at = NULL`, `DELETE FROM dead_letters`} {
		b.exec(t, change)
		require.Equal(t, []int64{0, 0, 0, 5, 0}, b.results(t, failed), change)
		require.Equal(t, []int64{2, 0, 0, 0, 0}, b.results(t, later), change)
	}
}

func TestJob_ResultOutlastsRecordAndReopening(t *testing.T) {
	t.Parallel()

	b := setup(t, nil)
	letters := inboxstore.New(b.Schema)
	b.kill(t, 1, 2)
	id := b.drive(t, b.start(t, dlqjobs.Config{Action: dlqjobs.Replay, Rate: -1})).ID
	b.exec(t, `UPDATE dead_letters SET state = 'resolved', resolved_at = now() WHERE id = 1;
		UPDATE processed_messages SET outcome = 2 WHERE message_id = message_id('m1')`)
	require.NoError(t, letters.Discard(t.Context(), b.Pool, 2, "ann"))

	require.NoError(t, letters.Reopen(t.Context(), b.Pool, 2, "ann"))
	b.exec(t, `DELETE FROM processed_messages`)

	require.Equal(t, []int64{0, 1, 1, 0, 0}, b.results(t, id))
}

func TestJob_ResultFromBeforeTheMigration(t *testing.T) {
	t.Parallel()

	const before = 17
	b := setup(t, nil)
	b.kill(t, 1, 2)
	_, err := schema.Down(t.Context(), b.Pool, b.Schema, before)
	require.NoError(t, err)
	b.exec(t, `INSERT INTO dead_letter_jobs (action, state, filter, filter_hash, selection_hash, decided_by, owner, rate, max_failures, try, try_wait, trying,
			total, started, last_id, created_at, ended_at)
		SELECT 'replay', 'done', '{}', '', int4send(n), '', '', 1, 1, 0, '1 s', false, n, n, n, now() - n * interval '1 hour', now() - n * interval '1 hour'
		FROM generate_series(2, 1, -1) AS n;
		INSERT INTO dead_letter_job_items (job_id, letter_id, waiting_as) VALUES (1, 1, message_id('m1')), (1, 2, message_id('m2')), (2, 1, message_id('m1'));
		UPDATE dead_letters SET state = 'resolved', resolved_at = now() WHERE id = 1`)

	_, err = schema.Up(t.Context(), b.Pool, b.Schema, schema.Version)
	require.NoError(t, err)
	require.NoError(t, inboxstore.New(b.Schema).Discard(t.Context(), b.Pool, 2, "ann"))

	require.Equal(t, []int64{0, 0, 0, 2, 0}, b.results(t, 1))
	require.Equal(t, []int64{1, 0, 0, 0, 0}, b.results(t, 2))
}
