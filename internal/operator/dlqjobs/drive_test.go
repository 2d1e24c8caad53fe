package dlqjobs_test

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"
	"golang.org/x/sync/errgroup"

	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/operator/dlqjobs"
	"github.com/semel-go/semel/internal/tables/inboxstore"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/services"
)

var errCrash = errors.New("the process died")

// crashing ends its driver at a chosen COMMIT, before or after the server has executed it.
type crashing struct {
	inboxstore.DB
	commits   int
	committed bool
}

func (c *crashing) BeginTx(ctx context.Context, options pgx.TxOptions) (pgx.Tx, error) {
	tx, err := c.DB.BeginTx(ctx, options)
	c.commits--
	if c.commits > 0 || err != nil {
		return tx, err
	}
	return crashingTx{tx, c.committed}, nil
}

type crashingTx struct {
	pgx.Tx
	committed bool
}

func (tx crashingTx) Commit(ctx context.Context) error {
	if tx.committed {
		return errors.Join(tx.Tx.Commit(ctx), errCrash)
	}
	return errCrash
}

// A group grows during its replay, and the replaying process restarts (ServiceControl#660, #2040).
// The job keeps its list and replays each letter once, although every one dies again.
func TestDrive_CrashesWhileTheGroupGrows(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	const n = 12
	b := setup(t, nil)
	b.kill(t, 1, n)
	b.work(t)
	id := b.start(t, dlqjobs.Config{Action: dlqjobs.Replay, By: "ann", Rate: 30, MaxFailures: -1})

	crashes := 0
	for ; ; crashes++ {
		_, err := b.store.Drive(t.Context(), &crashing{DB: b.Pool, commits: 2, committed: crashes%2 == 1}, id, nil)
		if err == nil {
			break
		}
		require.ErrorIs(t, err, errCrash)
		b.kill(t, n+1+crashes, n+1+crashes)
		require.Empty(t, b.effects(t))
	}

	require.GreaterOrEqual(t, crashes, 8)
	var want []string
	for letter := 1; letter <= n; letter++ {
		want = append(want, fmt.Sprintf("replay %d ann", letter))
	}
	require.ElementsMatch(t, want, b.decisions(t))
	job, err := b.store.Job(t.Context(), b.Pool, id)
	require.NoError(t, err)
	require.Equal(t, []int64{n, n, n, 0}, []int64{job.Total, job.Started, job.DiedAgain, job.Waiting})
}

func TestDrive_ManyDriversAndSingleReplays(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	const n = 30
	b := setup(t, nil)
	want := b.kill(t, 1, n)
	b.send(t, handler.Stored, "next", "m1", "good")
	b.send(t, handler.Mismatch, "m2", "other", "second")
	b.failure.Store(nil)
	b.work(t)
	id := b.start(t, dlqjobs.Config{Action: dlqjobs.Replay, Rate: 100})

	var all errgroup.Group
	for range 2 {
		all.Go(func() error {
			_, err := b.store.Drive(t.Context(), b.Pool, id, nil)
			return err
		})
	}
	all.Go(func() error {
		for letter := int64(n); letter > 0; letter -= 2 {
			if _, err := b.in.Replay(t.Context(), letter); err != nil && !errors.Is(err, inboxstore.ErrNoDeadLetter) {
				return err
			}
		}
		return nil
	})
	require.NoError(t, all.Wait())

	effects := b.effects(t)
	require.ElementsMatch(t, append(want, "next good", "m2 second"), effects)
	require.Less(t, slices.Index(effects, "m1 bad"), slices.Index(effects, "next good"), "a parked message keeps its place")
	job := b.drive(t, id)
	require.EqualValues(t, n+1, job.Started+job.Refused)
	require.Equal(t, job.Started, job.Handled)
}

// Another decision commits between the job's read and its update.
func TestDrive_GivesWayToAConcurrentDecision(t *testing.T) {
	t.Parallel()

	b := setup(t, nil)
	for _, id := range []string{"m1", "m2", "m3"} {
		b.send(t, handler.Dead, id, "", "bad")
	}
	id := b.start(t, dlqjobs.Config{Action: dlqjobs.Replay})
	var driver errgroup.Group
	require.NoError(t, pgx.BeginFunc(t.Context(), b.Pool, func(tx pgx.Tx) error {
		_, err := tx.Exec(t.Context(), `UPDATE dead_letters SET state = 'discarded', resolved_at = now() WHERE id = 2`)
		driver.Go(func() error {
			_, err := b.store.Drive(t.Context(), b.Pool, id, nil)
			return err
		})
		b.awaitBlocked(t, tx)
		return err
	}))
	require.NoError(t, driver.Wait())

	started, refused, err := b.store.Letters(t.Context(), b.Pool, id)
	require.NoError(t, err)
	require.Equal(t, [][]int64{{1, 3}, {2}}, [][]int64{started, refused})
	b.failure.Store(nil)
	b.work(t)
	require.ElementsMatch(t, []string{"m1 bad", "m3 bad"}, b.effects(t))
}

