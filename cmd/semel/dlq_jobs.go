package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/cmd/semel/internal/output"
	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/internal/display"
	"github.com/semel-go/semel/internal/operator/actions"
	"github.com/semel-go/semel/internal/operator/dlqjobs"
	"github.com/semel-go/semel/internal/tables/consumerpause"
	"github.com/semel-go/semel/internal/tables/dlqstore"
)

// A job replays, discards or assigns a fixed list of dead letters. Its progress is stored, and it advances
// only while a process, its driver, works on it. Another process can continue the job.

func dlqJobs(c *invocation) runFunc {
	c.needsDatabase()
	limit := c.flags.Int("limit", 20, "maximum number of rows")
	asJSON := c.flags.Bool("json", false, "print JSON")
	return func(ctx context.Context) error {
		if *limit < 1 {
			return c.usage("-limit must be at least 1")
		}
		return c.withSchema(ctx, func(conn *pgx.Conn) error {
			jobs, err := dlqjobs.New(c.schema).Jobs(ctx, conn, dlqjobs.JobFilter{Limit: *limit})
			if err != nil {
				return err
			}
			return printJobs(c.stdout, *asJSON, jobs...)
		})
	}
}

func dlqStop(c *invocation) runFunc {
	c.needsNoYes = true // the command changes the job without -yes, and must still wait for a synchronous standby
	c.needsDatabase()
	c.takesArguments()
	asJSON := c.flags.Bool("json", false, "print JSON")
	name := c.byFlag()
	return func(ctx context.Context) error {
		id, by, err := jobAndOperator(c, *name)
		if err != nil {
			return err
		}
		return c.withSchema(ctx, func(conn *pgx.Conn) error {
			job, err := dlqjobs.New(c.schema).Stop(ctx, conn, id, by)
			if err != nil {
				return err
			}
			return printJobs(c.stdout, *asJSON, job)
		})
	}
}

func dlqResume(c *invocation) runFunc {
	c.needsDatabase()
	c.takesArguments()
	confirmed := c.confirmFlags("bulk operation")
	name := c.byFlag()
	return func(ctx context.Context) error {
		id, by, err := jobAndOperator(c, *name)
		if err != nil {
			return err
		}
		return c.withSchema(ctx, func(conn *pgx.Conn) error {
			jobs := dlqjobs.New(c.schema)
			job, err := jobs.Job(ctx, conn, id)
			switch {
			case err != nil:
				return err
			case job.State == dlqjobs.Done:
				return fmt.Errorf("job %d is done: there is nothing to continue", id)
			case !confirmed.asJSON && job.CoversMessages():
				left, err := jobs.Backlog(ctx, conn, &job)
				if err != nil {
					return err
				}
				if left.Obstacle != "" {
					output.Wrap(c.stdout, "note: ", left.Obstacle)
				}
				fmt.Fprintf(c.stdout, "%s continue to %s those of the remaining %s that have the job's cause:\n",
					willOrWould(confirmed.yes), job.Action, display.Count(left.Total(), "message"))
			case !confirmed.asJSON:
				remaining, err := jobs.Remaining(ctx, conn, id)
				if err != nil {
					return err
				}
				fmt.Fprintf(c.stdout, "%s continue with %d of %d dead letters:\n", willOrWould(confirmed.yes), remaining, job.Total)
			}
			if !confirmed.asJSON || !confirmed.yes {
				if err := printJobs(c.stdout, confirmed.asJSON, job); err != nil {
					return err
				}
			}
			caution, err := actions.NewStore(c.schema).BeforeResumeJob(ctx, conn, &job)
			if err != nil {
				return err
			}
			if job.Drain {
				caution.Warnings = append(caution.Warnings, actions.BeforeDrain("").Warnings...)
			}
			printCaution(c, confirmed, caution)
			if !confirmed.yes {
				return errNotConfirmed
			}
			err = actions.NewStore(c.schema).ResumeJob(ctx, conn, &job, by)
			if errors.Is(err, actions.ErrUnchanged) {
				return fmt.Errorf("job %d was stopped in the meantime, and stays stopped: see \"semel dlq jobs\"", id)
			}
			if err != nil {
				return err
			}
			return driveJob(ctx, c, conn, job, by, confirmed.asJSON)
		})
	}
}

