package dlqjobs

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/internal/postgres/pgscan"
	"github.com/semel-go/semel/internal/postgres/sqlstate"
	"github.com/semel-go/semel/internal/tables/deadletters"
	"github.com/semel-go/semel/internal/tables/inboxstore"
)

// A driver alternates between two kinds of transactions, and each locks the job's row first. A step applies
// the job's action to its next letters. A check counts the results of the replays, and decides whether the
// job goes on. All progress is in the database, so several drivers can take turns.

const (
	// maxStep is the most letters in one transaction. Each may hold an advisory lock.
	maxStep = 200

	// stepsPerSecond spreads the letters of one second over several steps: a step starts a tenth of the rate.
	stepsPerSecond = 10

	// checkEvery is the shortest interval between two checks of the results.
	checkEvery = 200 * time.Millisecond

	// maxConflicts is the number of rolled-back steps in a row that ends [Store.Drive].
	// Waits for a lock reach it after about half a minute.
	maxConflicts = 100
)

// Drive advances a job until it is [Done] or [Stopped], and returns it. Both give
// a nil error. Progress, if set, is called up to five times a second and at the end.
//
// Any number of processes may drive a job at once. After a cancellation, an error
// or a crash, the job stays [Running] and the next call continues it. Drive then
// returns the last counts that it read. The error wraps [ErrNoJob] for an unknown id.
// Drive also fails if another session locks the next letter for about half a minute.
func (s Store) Drive(ctx context.Context, db inboxstore.DB, id int64, progress func(Job)) (Job, error) {
	d := driver{store: s, db: db, id: id, size: maxStep}
	if err := d.run(ctx, progress); err != nil {
		return d.job, fmt.Errorf("drive job %d: %w", id, err)
	}
	return d.job, nil
}

// driver is one call of [Store.Drive].
type driver struct {
	store Store
	db    inboxstore.DB
	id    int64
	job   Job

	// size is the most letters in the next step. It shrinks after a conflict.
	size int64

	// conflicts counts the steps in a row that were rolled back.
	conflicts int

	// probing is set while the job queues at most MaxFailures replays: see [driver.watchConsumer].
	// It ends when more replays have succeeded than successes.
	probing   bool
	successes int64

	// ceiling is the value of [Job.Started] at which the job waits for results: see [Config.MaxUnanswered].
	// Each check sets it. It is no count of this driver's steps, so it also holds for several drivers.
	ceiling int64

	drain drain
}

func (d *driver) run(ctx context.Context, progress func(Job)) error {
	var nextCheck time.Time
	for {
		if began := time.Now(); !began.Before(nextCheck) {
			if err := d.check(ctx); err != nil {
				return err
			}
			if progress != nil {
				progress(d.job)
			}
			if d.job.State != Running {
				return nil
			}

			// A check of many waiting replays is slow. The factor limits checks to about a tenth of the time.
			nextCheck = time.Now().Add(max(checkEvery, 10*time.Since(began)))
		}
		step := d.step
		if d.job.CoversMessages() && d.job.Left() == 0 {
			step = d.stepStored
		}
		wait, ended, err := step(ctx)
		if err != nil {
			return err
		}
		if ended {
			nextCheck = time.Time{}
		}
		if wait > 0 {
			select {
			case <-time.After(min(wait, checkEvery)):
			case <-ctx.Done():
				return context.Cause(ctx)
			}
		}
	}
}

// check counts the results so far, and decides from them whether the job or its try ends. The try is the
// first few replays, which must succeed before the others start: see [Config.Try].
func (d *driver) check(ctx context.Context) error {
	var st status
	err := inTx(ctx, d.db, func(tx pgx.Tx) (err error) {
		st, err = d.store.settled(ctx, tx, d.id)
		if err != nil || st.State != Running {
			return err
		}
		if err := d.watchConsumer(ctx, tx, &st.Job); err != nil {
			return err
		}
		state, cause, trying := st.verdict()

		// The empty argument is stopped_by, which is set only if an operator stops the job.
		if _, err = tx.Exec(ctx, d.store.sql("advance"), d.id, string(state), string(cause), "", trying); err != nil {
			return err
		}
		if state != st.State || trying != st.Trying {
			st, err = d.store.status(ctx, tx, d.id)
		}
		return err
	})
	if err == nil {
		d.job = st.Job
	}
	return err
}

// watchConsumer sets d.ceiling and d.probing. Queued replays cannot be withdrawn, and only their results can
// stop a job. So if the consumer is paused, or is not known to take messages when the driver begins, the job
// waits for one success. It does not always wait for one, because an idle worker polls only once a second.
//
// Only a pause is noticed later on: a consumer with ActivityOff never seems to run.
func (d *driver) watchConsumer(ctx context.Context, tx pgx.Tx, job *Job) error {
	if job.MaxUnanswered() == 0 {
		return nil
	}
	heldUp, err := pgscan.One(ctx, tx, pgx.RowTo[int64], d.store.sql("held_up"), d.id)
	if err != nil {
		return err
	}
	d.ceiling = job.Started + job.MaxUnanswered() - max(job.Pending()-heldUp, 0)

	consumer, err := d.store.consumerOf(ctx, tx, job)
	if err != nil {
		return err
	}
	successes, isFirstCheck := job.Handled+job.Superseded, d.job.ID == 0
	if consumer.paused || isFirstCheck && !consumer.takesMessages() {
		d.probing, d.successes = true, successes
	} else if successes > d.successes {
		d.probing = false
	}
	return nil
}

// settle locks a job and adds the results of its ended replays to its counters.
func (s Store) settle(ctx context.Context, tx pgx.Tx, id int64) error {
	_, err := s.lock(ctx, tx, id)
	if err == nil {
		_, err = tx.Exec(ctx, s.sql("settle"), id)
	}
	return err
}

