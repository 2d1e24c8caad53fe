package main

import (
	"cmp"
	"context"
	"fmt"
	"io"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/cmd/semel/internal/output"
	"github.com/semel-go/semel/internal/display"
	"github.com/semel-go/semel/internal/operator/actions"
	"github.com/semel-go/semel/internal/operator/dlqjobs"
)

// This file has the output that semel dlq discard and semel inbox remove share for -drain, and for jobs that
// cover stored messages: see [dlqjobs.Config.Drain].

const aboutDrain = `With strict ordering, later messages with the same key wait behind the selected messages, and
might fail with the same error once they run. To drop these messages too, pass -drain. The command
waits while the consumer handles them, and drops each one that fails with this group's error.
Messages stored after the command starts are not affected.

Draining runs the real handler for each waiting message, including any calls to providers. The
final report shows how many calls the dropped messages made.

Draining stops early if all remaining keys are blocked by other messages, if the consumer is not
running, or if there is no progress for 2 minutes. The command then reports how many messages are
left.

`

func drainFlag(c *invocation, drain *bool) {
	c.flags.BoolVar(drain, "drain", false, "with -group: also drop messages waiting behind the selected ones if they fail with the same error")
}

// behindCount is the number of messages that wait behind a selection.
type behindCount struct {
	n       int64
	atLeast bool
}

// print adds the count to a preview. hint names the flags that would drain the messages.
func (b behindCount) print(w io.Writer, cfg *dlqjobs.Config, confirmed *confirmation, hint string) {
	if b.n == 0 {
		return
	}
	count := display.Count(b.n, "message")
	if b.atLeast {
		count = "at least " + count
	}
	fmt.Fprintf(w, "waiting behind them: %s\n", count)
	if cfg.Drain {
		fmt.Fprintf(w, "%s also %s each of those that fails with this cause, but no message that is stored later\n", willOrWould(confirmed.yes), cfg.Action)
	} else {
		fmt.Fprintf(w, "to also %s each of those that fails with the same cause, use %s\n", cfg.Action, hint)
	}
}

func (b behindCount) put(o output.Object) {
	o["behind"], o["behind_at_least"] = b.n, b.atLeast
}

// dropped returns the past tense of a discard or a removal.
func dropped(action dlqjobs.Action) string {
	if action == dlqjobs.Remove {
		return "removed"
	}
	return "discarded"
}

// reportStored is [reportJob] for a job that covers stored messages. It returns an error if the job has stopped,
// or has left out a selected letter or message.
func reportStored(ctx context.Context, c *invocation, conn *pgx.Conn, j *dlqjobs.Job, asJSON bool) error {
	jobs := dlqjobs.New(c.schema)
	left, err := jobs.Backlog(ctx, conn, j)
	if err != nil {
		return err
	}
	report, err := actions.NewStore(c.schema).ReportDrain(ctx, conn, j)
	if err != nil {
		return err
	}
	if asJSON {
		o, err := storedReportObject(ctx, conn, jobs, j, &left)
		if err != nil {
			return err
		}
		o["calls"] = report.Calls
		if err := output.JSON(c.stdout, o); err != nil {
			return err
		}
	} else {
		printStoredReport(c.stdout, j, &left)
		printCaution(c, &confirmation{yes: true}, report.Caution)
	}
	switch {
	case j.State == dlqjobs.Stopped:
		return whyUndrained(j, &left)
	case j.Refused > 0:
		return fmt.Errorf("%d of %d dead letters were not changed: another decision came first", j.Refused, j.Selected)
	case !j.Drain && j.Started < j.Selected:
		return fmt.Errorf("%d of %d messages were not removed: they were handled, or failed in another way", j.Selected-j.Started, j.Selected)
	}
	return nil
}

func printStoredReport(w io.Writer, j *dlqjobs.Job, left *dlqjobs.Backlog) {
	if j.Drain {
		fmt.Fprintf(w, "\n%d %s in all, of %d selected and %d behind them\n", j.Started, dropped(j.Action), j.Selected, j.Behind)
	} else {
		fmt.Fprintf(w, "\n%d of %d removed\n", j.Started, j.Selected)
	}
	if j.State != dlqjobs.Done {
		fmt.Fprintf(w, "left: %s\n", display.Count(left.Total(), "message"))
	} else if j.Drain {
		fmt.Fprintln(w, "all of them have left the inbox; messages that were stored later were not touched")
	}
	for _, b := range left.Blockers {
		blocker := fmt.Sprintf("seq %d, which waits for a retry", b.Seq)
		if b.LetterID != 0 {
			blocker = fmt.Sprint("dead letter ", b.LetterID)
		}
		output.Line(w, "key %s is blocked by %s: %s", output.OneLine(b.Key, 30), blocker, b.Error)
	}
	if more := left.BlockedKeys - int64(len(left.Blockers)); more > 0 {
		fmt.Fprintf(w, "and %d more\n", more)
	}
	if j.Started > 0 {
		fmt.Fprintf(w, "to list the %s messages: semel dlq list -job %d\n", dropped(j.Action), j.ID)
	}
}

func storedReportObject(ctx context.Context, conn *pgx.Conn, jobs dlqjobs.Store, j *dlqjobs.Job, left *dlqjobs.Backlog) (output.Object, error) {
	started, refused, err := jobs.Letters(ctx, conn, j.ID)
	o := output.Object{
		"job": j.ID, "chosen": j.Selected, "behind": j.Behind, "changed": j.Started, "begun": started,
		"refused": output.Objects(refused, func(id int64) output.Object { return output.Object{"id": id, "why": refusedMeanwhile} }),
		"stopped": j.State == dlqjobs.Stopped, "left": left.Total(), "blocked_keys": left.BlockedKeys,
		"blockers": output.Objects(left.Blockers, func(b dlqjobs.Blocker) output.Object {
			o := output.Object{"seq": b.Seq, "error": b.Error}
			o.Put("key", []byte(b.Key))
			if b.LetterID != 0 {
				o["dead_letter_id"] = b.LetterID
			}
			return o
		}),
	}
	o.PutText("cause", string(j.Cause))
	o.PutText("retry_group", left.RetryGroup)
	return o, err
}

// whyUndrained returns the reason why a job that covers stored messages has stopped, with the next commands.
func whyUndrained(j *dlqjobs.Job, left *dlqjobs.Backlog) error {
	why := cmp.Or(left.Obstacle, cmp.Or(j.StoppedBy, "an operator")+" stopped it")
	if left.RetryGroup != "" {
		why += "\nto remove the messages that wait for a retry: semel inbox remove -group " + left.RetryGroup + " -drain"
	}
	return fmt.Errorf("job %d: %s\nto continue: semel dlq resume %[1]d -yes", j.ID, why)
}