// A trigger that drops the update looked like a concurrent decision, and the driver repeated its step forever.
func TestDrive_LetterCannotBeChanged(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t, nil)
	b.kill(t, 1, 1)
	b.exec(t, `CREATE FUNCTION keep() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN NULL; END'`)
	b.exec(t, `CREATE TRIGGER keep BEFORE UPDATE ON dead_letters FOR EACH ROW EXECUTE FUNCTION keep()`)
	id := b.start(t, dlqjobs.Config{Action: dlqjobs.Replay})
	ctx, cancel := context.WithTimeout(t.Context(), deadline)
	defer cancel()

	_, err := b.store.Drive(ctx, b.Pool, id, nil)

	require.ErrorContains(t, err, "look for a lock, trigger or policy")
	b.exec(t, `DROP TRIGGER keep ON dead_letters`)
	require.EqualValues(t, 1, b.drive(t, id).Started)
}

// One step holds letters with the same key, without a key, and of two consumers.
func TestDrive_KeepsTheOrderOfAStep(t *testing.T) {
	t.Parallel()

	b := setup(t, nil)
	b.exec(t, `INSERT INTO dead_letters (consumer_id, message_id, reason, key)
		SELECT consumer, gen_random_uuid(), 'permanent', key::bytea
		FROM (VALUES (1, 'a'), (1, NULL), (2, 'a'), (1, 'a'), (1, NULL), (1, 'b'), (1, 'a')) AS l (consumer, key)`)
	sel, err := b.store.Select(t.Context(), b.Pool, dlq.Filter{})
	require.NoError(t, err)
	job, err := b.store.Start(t.Context(), b.Pool, sel, dlqjobs.Config{Action: dlqjobs.Replay, Rate: -1})
	require.NoError(t, err)

	b.drive(t, job.ID)

	var rows []string
	require.NoError(t, b.Pool.QueryRow(t.Context(), `SELECT ARRAY(
		SELECT concat_ws(' ', consumer_id, dead_letter_id, as_text(key), place) FROM inbox_messages ORDER BY consumer_id, seq)`).Scan(&rows))
	require.Equal(t, []string{"1 1 a 1", "1 2 1", "1 4 a 2", "1 5 1", "1 6 b 1", "1 7 a 3", "2 3 a 1"}, rows)
}

func TestDrive_RateStopAndResume(t *testing.T) {
	t.Parallel()

	b := setup(t, nil)
	b.kill(t, 1, 3)
	id := b.start(t, dlqjobs.Config{Action: dlqjobs.Replay, By: "ann", Rate: 1e-4})
	_, err := b.store.Resume(t.Context(), b.Pool, id, "ben")
	require.ErrorIs(t, err, dlqjobs.ErrState)

	job, err := b.store.Drive(t.Context(), b.Pool, id, func(j dlqjobs.Job) {
		if j.Started > 0 && j.State == dlqjobs.Running {
			_, err := b.store.Stop(t.Context(), b.Pool, id, "ben")
			require.NoError(t, err)
		}
	})

	require.NoError(t, err)
	require.Equal(t, []any{dlqjobs.Stopped, dlqjobs.ByOperator, "ben", int64(2)}, []any{job.State, job.Cause, job.StoppedBy, job.Left()})
	b.exec(t, `UPDATE dead_letter_jobs SET rate = -1, next_at = now()`)
	_, err = b.store.Resume(t.Context(), b.Pool, id, "cat")
	require.NoError(t, err)
	require.Equal(t, dlqjobs.Done, b.drive(t, id).State)
	require.ElementsMatch(t, []string{"replay 1 ann", "stop_job 0 ben", "continue_job 0 cat", "replay 2 cat", "replay 3 cat"}, b.decisions(t))
}

func TestDrive_StopsWhenReplaysFail(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	for name, failure := range map[string]error{"Dead": errRefused, "WaitingForARetry": errors.New("try later")} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			b := setup(t, nil)
			b.kill(t, 1, 3)
			b.failure.Store(&failure)
			b.work(t)
			id := b.start(t, dlqjobs.Config{Action: dlqjobs.Replay, Rate: 1e-4, MaxFailures: 1})

			job := b.drive(t, id)

			require.Equal(t, []any{dlqjobs.DieAgain, int64(1), int64(2)}, []any{job.Cause, job.DiedAgain + job.Failing, job.Left()})
			b.failure.Store(nil)
			b.exec(t, `UPDATE dead_letter_jobs SET rate = -1, next_at = now()`)
			_, err := b.store.Resume(t.Context(), b.Pool, id, "ann")
			require.NoError(t, err)
			require.Equal(t, dlqjobs.Done, b.drive(t, id).State, "the old failure is accepted")
		})
	}
}