// settled settles a job and returns its status.
func (s Store) settled(ctx context.Context, tx pgx.Tx, id int64) (status, error) {
	if err := s.settle(ctx, tx, id); err != nil {
		return status{}, err
	}
	return s.status(ctx, tx, id)
}

// verdict returns the next state of a running job, the cause if it stops, and whether its try is still
// unfinished. The first case that applies decides.
func (st *status) verdict() (_ State, _ Cause, trying bool) {
	// accepted counts the failures from before an operator resumed the job. They must not stop it again.
	failures := st.Failed() - st.accepted
	allTried := st.Started >= int64(st.Try) || st.Left() == 0
	awaitsTry := st.Trying && allTried // only the results of the try are missing
	tryOverdue := awaitsTry && st.overdue && st.Waiting > 0
	tooManyFailures := st.MaxFailures > 0 && failures >= int64(st.MaxFailures)
	switch {
	case awaitsTry && failures > 0 && (st.Waiting == st.Failing || st.overdue):
		// A replay of the try has failed, and each of the others has ended or failed too, or the time is over.
		return Stopped, TryFailed, true
	case tryOverdue && st.ready == st.Started: // no process has taken any of the replays
		return Stopped, NoConsumer, true
	case tryOverdue:
		return Stopped, TryTimeout, true
	case tooManyFailures && st.Left() > 0 && !awaitsTry:
		return Stopped, DieAgain, st.Trying
	case st.Trying && (!allTried || st.Waiting > 0):
		return Running, "", true
	case st.Left() == 0 && !st.CoversMessages():
		return Done, "", false
	}
	return Running, "", false
}

// position is the part of a locked job that a step needs.
type position struct {
	running bool

	// left counts the letters that the job has not reached.
	left int64

	// untried counts the letters that the try may still start. Without a try, that is all.
	untried int64

	// due is the time until the rate allows the next step.
	due time.Duration

	// lastID is the last letter that the job has reached.
	lastID int64

	// started is [Job.Started].
	started int64

	// room counts the letters that may start before MaxFailures replays have failed or lack a result.
	room int64
}

// lock locks the job's row until tx ends, and returns its position. The statement's last column only changes
// settings of the transaction, so it is not scanned.
func (s Store) lock(ctx context.Context, tx pgx.Tx, id int64) (p position, err error) {
	var micros int64
	err = tx.QueryRow(ctx, s.sql("lock"), id).Scan(&p.running, &p.left, &p.untried, &micros, &p.lastID, &p.started, &p.room, nil)
	if errors.Is(err, pgx.ErrNoRows) {
		err = ErrNoJob
	}
	p.due = time.Duration(micros) * time.Microsecond
	return p, err
}

// step starts the next letters, or returns how long to wait. If ended is true, the job has nothing more to
// start, and the caller checks its state at once.
func (d *driver) step(ctx context.Context) (wait time.Duration, ended bool, err error) {
	err = inTx(ctx, d.db, func(tx pgx.Tx) error {
		p, err := d.store.lock(ctx, tx, d.id)
		n := min(d.size, p.left, p.untried)
		if d.job.Rate > 0 {
			n = min(n, max(1, int64(d.job.Rate/stepsPerSecond)))
		}
		if d.job.MaxUnanswered() > 0 && !d.job.Trying { // a try has its own size
			n = min(n, d.ceiling-p.started)
			if d.probing {
				n = min(n, p.room)
			}
		}
		switch {
		case err != nil:
		case !p.running || p.left <= 0 && !d.job.Trying:
			ended = true
		case n <= 0: // the job waits for results
			wait = checkEvery
		case p.due > 0:
			wait = p.due
		default:
			err = d.startLetters(ctx, tx, &p, n)
		}
		return err
	})
	if isConflict(err) {
		d.conflicts++
		if d.conflicts == maxConflicts {
			return 0, false, fmt.Errorf("could not update the job's next dead letter after %d attempts: look for a lock, trigger or policy: %w", maxConflicts, err)
		}

		// One letter can roll the whole step back. Smaller steps get past the letters before it, and hold fewer
		// locks while they wait.
		d.size = max(1, d.size/8)
		return checkEvery / stepsPerSecond, false, nil
	}
	d.size, d.conflicts = min(2*d.size, maxStep), 0
	return wait, ended, err
}

// isConflict reports whether a step was rolled back because a worker or another decision was in its way.
func isConflict(err error) bool {
	return errors.Is(err, deadletters.ErrChanged) || sqlstate.Is(err, sqlstate.LockTimeout, sqlstate.Deadlock)
}

// startLetters applies the job's action to its next n letters, and moves the job past them. A letter that
// the action has not changed, for example because it is no longer open or has another cause, counts as refused.
func (d *driver) startLetters(ctx context.Context, tx pgx.Tx, p *position, n int64) error {
	s := d.store

	// The statement yield sets lock_timeout, so that the step gives up if another session holds a letter.
	if _, err := tx.Exec(ctx, s.sql("yield"), lockWait.Milliseconds()); err != nil {
		return err
	}
	ids, err := pgscan.All(ctx, tx, pgx.RowTo[int64], s.sql("next"), d.id, p.lastID, n)
	if err != nil {
		return err
	}
	if len(ids) == 0 {
		return fmt.Errorf("%d dead letters are missing from the job's list: stop the job and start a new one", p.left)
	}
	changed, err := s.changeLetters(ctx, tx, &d.job, ids)
	if err != nil {
		return err
	}
	_, err = tx.Exec(ctx, s.sql("pass"), d.id, ids, deadletters.IDs(changed), deadletters.MessageIDs(changed))
	return err
}