// listDiscarded is semel dlq list -job. It takes only the paging from page.
func listDiscarded(ctx context.Context, c *invocation, conn *pgx.Conn, id int64, page dlq.Filter, columns letterColumns, asJSON bool) error {
	jobs := dlqjobs.New(c.schema)
	if _, err := jobs.Job(ctx, conn, id); err != nil {
		return err
	}
	letters, err := jobs.Discarded(ctx, conn, id, page.Before, page.Limit)
	if err != nil {
		return err
	}
	if asJSON {
		return output.JSON(c.stdout, output.Objects(letters, func(l dlq.Letter) output.Object { return letterObject(&l) }))
	}
	fillRecordedIDs(ctx, conn, c.schema, letters...)
	err = printLetterList(c.stdout, letters, int64(len(letters)), page.Before, columns)
	if len(letters) == page.Limit {
		fmt.Fprintf(c.stdout, "\nthere may be more; continue with -before %d\n", letters[len(letters)-1].ID)
	}
	return err
}

// jobAndOperator validates the one argument, a job's number, and the value of -by.
func jobAndOperator(c *invocation, name string) (id int64, by string, err error) {
	id, err = strconv.ParseInt(firstOf(c.args), 10, 64)
	if err != nil || id < 1 || len(c.args) > 1 {
		return 0, "", c.usage("%s needs one argument, the number of a job: see \"semel dlq jobs\"", c.path)
	}
	by, err = c.operatorName(name)
	return id, by, err
}

func printJobs(w io.Writer, asJSON bool, jobs ...dlqjobs.Job) error {
	switch {
	case asJSON:
		return output.JSON(w, output.Objects(jobs, func(j dlqjobs.Job) output.Object { return jobObject(&j) }))
	case len(jobs) == 0:
		fmt.Fprintln(w, "no jobs")
		return nil
	}
	return jobsTable(w, jobs).Flush()
}

func jobsTable(w io.Writer, jobs []dlqjobs.Job) *output.Table {
	t := output.NewTable(w, "JOB", "ACTION", "STATE", "STARTED", "HANDLED", "FAILED", "FILTER", "BY", "CREATED")
	t.Fit(output.Shares{"STATE": 3, "FILTER": 3, "BY": 1})
	for i := range jobs {
		j := &jobs[i]
		t.Row(j.ID, j.Action, jobState(j), fmt.Sprintf("%d/%d", j.Started, j.Total), j.Handled, j.Failed(), filterText(j), j.By, output.Time(j.CreatedAt))
	}
	return t
}

func jobState(j *dlqjobs.Job) string {
	switch {
	case j.State == dlqjobs.Stopped:
		return "stopped: " + string(j.Cause)
	case j.Interrupted:
		return "interrupted"
	}
	return string(j.State)
}

// filterText returns the selection of a job in the form of command-line flags.
func filterText(j *dlqjobs.Job) string {
	var flags []string
	f := &j.Filter
	for _, flag := range [][2]string{{"group", cmp.Or(f.Group, j.Retrying)}, {"consumer", f.Consumer}, {"reason", string(f.Reason)}, {"type", f.Type}, {"owner", f.Owner}, {"search", j.Search}} {
		if flag[1] != "" {
			flags = append(flags, "-"+flag[0]+" "+flag[1])
		}
	}
	if f.Unowned {
		flags = append(flags, "-unowned")
	}
	if f.Limit > 0 {
		flags = append(flags, "-limit "+strconv.Itoa(f.Limit))
	}
	if j.Drain {
		flags = append(flags, "-drain")
	}
	return strings.Join(flags, " ")
}

func jobObject(j *dlqjobs.Job) output.Object {
	o := output.Object{
		"id": j.ID, "action": j.Action, "state": j.State, "filter": filterText(j), "trying": j.Trying,
		"total": j.Total, "started": j.Started, "refused": j.Refused, "handled": j.Handled, "superseded": j.Superseded,
		"skipped": j.Skipped, "died_again": j.DiedAgain, "waiting": j.Waiting, "failing": j.Failing,
	}
	if j.Rate > 0 {
		o["rate"] = j.Rate
	}
	o.PutText("by", j.By)
	o.PutText("owner", j.Owner)
	o.PutText("cause", string(j.Cause))
	o.PutText("stopped_by", j.StoppedBy)
	o.PutTime("created_at", j.CreatedAt)
	o.PutTime("driven_at", j.DrivenAt)
	o.PutTime("ended_at", j.EndedAt)
	return o
}

// stalledAfter is how long the next replay of a job may be overdue before the command says why.
const stalledAfter = 5 * time.Second

// stopTimeout bounds stopping and reporting a job after a signal has interrupted the command.
const stopTimeout = 10 * time.Second

