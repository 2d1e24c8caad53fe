package dlqjobs_test

import (
	"errors"
	"math"
	"slices"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"
	"golang.org/x/sync/errgroup"

	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/operator/dlqjobs"
	"github.com/semel-go/semel/internal/tables/dlqstore"
	"github.com/semel-go/semel/internal/tables/inboxstore"
)

func TestStart_LeavesOutLaterDeaths(t *testing.T) {
	t.Parallel()

	b := setup(t, nil)
	b.kill(t, 1, 4)
	require.NoError(t, inboxstore.New(b.Schema).Replay(t.Context(), b.Pool, 1, "ben"))
	token := b.selectAll(t).Token() // letters 2 to 4
	b.kill(t, 5, 5)
	outcome, err := b.in.Replay(t.Context(), 1)
	require.NoError(t, err)
	require.Equal(t, handler.Dead, outcome)

	sel, err := dlqjobs.ParseSelection(token)
	require.NoError(t, err)
	job, err := b.store.Start(t.Context(), b.Pool, sel, dlqjobs.Config{Action: dlqjobs.Discard})
	require.NoError(t, err)
	b.drive(t, job.ID)

	started, _, err := b.store.Letters(t.Context(), b.Pool, job.ID)
	require.NoError(t, err)
	require.Equal(t, []int64{2, 3, 4}, started)
}

func TestSelect_TheOldest(t *testing.T) {
	t.Parallel()

	b := setup(t, nil)
	b.kill(t, 1, 4)
	sel, err := b.store.Select(t.Context(), b.Pool, dlq.Filter{Limit: 2})
	require.NoError(t, err)
	require.Equal(t, []int64{2, 2}, []int64{sel.Count, sel.LastID})

	for id := range int64(2) {
		require.NoError(t, inboxstore.New(b.Schema).Discard(t.Context(), b.Pool, id+1, "ben"))
	}
	_, err = b.store.Start(t.Context(), b.Pool, sel, dlqjobs.Config{Action: dlqjobs.Replay})
	require.ErrorIs(t, err, dlqjobs.ErrEmpty, "younger letters do not move up")
}

func TestStart_TwoOperatorsGetOneJob(t *testing.T) {
	t.Parallel()

	b := setup(t, nil)
	b.kill(t, 1, 2)
	selections, cfg := [2]dlqjobs.Selection{b.selectAll(t), b.selectAll(t)}, dlqjobs.Config{Action: dlqjobs.Assign, Owner: "ann"}
	var jobs [2]dlqjobs.Job
	var errs [2]error
	var operators errgroup.Group
	for i := range 2 {
		operators.Go(func() error {
			jobs[i], errs[i] = b.store.Start(t.Context(), b.Pool, selections[i], cfg)
			return errs[i]
		})
	}
	require.ErrorIs(t, operators.Wait(), dlqjobs.ErrStarted)
	require.Equal(t, jobs[0], jobs[1])
	winner := slices.Index(errs[:], nil)

	b.drive(t, jobs[0].ID)
	again, err := b.store.Start(t.Context(), b.Pool, selections[winner], cfg)
	require.ErrorIs(t, err, dlqjobs.ErrStarted, "a form is sent twice")
	require.Equal(t, dlqjobs.Done, again.State)
}

func TestStart_DeletesOldJobs(t *testing.T) {
	t.Parallel()

	b := setup(t, nil)
	b.kill(t, 1, 1)
	cfg := dlqjobs.Config{Action: dlqjobs.Assign}
	old := b.drive(t, b.start(t, cfg))
	b.exec(t, `UPDATE dead_letter_jobs SET ended_at = now() - interval '31 days'`)
	recent := b.drive(t, b.start(t, cfg))
	running := b.start(t, cfg)

	_, err := b.store.Job(t.Context(), b.Pool, old.ID)
	require.ErrorIs(t, err, dlqjobs.ErrNoJob)
	jobs, err := b.store.Jobs(t.Context(), b.Pool, dlqjobs.JobFilter{})
	require.NoError(t, err)
	require.Len(t, jobs, 2)
	require.Equal(t, running, jobs[0].ID)
	jobs, err = b.store.Jobs(t.Context(), b.Pool, dlqjobs.JobFilter{State: dlqjobs.Done})
	require.NoError(t, err)
	require.Equal(t, []dlqjobs.Job{recent}, jobs)
}

