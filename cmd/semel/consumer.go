package main

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/semel-go/semel/cmd/semel/internal/output"
	"github.com/semel-go/semel/internal/display"
	"github.com/semel-go/semel/internal/operator/actions"
	"github.com/semel-go/semel/internal/operator/health"
	"github.com/semel-go/semel/internal/tables/consumerpause"
)

const consumerListNote = `The STATE column shows whether an operator has paused the consumer, and the CONDITION column shows
whether it is running. The self-paused state means that the consumer has paused itself, for
example because the database has lost commits. "semel consumer resume" does not resume a
self-paused consumer.`

func consumerCommands() []command {
	return []command{
		{name: "list", synopsis: " [flags]", summary: "List consumers, showing whether each one is running and who, if anyone, paused it.", note: consumerListNote, declare: consumerList},
		{
			name: "pause", synopsis: " NAME [-why REASON] -yes [flags]", summary: "Pause a consumer in every process that runs it.", note: pauseNote,
			exits: exitCodes{zero: "the consumer is now paused, or was already paused", one: "-yes is missing, or the command failed"}, declare: consumerPause,
		},
		{
			name: "resume", synopsis: " NAME -yes [flags]", summary: "Resume a paused consumer.", note: resumeNote,
			exits: exitCodes{zero: "the consumer was resumed, or was not paused", one: "-yes is missing, or the command failed"}, declare: consumerResume,
		},
		{
			name: "retire", synopsis: " NAME -yes [flags]", summary: "Stop monitoring a consumer that is no longer expected to run.", note: retireNote,
			exits: exitCodes{zero: "the consumer is retired", one: "-yes is missing, the consumer is running, or the command failed"}, declare: consumerRetire,
		},
		{
			name: "split", synopsis: " NAME -keep RANGE -clone DATABASE -yes [flags]", summary: "Divide a consumer's buckets between its database and a clone of that database.", note: splitNote,
			exits: exitCodes{zero: "the buckets are now divided, or were already divided", one: "-yes is missing, the split is unsafe, or the command failed"}, declare: consumerSplit,
		},
	}
}

// listTimeout bounds the read for semel consumer list. It is short, because the list is useful even without
// the counts of a locked table.
const listTimeout = 10 * time.Second

func consumerList(c *invocation) runFunc {
	c.needsDatabase()
	asJSON := c.flags.Bool("json", false, "print JSON")
	return func(ctx context.Context) error {
		return withSchemaPool(ctx, c, func(pool *pgxpool.Pool) error {
			timed, cancel := context.WithTimeout(ctx, listTimeout)
			defer cancel()
			o := health.Summarize(health.NewStore(c.schema).Read(timed, pool))
			if err := cmp.Or(context.Cause(ctx), o.Err(health.PartConsumers)); err != nil {
				return err
			}
			// List only registered consumers. Operator is the state of an operator's pause, and its Consumer is set
			// for each registered consumer, paused or not.
			registered := slices.DeleteFunc(o.Summaries, func(s *health.Summary) bool { return s.Operator.Consumer == "" })
			if *asJSON {
				return output.JSON(c.stdout, output.Objects(registered, func(s *health.Summary) output.Object { return summaryObject(o, s) }))
			}
			return printConsumerList(c.stdout, registered)
		})
	}
}

func printConsumerList(w io.Writer, consumers []*health.Summary) error {
	if len(consumers) == 0 {
		fmt.Fprintln(w, "no consumers")
		return nil
	}
	t := output.NewTable(w, "CONSUMER", "STATE", "SINCE", "BY", "WHY", "CONDITION", "WAITING", "DEAD")
	t.Fit(output.Shares{"CONSUMER": 2, "BY": 1, "WHY": 2, "CONDITION": 2})
	for _, s := range consumers {
		t.Row(summaryCells(s)...)
	}
	return t.Flush()
}

// summaryCells returns a row of the list. A consumer can also pause itself, for example after lost
// commits. Its STATE is then "self-paused", because "semel consumer resume" does not end that pause.
func summaryCells(s *health.Summary) []any {
	pause, condition := s.Operator, s.Condition()
	state, since := "not paused", ""
	switch {
	case pause.Paused():
		state, since = "paused", output.Time(pause.Since)
	case s.IsSelfPaused():
		state = "self-paused"
	}
	return []any{pause.Consumer, state, since, pause.By, pause.Reason, condition, s.Waiting, s.OpenLetters}
}

func consumerObject(s consumerpause.State) output.Object {
	o := output.Object{"consumer": s.Consumer, "paused": s.Paused()}
	o.PutTime("paused_at", s.Since)
	o.PutText("paused_by", s.By)
	o.PutText("why", s.Reason)
	return o
}