func TestDrive_Try(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	later := errors.New("try later")
	tests := []struct {
		name        string
		failure     *error
		wait        time.Duration
		prepare     string
		wantCause   dlqjobs.Cause
		wantStarted int64
	}{
		{name: "Handled", wait: time.Hour, wantStarted: 4},
		{name: "Dead", failure: &errRefused, wait: time.Hour, wantCause: dlqjobs.TryFailed, wantStarted: 2},
		{name: "WaitingForARetry", failure: &later, wait: time.Hour, wantCause: dlqjobs.TryFailed, wantStarted: 2},
		{name: "NoConsumer", wait: time.Millisecond, wantCause: dlqjobs.NoConsumer, wantStarted: 2},
		{name: "BehindAnother", wait: time.Millisecond, prepare: `UPDATE inbox_messages SET key_hash = 1`, wantCause: dlqjobs.TryTimeout, wantStarted: 2},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			b := setup(t, nil)
			b.kill(t, 1, 4)
			b.failure.Store(tt.failure)
			if tt.prepare != "" {
				b.exec(t, tt.prepare)
			}
			if tt.wait == time.Hour {
				b.work(t)
			}

			job := b.drive(t, b.start(t, dlqjobs.Config{Action: dlqjobs.Replay, Try: 2, TryWait: tt.wait}))

			require.Equal(t, tt.wantCause, job.Cause)
			require.Equal(t, tt.wantStarted, job.Started)
		})
	}
}

func TestDrive_DiscardAndAssign(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t, nil)
	b.kill(t, 1, 2)
	b.send(t, handler.Stored, "next", "m1", "good")
	b.exec(t, `UPDATE dead_letters SET redacted_at = now(), payload = NULL WHERE id = 2`)

	b.drive(t, b.start(t, dlqjobs.Config{Action: dlqjobs.Assign, By: "ann", Owner: "ben"}))
	job := b.drive(t, b.start(t, dlqjobs.Config{Action: dlqjobs.Discard, By: "ben"}))

	require.Equal(t, []int64{2, 0}, []int64{job.Started, job.Waiting})
	n, err := dlq.NewStore(b.Schema).Count(t.Context(), b.Pool, dlq.Filter{State: dlq.Discarded, Owner: "ben"})
	require.NoError(t, err)
	require.EqualValues(t, 2, n)
	b.work(t)
	require.Equal(t, []string{"next good"}, b.effects(t))
	b.send(t, handler.Duplicate, "m1", "m1", "bad")

	b.failure.Store(nil)
	require.NoError(t, inboxstore.New(b.Schema).Reopen(t.Context(), b.Pool, 1, "cat"))
	require.Equal(t, []string{"next good", "m1 bad"}, b.effects(t))
	require.ElementsMatch(t, []string{"assign 1 ann", "assign 2 ann", "discard 1 ben", "discard 2 ben", "reopen 1 cat"}, b.decisions(t))
}

// A job replayed letters of an unknown type while the route was still missing.
// The replays waited for another process, and the job ended as done without a failure.
func TestDrive_TypeIsStillUnknown(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	for want, cfg := range map[dlqjobs.Cause]dlqjobs.Config{
		dlqjobs.DieAgain:  {Action: dlqjobs.Replay, Rate: 4, MaxFailures: 1},
		dlqjobs.TryFailed: {Action: dlqjobs.Replay, Try: 1, TryWait: time.Hour},
	} {
		t.Run(string(want), func(t *testing.T) {
			t.Parallel()

			b := setup(t, nil)
			b.failure.Store(new(handler.Permanent(handler.ErrUnknownType)))
			b.kill(t, 1, 20)
			b.work(t)

			job := b.drive(t, b.start(t, cfg))

			require.Equal(t, dlqjobs.Stopped, job.State)
			require.Equal(t, want, job.Cause)
			testkit.Await(t, "letters that are open again", func() bool {
				b.exec(t, `UPDATE inbox_messages SET first_failed_at = now() - interval '1 min', ready_at = now() WHERE attempts > 0 AND ready_at > now() AND lease_owner IS NULL`)
				job, err := b.store.Job(t.Context(), b.Pool, job.ID)
				return err == nil && job.DiedAgain == job.Started
			})
		})
	}
}

