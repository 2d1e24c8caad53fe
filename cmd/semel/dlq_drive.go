package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/inbox/repair"
)

// stopTimeout bounds the work after an interruption.
const stopTimeout = 10 * time.Second

// replayCodes returns the exit codes of the commands that may drive a replay.
func replayCodes() exitCodes {
	return exitCodes{
		zero: "all chosen dead letters were changed; a replayed message can still fail again",
		one:  "-yes is missing, a dead letter was not changed, the job has stopped or met too many failures, or the command failed",
	}
}

// driveJob drives a job to its end and reports it. An interruption stops the job, so
// that no other process continues it.
func (c *invocation) driveJob(ctx context.Context, conn *pgx.Conn, job repair.Job, by string, asJSON bool) error {
	if job.Action == repair.Replay {
		c.notePauses(ctx, conn, c.consumerOf(ctx, conn, job.Filter))
	}
	jobs, line := repair.NewStore(c.schema), newProgressLine(c.stderr)
	driven, err := jobs.Drive(ctx, conn, job.ID, func(j repair.Job) { line.print(jobProgress(&j)) })
	line.clear()
	switch {
	case err == nil:
		return c.reportJob(ctx, conn, driven, asJSON)
	case ctx.Err() == nil:
		return fmt.Errorf("%w; to continue: semel dlq resume %d -yes", err, job.ID)
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), stopTimeout)
	defer cancel()
	return c.withDatabase(ctx, func(conn *pgx.Conn) error { // the interruption may have closed the first connection
		job, err := jobs.Stop(ctx, conn, job.ID, by)
		if err != nil && !errors.Is(err, repair.ErrState) {
			return err
		}
		return c.reportJob(ctx, conn, job, asJSON)
	})
}

func jobProgress(j *repair.Job) string {
	part := float64(j.Total-j.Left()) / float64(max(j.Total, 1))
	text := fmt.Sprintf("%s %d of %d started", bar(part, barWidth), j.Started, j.Total)
	if j.Action == repair.Replay {
		text += ": " + jobResults(j)
	}
	if j.Trying {
		text += " (try)"
	}
	return text
}

// jobResults summarizes the started replays. It omits the rare results if they are zero.
func jobResults(j *repair.Job) string {
	text := fmt.Sprintf("%d handled, ", j.Handled)
	if j.Superseded > 0 {
		text += fmt.Sprintf("%d superseded by newer ones, ", j.Superseded)
	}
	if j.Skipped > 0 {
		text += fmt.Sprintf("%d skipped by their handler, ", j.Skipped)
	}
	text += fmt.Sprintf("%d failed again, %d waiting", j.DiedAgain, j.Waiting)
	if j.Failing > 0 {
		text += fmt.Sprintf(" (%d to be retried)", j.Failing)
	}
	return text
}

// reportJob prints the results of an ended job. It returns an error unless the job changed all its letters.
func (c *invocation) reportJob(ctx context.Context, conn *pgx.Conn, j repair.Job, asJSON bool) error {
	started, refused, err := repair.NewStore(c.schema).Letters(ctx, conn, j.ID)
	if err != nil {
		return err
	}
	stopped := whyStopped(&j)
	if asJSON {
		objects := make([]object, len(refused))
		for i, id := range refused {
			objects[i] = object{"id": id, "why": c.whyRefused(ctx, conn, id, i < bulkPage)}
		}
		out := object{
			"job": j.ID, "chosen": j.Total, "begun": started, "refused": objects, "stopped": stopped != nil,
			"handled": j.Handled, "superseded": j.Superseded, "skipped": j.Skipped, "died_again": j.DiedAgain, "waiting": j.Waiting,
		}
		out.putText("cause", string(j.Cause))
		err = writeJSON(c.stdout, out)
	} else {
		did := string(j.Action) + "ed"
		if j.Action == repair.Replay {
			did = "queued for replay: " + jobResults(&j)
		}
		fmt.Fprintf(c.stdout, "\n%d of %d %s\n", j.Started, j.Total, did)
		for _, id := range refused[:min(len(refused), bulkShown)] {
			fmt.Fprintf(c.stdout, "%d is unchanged: %s\n", id, printable(c.whyRefused(ctx, conn, id, true)))
		}
		if j.Waiting > j.Failing {
			c.printWaiting(j.Filter.Consumer)
		}
	}
	if j.Refused > 0 {
		err = errors.Join(err, fmt.Errorf("%d of %d dead letters were not changed", j.Refused, j.Total))
	}
	return errors.Join(stopped, err)
}

// whyRefused reads the letter only if exact is set, because a job may refuse millions.
func (c *invocation) whyRefused(ctx context.Context, conn *pgx.Conn, id int64, exact bool) string {
	if exact {
		l, err := dlq.NewStore(c.schema).Load(ctx, conn, id)
		if err == nil && !isOpenWithPayload(l) {
			return whyNot(l)
		}
	}
	return "it was redacted, purged or decided meanwhile"
}

// whyStopped returns nil for a job that ended well.
func whyStopped(j *repair.Job) error {
	var why error
	failures := j.DiedAgain + j.Failing
	switch j.Cause {
	case repair.ByOperator:
		why = fmt.Errorf("%s stopped it", cmp.Or(j.StoppedBy, "an operator"))
	case repair.DieAgain:
		why = fmt.Errorf("%w: %d of them", inbox.ErrDieAgain, failures)
	case repair.TryFailed:
		why = fmt.Errorf("%d of the %d tried messages failed again: fix the cause first", failures, j.Started)
	case repair.TryTimeout:
		why = fmt.Errorf("%d of the %d tried messages had no result within %s", j.Waiting, j.Started, j.TryWait)
	case repair.NoConsumer:
		why = fmt.Errorf("no consumer took the tried messages within %s: start one, or check whether it is paused", j.TryWait)
	default:
		if j.MaxFailures > 0 && j.DiedAgain >= int64(j.MaxFailures) {
			return fmt.Errorf("job %d: %w: %d of them", j.ID, inbox.ErrDieAgain, j.DiedAgain)
		}
		return nil
	}
	if j.Left() == 0 {
		return fmt.Errorf("job %d: %w", j.ID, why)
	}
	return fmt.Errorf("job %d: %w\nto continue with the other %d: semel dlq resume %d -yes", j.ID, why, j.Left(), j.ID)
}
