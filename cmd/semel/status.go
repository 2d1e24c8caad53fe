package main

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/semel-go/semel/cmd/semel/internal/output"
	"github.com/semel-go/semel/internal/display"
	"github.com/semel-go/semel/internal/operator/dlqjobs"
	"github.com/semel-go/semel/internal/operator/health"
	"github.com/semel-go/semel/internal/tables/dlqstore"
	"github.com/semel-go/semel/internal/tables/inboxstore"
	"github.com/semel-go/semel/schema"
)

// Package health reads the state of an installation in parts, such as the dead letters or the events, and
// each part can fail alone. The overview adds the concerns: the problems found in that state.

const statusNote = `The command shows the same overview as the console: issues, dead letter error groups, unfinished
bulk operations, consumers and unpublished events. With -json, the output also includes the number
of inbox messages in each state for each consumer.

If you need an exit code that indicates whether action is required, use "semel check". To check
your settings, use "semel doctor".`

func statusCodes() exitCodes {
	return exitCodes{zero: "the full status was retrieved, even if it shows an issue that requires action", one: "part of the status could not be retrieved, or the command failed"}
}

// overviewTimeout bounds the read of the state, so that the command also answers while a table is locked.
const overviewTimeout = time.Minute

// readOverview reads the overview for semel check and semel doctor. It opens a pool, because a part that
// times out loses its connection, and the next part needs another.
func readOverview(ctx context.Context, c *invocation) (*health.Overview, error) {
	timed, cancel := context.WithTimeout(ctx, overviewTimeout)
	defer cancel()
	pool, err := c.openPool(timed)
	if err != nil {
		return nil, cmp.Or(context.Cause(ctx), err)
	}
	defer pool.Close()
	return health.Summarize(health.NewStore(c.schema).Read(timed, pool)), context.Cause(ctx)
}

// partJobs names a further part of the state: the unfinished jobs, such as bulk replays of dead letters.
// Package health does not read them, so readStatus does.
const partJobs health.Part = "jobs"

// withSchemaPool is like withSchema, but gives do a pool; readOverview says why the state needs one. The check
// of the schema uses that pool too, so a command that only reads the state holds one connection at a time.
func withSchemaPool(ctx context.Context, c *invocation, do func(*pgxpool.Pool) error) error {
	pool, err := c.openPool(ctx)
	if err != nil {
		return err
	}
	defer pool.Close()
	if err := schema.Check(ctx, pool, c.schema); err != nil {
		return err
	}
	return do(pool)
}

func status(c *invocation) runFunc {
	c.needsDatabase()
	asJSON := c.flags.Bool("json", false, "print JSON")
	return func(ctx context.Context) error {
		return withSchemaPool(ctx, c, func(pool *pgxpool.Pool) error {
			o, jobs := readStatus(ctx, pool, c.schema)
			err := context.Cause(ctx)
			if err != nil {
				return err
			}
			if *asJSON {
				err = output.JSON(c.stdout, overviewObject(o, jobs))
			} else {
				err = printOverview(c.stdout, o, jobs)
			}
			if err == nil && len(o.Unread) > 0 {
				return errUnjudged // exit code 1, because a part that was not read may hide a problem
			}
			return err
		})
	}
}

// readStatus returns the overview and the unfinished jobs. It skips the jobs if the dead letters
// could not be read, because they would fail for the same reason.
func readStatus(ctx context.Context, pool *pgxpool.Pool, schemaName string) (*health.Overview, []dlqjobs.Job) {
	ctx, cancel := context.WithTimeout(ctx, overviewTimeout)
	defer cancel()
	state := health.NewStore(schemaName).Read(ctx, pool)
	if !state.Knows(health.PartLetters) {
		return health.Summarize(state), nil
	}
	jobs, err := dlqjobs.New(schemaName).Unfinished(ctx, pool, state.At)
	if err != nil {
		state.Unread = append(state.Unread, health.Unread{Part: partJobs, Err: err})
	}
	return health.Summarize(state), jobs
}

func printOverview(w io.Writer, o *health.Overview, jobs []dlqjobs.Job) error {
	problems := o.Problems()
	fmt.Fprintf(w, "%s  %s\n", output.Time(o.At), headline(o, problems))
	if len(problems) > 0 {
		fmt.Fprintln(w)
	}
	for i := range problems {
		printConcern(w, &problems[i].Concern)
	}
	if len(jobs) > 0 {
		fmt.Fprintln(w)
		t := jobsTable(w, jobs)
		t.OmitIfNarrow("BY", "CREATED") // semel dlq jobs has them
		if err := t.Flush(); err != nil {
			return err
		}
	}
	for _, section := range []func(io.Writer, *health.Overview) error{printCauses, printConsumers, printWaitsForBreakers, printBacklog} {
		if err := section(w, o); err != nil {
			return err
		}
	}
	return nil
}

func headline(o *health.Overview, problems []health.Problem) string {
	needed := 0
	for _, c := range problems {
		if c.Severity == health.NeedsPerson {
			needed++
		}
	}
	switch {
	case needed == 1:
		return "1 issue requires action"
	case needed > 1:
		return fmt.Sprintf("%d issues require action", needed)
	case len(o.Unread) > 0:
		return "not everything could be checked"
	case o.AllFailing() != nil:
		return display.Escape(o.AllFailing().Summary()) + "; if that lasts, action is required"
	}
	return "no action required"
}