// A try waits for a paused consumer instead of blaming it, and gets its whole time after the resume.
func TestDrive_TryWaitsForAPausedConsumer(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t, nil)
	want := b.kill(t, 1, 4)
	b.failure.Store(nil)
	consumers := inboxstore.New(b.Schema)
	_, err := consumers.Pause(t.Context(), b.Pool, "shipping", "ann", "")
	require.NoError(t, err)
	id := b.start(t, dlqjobs.Config{Action: dlqjobs.Replay, Try: 2, TryWait: time.Hour})
	driveUntilTried := func() {
		t.Helper()
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		job, err := b.store.Drive(ctx, b.Pool, id, func(j dlqjobs.Job) {
			if j.Started == 2 {
				cancel()
			}
		})
		require.Equal(t, dlqjobs.Running, job.State)
		require.Error(t, err)
	}

	driveUntilTried()
	b.exec(t, `UPDATE dead_letter_jobs SET next_at = next_at - interval '2 hours'`)
	driveUntilTried()
	_, err = consumers.Resume(t.Context(), b.Pool, "shipping", "ann")
	require.NoError(t, err)
	driveUntilTried()

	b.work(t)
	require.Equal(t, dlqjobs.Done, b.drive(t, id).State)
	require.ElementsMatch(t, want, b.effects(t))
}

// seemsToRun inserts the record of a process that reports to be running, but handles nothing. A consumer
// looks like that for a while after it was killed.
const seemsToRun = `INSERT INTO activity_processes (id, consumer_id, name, started_at, seen_at)
	VALUES (gen_random_uuid(), consumer_id('shipping'), 'host/1', now(), now() + interval '1 h')`

// Only results can stop a job, and queued replays cannot be withdrawn. So the job runs at most two seconds
// of its rate ahead of the results. Replays that wait behind a key or in a backlog do not hold it up.
func TestDrive_BoundsReplaysWithoutAResult(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	tests := []struct {
		name        string
		cfg         dlqjobs.Config
		meanwhile   string
		wantStarted int64
	}{
		{name: "TwoSecondsOfTheRate", cfg: dlqjobs.Config{Rate: 10, MaxFailures: 2}, wantStarted: 20},
		{name: "MaxFailuresIsMore", cfg: dlqjobs.Config{Rate: 10, MaxFailures: 22}, wantStarted: 22},
		{name: "BehindAKey", cfg: dlqjobs.Config{Rate: 10}, meanwhile: `UPDATE inbox_messages SET ready_at = NULL WHERE dead_letter_id <= 3 AND parked_at IS NULL`, wantStarted: 23},
		{name: "InABacklog", cfg: dlqjobs.Config{Rate: 10}, meanwhile: `UPDATE inbox_messages SET waits_for = 'psp' WHERE dead_letter_id <= 4 AND parked_at IS NULL`, wantStarted: 24},
		{name: "NoRate", cfg: dlqjobs.Config{Rate: -1}, wantStarted: 30},
		{name: "NeverStops", cfg: dlqjobs.Config{Rate: 10, MaxFailures: -1}, wantStarted: 30},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			b := setup(t, nil)
			b.kill(t, 1, 30)
			b.exec(t, seemsToRun)
			tt.cfg.Action = dlqjobs.Replay
			ctx, cancel := context.WithTimeout(t.Context(), deadline)
			defer cancel()
			checksAtBound := 0

			job, _ := b.store.Drive(ctx, b.Pool, b.start(t, tt.cfg), func(j dlqjobs.Job) {
				b.exec(t, cmp.Or(tt.meanwhile, `SELECT`))
				if j.Started >= tt.wantStarted {
					checksAtBound++
				}
				if checksAtBound == 4 {
					cancel()
				}
			})

			require.Equal(t, tt.wantStarted, job.Started)
			b.failure.Store(nil)
			b.work(t)
			require.Equal(t, dlqjobs.Done, b.drive(t, job.ID).State, "results let the job go on")
		})
	}
}

// The consumer reports that it is running, but gives no result. The job goes beyond MaxFailures, until an
// operator pauses that consumer.
func TestDrive_WaitsForAPausedConsumer(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t, nil)
	b.kill(t, 1, 30)
	b.exec(t, seemsToRun)
	id := b.start(t, dlqjobs.Config{Action: dlqjobs.Replay, Rate: 10, MaxFailures: 2})
	ctx, cancel := context.WithTimeout(t.Context(), deadline)
	defer cancel()
	var whilePaused []int64

	_, err := b.store.Drive(ctx, b.Pool, id, func(j dlqjobs.Job) {
		if j.Started > 2 {
			b.exec(t, `UPDATE consumers SET paused_at = now()`)
			whilePaused = append(whilePaused, j.Started)
		}
		if len(whilePaused) == 6 {
			cancel()
		}
	})

	require.ErrorIs(t, err, context.Canceled)
	require.Equal(t, whilePaused[1], whilePaused[5], "the first check after the pause notices it")
}