func TestStart_Invalid(t *testing.T) {
	t.Parallel()

	for _, cfg := range []dlqjobs.Config{
		{},
		{Action: dlqjobs.Replay, Rate: math.NaN()},
		{Action: dlqjobs.Replay, Rate: 1e-300},
		{Action: dlqjobs.Replay, Try: -1},
		{Action: dlqjobs.Replay, By: "a\nb"},
		{Action: dlqjobs.Replay, Owner: "ann"},
		{Action: dlqjobs.Discard, Try: 5},
	} {
		_, err := dlqjobs.Store{}.Start(t.Context(), nil, dlqjobs.Selection{}, cfg)
		require.ErrorIs(t, err, dlqjobs.ErrInvalid, cfg)
	}
}

func FuzzParseSelection(f *testing.F) {
	at := time.Unix(1, 0).UTC()
	for _, token := range []string{"", "!", "e30", dlqjobs.Selection{At: at, Count: -1}.Token(), dlqjobs.Selection{At: at, Count: 3}.Token()} {
		f.Add(token)
	}
	f.Fuzz(func(t *testing.T, token string) {
		sel, err := dlqjobs.ParseSelection(token)
		if err != nil {
			require.ErrorIs(t, err, dlqjobs.ErrInvalid)
			return
		}
		require.GreaterOrEqual(t, sel.Count, int64(0))
		require.NotZero(t, sel.At)
	})
}

// After the start of a job, one letter is replayed and fails with another error, and one with the same error.
// A copy of the third arrives. No job changes the first, and each changes the third.
func TestDrive_LeavesALetterWithAnotherCause(t *testing.T) {
	t.Parallel()

	tests := []struct {
		name    string
		action  dlqjobs.Action
		byGroup bool
		want    []int64
	}{
		{name: "DiscardGroup", action: dlqjobs.Discard, byGroup: true, want: []int64{2, 3}},
		{name: "ReplayGroup", action: dlqjobs.Replay, byGroup: true, want: []int64{2, 3}},
		{name: "AssignGroup", action: dlqjobs.Assign, byGroup: true, want: []int64{2, 3}},
		{name: "DiscardConsumer", action: dlqjobs.Discard, want: []int64{3}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			b := setup(t, nil)
			b.kill(t, 1, 3)
			sel := b.selectAll(t)
			if tt.byGroup {
				sel.Filter.Group = b.groupOf(t, 1)
			}
			job, err := b.store.Start(t.Context(), b.Pool, sel, dlqjobs.Config{Action: tt.action})
			require.NoError(t, err)
			for id, failure := range map[int64]error{1: handler.Permanent(errors.New("the address is missing")), 2: errRefused} {
				b.failure.Store(&failure)
				outcome, err := b.in.Replay(t.Context(), id)
				require.NoError(t, err)
				require.Equal(t, handler.Dead, outcome)
			}
			b.exec(t, `UPDATE dead_letters SET count = count + 1, last_failed_at = clock_timestamp() WHERE id = 3`)

			remaining, err := b.store.Remaining(t.Context(), b.Pool, job.ID)
			require.NoError(t, err)
			b.drive(t, job.ID)

			started, _, err := b.store.Letters(t.Context(), b.Pool, job.ID)
			require.NoError(t, err)
			require.Equal(t, tt.want, started)
			require.EqualValues(t, len(tt.want), remaining)
		})
	}
}

// A discard has read its letter, and waits for the claim of a replay. That replay fails with another error.
func TestDrive_CauseChangesDuringADiscard(t *testing.T) {
	t.Parallel()

	b := setup(t, nil)
	b.kill(t, 1, 1)
	sel := b.selectAll(t)
	sel.Filter.Group = b.groupOf(t, 1)
	job, err := b.store.Start(t.Context(), b.Pool, sel, dlqjobs.Config{Action: dlqjobs.Discard})
	require.NoError(t, err)
	var driver errgroup.Group
	require.NoError(t, pgx.BeginFunc(t.Context(), b.Pool, func(tx pgx.Tx) error {
		_, err := tx.Exec(t.Context(), `SELECT FROM processed_messages FOR UPDATE;
			UPDATE dead_letters SET errors = '{the address is missing}', last_failed_at = clock_timestamp()`)
		driver.Go(func() (err error) {
			job, err = b.store.Drive(t.Context(), b.Pool, job.ID, nil)
			return err
		})
		b.awaitBlocked(t, tx)
		return err
	}))

	require.NoError(t, driver.Wait())
	require.Equal(t, []int64{0, 1}, []int64{job.Started, job.Refused})
}

func (b *testBundle) groupOf(t *testing.T, letter int64) string {
	t.Helper()
	group, err := dlqstore.New(b.Schema).GroupOf(t.Context(), b.Pool, letter)
	require.NoError(t, err)
	return group
}