const pauseNote = `Within a few seconds, every process that runs the consumer stops handling new messages. Handlers
that are already running finish normally. During the pause, waiting messages do not use up their
retry attempts, and incoming webhooks are still stored.

` + asApplication

const resumeNote = `Each time you run this command, Semel suspends purging of the consumer's processed ids for 6
hours, even if the consumer was not paused. For this reason, do not run the command on a schedule.

` + asApplication

// pauseChange is one call of "semel consumer pause" or "semel consumer resume".
type pauseChange struct {
	*invocation

	// verb is "pause" or "resume", and wantPaused the state that it leads to.
	verb       string
	wantPaused bool

	confirmed *confirmation
	by        *string
	consumer  string
}

// applyPause changes the state of the consumer, and reports whether it was different before.
type applyPause func(*pgx.Conn, consumerpause.Store) (_ consumerpause.State, changed bool, _ error)

func consumerPause(c *invocation) runFunc {
	p := declarePauseChange(c, "pause", true)
	why := c.flags.String("why", "", "`reason` for the pause; shown to other operators and recorded in the audit log")
	return func(ctx context.Context) error {
		if err := p.check(); err != nil {
			return err
		}
		if *why != "" && strings.TrimSpace(*why) == "" {
			return c.usage("-why: the reason has only spaces")
		}
		if err := consumerpause.CheckReason(*why); err != nil {
			return c.usage("-why: %s", err)
		}
		return p.run(ctx, func(conn *pgx.Conn, store consumerpause.Store) (consumerpause.State, bool, error) {
			return store.Pause(ctx, conn, p.consumer, *p.by, *why)
		})
	}
}

func consumerResume(c *invocation) runFunc {
	p := declarePauseChange(c, "resume", false)
	return func(ctx context.Context) error {
		if err := p.check(); err != nil {
			return err
		}
		return p.run(ctx, func(conn *pgx.Conn, store consumerpause.Store) (consumerpause.State, bool, error) {
			return store.Resume(ctx, conn, p.consumer, *p.by)
		})
	}
}

func declarePauseChange(c *invocation, verb string, wantPaused bool) *pauseChange {
	c.needsDatabase()
	c.takesConsumer()
	return &pauseChange{invocation: c, verb: verb, wantPaused: wantPaused, by: c.byFlag(), confirmed: c.confirmFlags("planned change")}
}

// check validates the parsed command line, and completes p.
func (p *pauseChange) check() (err error) {
	if len(p.args) != 1 {
		return p.usage("%s needs the name of one consumer: see \"semel consumer list\"", p.path)
	}
	p.consumer = p.args[0]
	*p.by, err = p.operatorName(*p.by)
	return err
}

// run shows the preview or, with -yes, applies the change. It also succeeds if the consumer has the wanted
// state already, so that a script may repeat the command.
func (p *pauseChange) run(ctx context.Context, apply applyPause) error {
	return p.withSchema(ctx, func(conn *pgx.Conn) error {
		if err := p.checkConsumer(ctx, conn, p.consumer); err != nil {
			return err
		}
		store := consumerpause.NewStore(p.schema)
		if !p.confirmed.yes {
			return p.preview(ctx, conn, store)
		}
		state, changed, err := apply(conn, store)
		if err != nil {
			return err
		}
		if p.confirmed.asJSON {
			o := consumerObject(state)
			o["changed"] = changed
			if !p.wantPaused {
				o.PutTime("no_purge_until", state.CaughtUpAt())
			}
			return output.JSON(p.stdout, o)
		}
		fmt.Fprintln(p.stdout, p.result(state, changed))
		return nil
	})
}

// preview describes the effect of -yes. It returns errNotConfirmed unless the consumer has the wanted state.
func (p *pauseChange) preview(ctx context.Context, conn *pgx.Conn, store consumerpause.Store) error {
	state, err := store.Load(ctx, conn, p.consumer)
	if err != nil {
		return fmt.Errorf("read the pause of consumer %q: %w", p.consumer, err)
	}
	switch {
	case p.confirmed.asJSON:
		if err := output.JSON(p.stdout, consumerObject(state)); err != nil {
			return err
		}
	case state.Paused() && p.wantPaused:
		fmt.Fprintln(p.stdout, p.result(state, false))
	case !state.Paused() && !p.wantPaused:
		// A restore can remove a pause from the database while running processes still obey it. Only a resume
		// ends the pause in those processes.
		fmt.Fprintf(p.stdout, "%q is %s: -yes would only end a pause that a restore has removed, and delay its purge for %.0f hours\n",
			p.consumer, pauseText(state), consumerpause.CatchUpFor.Hours())
	default:
		fmt.Fprintf(p.stdout, "would %s %q, which is %s\n", p.verb, p.consumer, pauseText(state))
	}
	if state.Paused() == p.wantPaused {
		return nil
	}
	return errNotConfirmed
}

