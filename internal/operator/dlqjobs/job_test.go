package dlqjobs_test

import (
	"context"
	"errors"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/operator/dlqjobs"
	"github.com/semel-go/semel/internal/tables/inboxstore"
	"github.com/semel-go/semel/internal/testkit/services"
)

// A job that ended before its replays left their results uncounted for 30 days.
// Each overview of the console then looked up all its letters again.
func TestJobs_StoreLateResults(t *testing.T) {
	t.Parallel()

	const n = 150
	b := setup(t, nil)
	b.exec(t, `INSERT INTO dead_letters (consumer_id, message_id, reason)
		SELECT consumer_id('shipping'), gen_random_uuid(), 'permanent' FROM generate_series(1, 150)`)
	require.EqualValues(t, n, b.drive(t, b.start(t, dlqjobs.Config{Action: dlqjobs.Replay, Rate: -1})).Waiting)
	b.exec(t, `UPDATE dead_letters SET state = 'resolved', resolved_at = now() WHERE id > 1`)

	for range 2 {
		jobs, err := b.store.Jobs(t.Context(), b.Pool, dlqjobs.JobFilter{})
		require.NoError(t, err)
		require.Equal(t, []int64{n - 1, 1}, []int64{jobs[0].Handled, jobs[0].Waiting})
	}

	var uncounted int
	require.NoError(t, b.Pool.QueryRow(t.Context(), `SELECT count(*) FROM dead_letter_job_results`).Scan(&uncounted))
	require.Equal(t, 1, uncounted)
}

// counting adds up the items of jobs that its transactions read.
type counting struct {
	inboxstore.DB
	items int64
}

type countingTx struct {
	pgx.Tx
	db *counting
}

func (c *counting) BeginTx(ctx context.Context, options pgx.TxOptions) (pgx.Tx, error) {
	tx, err := c.DB.BeginTx(ctx, options)
	if err != nil {
		return nil, err
	}
	return countingTx{tx, c}, c.add(ctx, tx, -1) // the server may still count earlier transactions
}

func (tx countingTx) Commit(ctx context.Context) error {
	return errors.Join(tx.db.add(ctx, tx, 1), tx.Tx.Commit(ctx))
}

func (c *counting) add(ctx context.Context, tx pgx.Tx, sign int64) error {
	var n int64
	err := tx.QueryRow(ctx, `SELECT seq_tup_read + idx_tup_fetch FROM pg_stat_xact_user_tables WHERE relid = 'dead_letter_job_items'::regclass`).Scan(&n)
	c.items += sign * n
	return err
}

// The statistics do not know a new job. Each step and each check then read its whole list.
func TestDrive_ReadsOnlyItsStep(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t, nil)
	b.exec(t, `INSERT INTO dead_letters (consumer_id, message_id, reason, state)
		SELECT consumer_id('shipping'), gen_random_uuid(), 'permanent', 'open' FROM generate_series(1, 1000)`)
	id := b.start(t, dlqjobs.Config{Action: dlqjobs.Replay, Try: 20, Rate: -1, MaxFailures: -1})
	db := &counting{DB: b.Pool}

	job, err := b.store.Drive(t.Context(), db, id, func(dlqjobs.Job) {
		b.exec(t, `UPDATE dead_letters SET state = 'open' WHERE state = 'replaying'`)
	})

	require.NoError(t, err)
	require.EqualValues(t, 20, job.DiedAgain)
	require.Less(t, db.items, int64(500))
}