// replayCodes returns the exit codes of the commands that may drive a replay.
func replayCodes() exitCodes {
	return exitCodes{
		zero: "all selected dead letters were updated; replayed messages might still fail again",
		one:  "-yes is missing, a dead letter was not updated, the bulk operation stopped or had too many failures, or the command failed",
	}
}

// driveJob drives a job to its end and reports it. An interruption stops the job, so
// that no other process continues it.
func driveJob(ctx context.Context, c *invocation, conn *pgx.Conn, job dlqjobs.Job, by string, asJSON bool) error {
	if job.Action == dlqjobs.Replay {
		notePauses(ctx, c, conn, consumerOf(ctx, c, conn, job.Filter))
	}
	jobs, line := dlqjobs.New(c.schema), output.NewProgress(c.stderr)
	started, since, noted := job.Started, time.Now(), false
	driven, err := jobs.Drive(ctx, conn, job.ID, func(j dlqjobs.Job) {
		if j.Started != started {
			started, since = j.Started, time.Now()
		}
		if !noted && !j.Trying && j.Left() > 0 && j.Pending() > 0 && time.Since(since).Seconds() > stalledAfter.Seconds()+1/j.Rate {
			noted = true
			line.Clear()
			fmt.Fprintf(c.stderr, "job %d is waiting for the results of its queued replays: start or resume their consumer, or press Ctrl-C to stop the job\n", j.ID)
		}
		line.Print(jobProgress(&j))
	})
	line.Clear()
	switch {
	case err == nil:
		return reportJob(ctx, c, conn, driven, asJSON)
	case ctx.Err() == nil:
		return fmt.Errorf("%w; to continue: semel dlq resume %d -yes", err, job.ID)
	}
	// The command was interrupted.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), stopTimeout)
	defer cancel()
	return c.withDatabase(ctx, func(conn *pgx.Conn) error { // the interruption may have closed the first connection
		job, err := jobs.Stop(ctx, conn, job.ID, by)
		if err != nil && !errors.Is(err, dlqjobs.ErrState) { // ErrState: the job has already ended
			return err
		}
		return reportJob(ctx, c, conn, job, asJSON)
	})
}

func jobProgress(j *dlqjobs.Job) string {
	if j.Drain {
		return fmt.Sprintf("%d %s so far; waiting for the keys to drain", j.Started, dropped(j.Action))
	}
	if j.Action == dlqjobs.Remove {
		return fmt.Sprintf("%s %d of %d removed", output.Bar(float64(j.Started)/float64(j.Selected)), j.Started, j.Selected)
	}
	part := float64(j.Total-j.Left()) / float64(max(j.Total, 1))
	text := fmt.Sprintf("%s %d of %d started", output.Bar(part), j.Started, j.Total)
	if j.Action == dlqjobs.Replay {
		text += ": " + jobResults(j)
	}
	if j.Trying { // the first replays, those of -try, have not all succeeded yet
		text += " (try)"
	}
	return text
}

// jobResults summarizes the started replays. It omits the rare results if they are zero.
func jobResults(j *dlqjobs.Job) string {
	text := fmt.Sprintf("%d handled, ", j.Handled)
	if j.Superseded > 0 {
		text += fmt.Sprintf("%d superseded by newer ones, ", j.Superseded)
	}
	if j.Skipped > 0 {
		text += fmt.Sprintf("%d skipped or discarded, ", j.Skipped)
	}
	text += fmt.Sprintf("%d failed again", j.Failed())
	if j.Failing > 0 {
		text += fmt.Sprintf(" (%d to be retried)", j.Failing)
	}
	return text + fmt.Sprintf(", %d waiting", j.Pending())
}