// result returns the report of the change. Messages that arrived during a pause may still wait after it, so
// a resumed consumer keeps the records of its handled messages until state.CaughtUpAt.
func (p *pauseChange) result(state consumerpause.State, changed bool) string {
	switch {
	case p.wantPaused && !changed:
		return fmt.Sprintf("nothing to do: %q is %s", p.consumer, pauseText(state))
	case p.wantPaused:
		return fmt.Sprintf("paused %q: its processes stop within a few seconds, and running handlers finish", p.consumer)
	}
	did := fmt.Sprintf("resumed %q: its processes continue within a few seconds", p.consumer)
	if !changed {
		did = fmt.Sprintf("%q is not paused by an operator: if a restore has removed a pause, its processes now continue", p.consumer)
	}
	return did + "\nafter this resume, it will not purge records until " + output.Time(state.CaughtUpAt())
}

// pauseText completes the sentence "The consumer is ...".
func pauseText(s consumerpause.State) string {
	if !s.Paused() {
		return "not paused by an operator"
	}
	text := "paused since " + output.Time(s.Since)
	if s.By != "" {
		text += " by " + s.By
	}
	if s.Reason != "" {
		text += ": " + s.Reason
	}
	return display.Escape(text)
}

const retireNote = `Semel reports a stopped consumer as an issue until the consumer runs again or you retire it.
Retire a consumer if you have removed it from your service, or if it is configured with
ActivityOff. Do not retire a consumer that you have renamed. Restore its original name instead.

Retiring a consumer does not delete any data. Semel continues to report its dead letters, its
inbox messages and any timers that are due. If a retired consumer runs again, Semel resumes
monitoring it.

` + asApplication

func consumerRetire(c *invocation) runFunc {
	c.needsDatabase()
	c.takesConsumer()
	byFlag := c.byFlag()
	confirmed := c.confirmFlags("planned change")
	return func(ctx context.Context) error {
		if len(c.args) != 1 {
			return c.usage("%s needs the name of one consumer: see \"semel consumer list\"", c.path)
		}
		by, err := c.operatorName(*byFlag)
		if err != nil {
			return err
		}
		return c.withSchema(ctx, func(conn *pgx.Conn) error { return retireConsumer(ctx, c, conn, c.args[0], by, confirmed) })
	}
}

// retireConsumer records that a consumer need not run, so that it is no longer reported as stopped. It also
// succeeds if the consumer is retired already, so that a script may repeat the command.
func retireConsumer(ctx context.Context, c *invocation, conn *pgx.Conn, name, by string, confirmed *confirmation) error {
	if err := c.checkConsumer(ctx, conn, name); err != nil {
		return err
	}
	state := health.NewStore(c.schema).Read(ctx, conn)
	if err := state.Err(health.PartConsumers, health.PartActivity, health.PartMessages); err != nil {
		return err
	}
	i := slices.IndexFunc(state.Consumers, func(known *health.Consumer) bool { return known.Name == name })
	if i < 0 {
		return fmt.Errorf("consumer %q was just deleted", name)
	}
	consumer := state.Consumers[i]
	if consumer.Running {
		return fmt.Errorf("retire consumer %q: %w", name, actions.ErrRunning)
	}
	verb, result := "would retire", errNotConfirmed
	if confirmed.yes {
		if err := actions.NewStore(c.schema).Retire(ctx, conn, name, by); err != nil {
			return err
		}
		verb, result = "retired", nil
	}
	stored := consumer.Stored.Total() + consumer.Stored.Scheduled // Total leaves out the timers that are not due yet
	if confirmed.asJSON {
		o := output.Object{"consumer": name, "retired": confirmed.yes || consumer.IsRetired(), "stored": stored}
		o.PutTime("ran_until", consumer.RanUntil)
		if err := output.JSON(c.stdout, o); err != nil {
			return err
		}
		return result
	}
	fmt.Fprintf(c.stdout, "%s %q: it is no longer expected to run, and is monitored again if it does\n", verb, name)
	printCaution(c, confirmed, actions.BeforeRetire(consumer.Stored.Total(), consumer.Stored.Scheduled))
	return result
}
