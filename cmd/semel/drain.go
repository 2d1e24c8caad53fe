package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/cmd/semel/internal/output"
	"github.com/semel-go/semel/internal/display"
	"github.com/semel-go/semel/internal/operator/dlqjobs"
)

// This file has the output that semel dlq discard and semel inbox remove share for -drain, and for jobs that
// cover stored messages: see [dlqjobs.Config.Drain].

const aboutDrain = `With strict ordering, the messages that wait behind the selected ones may fail in the same way. With -drain, the command
waits while the consumer handles them, and drops each one that fails with this cause. It touches no message that is stored later.
It stops, and says what is left, if another cause blocks the keys, if the consumer is not running, or after 2 minutes without progress.
`

func drainFlag(c *invocation, drain *bool) {
	c.flags.BoolVar(drain, "drain", false, "with -group, go on for this cause until the messages behind the selected ones have drained")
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
	letters, err := jobs.Remaining(ctx, conn, j.ID)
	if err != nil {
		return err
	}
	left, err := jobs.Backlog(ctx, conn, j)
	if err != nil {
		return err
	}
	left.Messages += letters
	if asJSON {
		o, err := storedReportObject(ctx, conn, jobs, j, &left)
		if err != nil {
			return err
		}
		if err := output.JSON(c.stdout, o); err != nil {
			return err
		}
	} else {
		printStoredReport(c.stdout, j, &left)
	}
	switch {
	case j.State == dlqjobs.Stopped:
		return fmt.Errorf("job %d: %w\nto continue: semel dlq resume %[1]d -yes", j.ID, whyUndrained(j))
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
		fmt.Fprintf(w, "\n%d of %d removed: see semel dlq list -state discarded\n", j.Started, j.Selected)
	}
	if j.State != dlqjobs.Done {
		fmt.Fprintf(w, "left: %s\n", display.Count(left.Messages, "message"))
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
}

func storedReportObject(ctx context.Context, conn *pgx.Conn, jobs dlqjobs.Store, j *dlqjobs.Job, left *dlqjobs.Backlog) (output.Object, error) {
	started, refused, err := jobs.Letters(ctx, conn, j.ID)
	o := output.Object{
		"job": j.ID, "chosen": j.Selected, "behind": j.Behind, "changed": j.Started, "begun": started,
		"refused": output.Objects(refused, func(id int64) output.Object { return output.Object{"id": id, "why": refusedMeanwhile} }),
		"stopped": j.State == dlqjobs.Stopped, "left": left.Messages, "blocked_keys": left.BlockedKeys,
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
	return o, err
}

// whyUndrained returns the reason why a job that covers stored messages has stopped.
func whyUndrained(j *dlqjobs.Job) error {
	switch j.Cause {
	case dlqjobs.Blocked:
		return errors.New(`the remaining keys are blocked by another cause, or by a later message: see "semel dlq groups" and "semel inbox groups"`)
	case dlqjobs.NoConsumer:
		return errors.New("the consumer is paused or not running: start or resume it")
	case dlqjobs.Stalled:
		return fmt.Errorf(`none of the remaining messages has left the inbox for %s: see "semel status"`, j.TryWait)
	default:
		return fmt.Errorf("%s stopped it", cmp.Or(j.StoppedBy, "an operator"))
	}
}