// printCauses prints the groups of open dead letters; see [dlqGroups].
func printCauses(w io.Writer, o *health.Overview) error {
	if len(o.Causes.List) == 0 {
		return nil
	}
	fmt.Fprintln(w)
	t := output.NewTable(w, "GROUP", "CONSUMER", "DEAD", "TREND", "ERROR")
	t.Fit(output.Shares{"CONSUMER": 1, "ERROR": 3})
	for _, g := range o.Causes.List {
		t.Row(g.ID, health.NameOf(g.Consumer, g.ConsumerID), g.Count, trendOf(&g, o.Causes.At), firstOf(g.SampleErrors))
	}
	if err := t.Flush(); err != nil {
		return err
	}
	if o.Causes.Incomplete || o.Causes.Total > int64(len(o.Causes.List)) {
		fmt.Fprintln(w, `there are more causes: see "semel dlq groups"`)
	}
	return nil
}

func printConsumers(w io.Writer, o *health.Overview) error {
	if len(o.Summaries) == 0 {
		if o.Knows(health.PartConsumers) {
			fmt.Fprintln(w, "\nno consumer has started yet")
		}
		return nil
	}
	fmt.Fprintln(w)
	t := output.NewTable(w, "CONSUMER", "CONDITION", "HANDLED/MIN", "WAITING", "DEAD", "OLDEST")
	t.Fit(output.Shares{"CONSUMER": 1, "CONDITION": 1})
	var stored []inboxstore.ConsumerStatus
	for _, c := range o.Summaries {
		stored = append(stored, c.Stored)
		oldest := ""
		if c.Stored.Oldest > 0 {
			oldest = output.Age(c.Stored.Oldest)
		}
		t.Row(c.Name, c.Condition(), c.Handled, c.Waiting, c.OpenLetters, oldest)
	}
	if err := t.Flush(); err != nil {
		return err
	}
	printScheduled(w, stored)
	return nil
}

// printBacklog prints the unpublished events and the running relays. It prints nothing if the events could
// not be read, because a concern already reports that.
func printBacklog(w io.Writer, o *health.Overview) error {
	st := o.Outbox.Status
	if st == nil {
		return nil
	}
	fmt.Fprintln(w)
	if err := printKinds(w, st); err != nil {
		return err
	}
	if len(st.Relays) == 0 {
		fmt.Fprintln(w, "no Semel relay is running")
		return nil
	}
	names := make([]string, len(st.Relays))
	for i, r := range st.Relays {
		names[i] = r.Name
	}
	label, list := display.Count(int64(len(names)), "running relay")+": ", strings.Join(names, ", ")
	if output.IsTerminal(w) {
		output.Wrap(w, label, list)
	} else {
		output.Line(w, "%s%s", label, list)
	}
	return nil
}

// overviewObject returns the JSON form of the overview. Each count and each part that is unknown is null.
func overviewObject(o *health.Overview, jobs []dlqjobs.Job) output.Object {
	out := output.Object{
		"ok":        verdictOn(o.Concerns) == nil,
		"concerns":  output.Objects(o.Concerns, concernObject),
		"consumers": output.Objects(o.Summaries, func(c *health.Summary) output.Object { return summaryObject(o, c) }),
		"groups":    nil,
		"jobs":      nil,
		"outbox":    nil,
	}
	out.PutTime("at", o.At)
	if o.Knows(health.PartLetters) {
		out["groups"] = output.Objects(o.Causes.List, func(g dlqstore.Group) output.Object { return groupObject(&g) })
	}
	if o.Err(health.PartLetters, partJobs) == nil {
		out["jobs"] = output.Objects(jobs, func(j dlqjobs.Job) output.Object { return jobObject(&j) })
	}
	if o.Outbox.Status != nil {
		events := statusObject(o.Outbox.Status)
		delete(events, "rows") // only an estimate
		out["outbox"] = events
	}
	return out
}

// summaryObject returns the JSON form of a consumer: the fields of [consumerObject], with its condition and
// its counts.
func summaryObject(o *health.Overview, c *health.Summary) output.Object {
	pause := c.Operator     // the state of an operator's pause
	pause.Consumer = c.Name // the pause lacks the name if the consumer is not registered
	out := consumerObject(pause)
	out.PutText("condition", c.ConditionValue())
	putCount(out, "handled_per_minute", c.Handled)
	putCount(out, "waiting", c.Waiting)
	putCount(out, "dead", c.OpenLetters)
	putCount(out, "unknown_calls", o.Count(health.PartCalls, c.UnknownCalls.N))
	out["stored"] = nil
	if s := &c.Stored; o.CountErr(health.PartMessages) == nil {
		out["stored"] = output.Object{"ready": s.Ready, "taken": s.Taken, "delayed": s.Delayed, "behind": s.Behind, "parked": s.Parked, "scheduled": s.Scheduled, "at_least": c.StoredAtLeast}
	}
	putAccountBacklogs(out, o, &c.AccountBacklogs)
	return out
}

// putCount sets the key name to a count, or to null if the count is unknown. If counting stopped early, so
// that n is a lower bound, it also sets the key name + "_at_least".
func putCount(o output.Object, name string, n health.Count) {
	o[name] = n.N
	if n.Unknown {
		o[name] = nil
	} else if n.AtLeast {
		o[name+"_at_least"] = true
	}
}