// reportJob prints the results of an ended job. It returns an error unless the job changed all its letters.
func reportJob(ctx context.Context, c *invocation, conn *pgx.Conn, j dlqjobs.Job, asJSON bool) error {
	if j.CoversMessages() {
		return reportStored(ctx, c, conn, &j, asJSON)
	}
	started, refused, err := dlqjobs.New(c.schema).Letters(ctx, conn, j.ID)
	if err != nil {
		return err
	}
	remaining, err := dlqjobs.New(c.schema).Remaining(ctx, conn, j.ID)
	if err != nil {
		return err
	}
	stopped := whyStopped(&j, remaining)
	if asJSON {
		// Only the first bulkPage letters get their exact reason; see whyRefused.
		objects := make([]output.Object, len(refused))
		for i, id := range refused {
			objects[i] = output.Object{"id": id, "why": whyRefused(ctx, c, conn, id, i < bulkPage)}
		}
		out := output.Object{
			"job": j.ID, "chosen": j.Total, "begun": started, "refused": objects, "stopped": stopped != nil,
			"handled": j.Handled, "superseded": j.Superseded, "skipped": j.Skipped, "died_again": j.DiedAgain, "waiting": j.Waiting,
		}
		if j.Action == dlqjobs.Discard { // -drain has this report too if no message was waiting
			out["changed"] = j.Started
		}
		out.PutText("cause", string(j.Cause))
		err = output.JSON(c.stdout, out)
	} else {
		did := string(j.Action) + "ed"
		if j.Action == dlqjobs.Replay {
			did = "queued for replay: " + jobResults(&j)
		}
		fmt.Fprintf(c.stdout, "\n%d of %d %s\n", j.Started, j.Total, did)
		for _, id := range refused[:min(len(refused), bulkShown)] {
			fmt.Fprintf(c.stdout, "%d is unchanged: %s\n", id, display.Escape(whyRefused(ctx, c, conn, id, true)))
		}
		if j.Pending() > 0 {
			printWaiting(c.stdout, j.Filter.Consumer)
		}
	}
	if j.Refused > 0 {
		err = errors.Join(err, fmt.Errorf("%d of %d dead letters were not changed", j.Refused, j.Total))
	}
	return errors.Join(stopped, err)
}

// whyRefused explains why a job has left a letter unchanged. The exact reason costs a query, and a job may
// refuse millions of letters. So without exact, it returns a general text.
func whyRefused(ctx context.Context, c *invocation, conn *pgx.Conn, id int64, exact bool) string {
	if exact {
		l, err := dlqstore.New(c.schema).Load(ctx, conn, id)
		if err == nil && !isOpenWithPayload(l) {
			return whyNot(l)
		}
	}
	return refusedMeanwhile
}

const refusedMeanwhile = "it was redacted, purged, replayed or discarded in the meantime"

var errDieAgain = errors.New("too many replayed messages were dead-lettered again")

// whyStopped returns the reason why a job has stopped, with the command that continues it if letters
// remain. It returns nil for a job that ended well.
func whyStopped(j *dlqjobs.Job, remaining int64) error {
	var why error
	failures := j.Failed()
	switch j.Cause {
	case dlqjobs.ByOperator:
		why = fmt.Errorf("%s stopped it", cmp.Or(j.StoppedBy, "an operator"))
	case dlqjobs.DieAgain:
		why = fmt.Errorf("%w: %d of them", errDieAgain, failures)
	case dlqjobs.TryFailed:
		why = fmt.Errorf("%d of the %d tried messages failed again: fix the cause first", failures, j.Started)
	case dlqjobs.TryTimeout:
		why = fmt.Errorf("%d of the %d tried messages had no result within %s", j.Waiting, j.Started, j.TryWait)
	case dlqjobs.NoConsumer:
		why = fmt.Errorf("no consumer took the tried messages within %s: start one, or check whether it is paused", j.TryWait)
	default: // the job was not stopped, but it may have reached its end with too many failures
		if j.MaxFailures > 0 && j.DiedAgain >= int64(j.MaxFailures) {
			return fmt.Errorf("job %d: %w: %d of them", j.ID, errDieAgain, j.DiedAgain)
		}
		return nil
	}
	if remaining == 0 {
		return fmt.Errorf("job %d: %w", j.ID, why)
	}
	return fmt.Errorf("job %d: %w\nto continue with the other %d: semel dlq resume %d -yes", j.ID, why, remaining, j.ID)
}

// notePauses tells the operator if the consumer is paused, because its replays then wait. An empty name means
// all consumers. It ignores errors, because the replay does not depend on this note.
func notePauses(ctx context.Context, c *invocation, conn *pgx.Conn, consumer string) {
	states, _ := consumerpause.NewStore(c.schema).List(ctx, conn)
	for _, s := range states {
		if s.Paused() && (consumer == "" || consumer == s.Consumer) {
			fmt.Fprintf(c.stderr, "replays for %q will wait, because it is %s\n", s.Consumer, pauseText(s))
		}
	}
}

// consumerOf returns the one consumer that a filter selects, or "" if that is not known.
func consumerOf(ctx context.Context, c *invocation, conn *pgx.Conn, f dlq.Filter) string {
	if f.Consumer != "" || f.Group == "" {
		return f.Consumer
	}
	letters, err := dlqstore.New(c.schema).List(ctx, conn, dlq.Filter{Group: f.Group, Limit: 1})
	if err != nil || len(letters) == 0 {
		return ""
	}
	return letters[0].Consumer
}
