package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/cmd/semel/internal/output"
	"github.com/semel-go/semel/internal/display"
	"github.com/semel-go/semel/internal/operator/actions"
	"github.com/semel-go/semel/internal/tables/consumerpause"
	"github.com/semel-go/semel/internal/tables/lostcommits"
)

// A failover or a restore can lose the commits of messages that were already acknowledged. A consumer that
// notices this stores a loss. For Kafka, the loss is a gap: a range of offsets that the consumer can read
// again, or "go back" to. For other sources it is a span of time, whose messages must be sent again. A topic
// is "in doubt" if it has a new id, and so may have been recreated. See [lostcommits.State].

const recoverNote = `Start your consumers before you run this command, because a consumer detects lost commits only
when it runs against the new or restored database.

The command also lists records that Kafka deleted before they were consumed. These records cannot
be read again, so the only way to resolve this kind of loss is to acknowledge it with -accept.

Without -yes or -accept, the command only lists the losses. With either flag, the database role
must have the application privileges. See "semel migrate grants".`

func recoverCodes() exitCodes {
	return exitCodes{zero: "no loss requires a decision, or your decision was recorded", one: "a loss still requires a decision (-yes or -accept), or the command failed"}
}

// recoverCommand is semel recover with its command line.
type recoverCommand struct {
	*invocation
	consumer, topic, by string
	yes, accept, asJSON bool
}

// recoverLosses is semel recover.
func recoverLosses(c *invocation) runFunc {
	r := &recoverCommand{invocation: c}
	c.needsDatabase()
	c.flags.StringVar(&r.consumer, "consumer", "", "select only losses for the consumer with this `name` (default: all consumers)")
	c.flags.StringVar(&r.topic, "topic", "", "`name` of a Kafka topic whose topic ID has changed; add -yes if the topic was recreated, or -accept if it was not")
	c.flags.BoolVar(&r.yes, "yes", false, "rewind the Kafka consumers so that they reprocess the affected records")
	c.flags.BoolVar(&r.accept, "accept", false, "accept the losses without rewinding the consumers; the affected messages remain lost unless you resend them")
	c.flags.BoolVar(&r.asJSON, "json", false, "print JSON")
	by := c.byFlag()
	return func(ctx context.Context) error {
		if r.yes && r.accept {
			return c.usage("-yes and -accept are mutually exclusive: -yes rewinds, and -accept continues without rewinding")
		}
		if c.givenFlags()["consumer"] && r.consumer == "" { // probably an unset shell variable
			return c.usage("-consumer is empty: omit it to choose all consumers")
		}
		var err error
		r.by, err = c.operatorName(*by)
		if err != nil {
			return err
		}
		// With -accept, the command changes rows without -yes, and must still wait for a synchronous standby.
		c.needsNoYes = r.accept
		return c.withSchema(ctx, func(conn *pgx.Conn) error { return r.run(ctx, conn) })
	}
}

// run records the operator's answer for the chosen losses, if the flags give one, and prints all open losses.
func (r *recoverCommand) run(ctx context.Context, conn *pgx.Conn) error {
	// Deleted does not narrow the list: it adds the records that Kafka has deleted unread.
	open, err := lostcommits.NewStore(r.schema).List(ctx, conn, lostcommits.Filter{Consumer: r.consumer, Deleted: true})
	if err != nil {
		return err
	}
	if len(open) == 0 && r.consumer != "" {
		if err := r.checkConsumer(ctx, conn, r.consumer); err != nil {
			return err
		}
	}
	pauses, err := consumerpause.NewStore(r.schema).List(ctx, conn)
	if err != nil {
		return err
	}
	chosen := r.choose(open)
	decided, err := applyEach(chosen, func(l lostcommits.Loss) error {
		return actions.NewStore(r.schema).DecideLoss(ctx, conn, l, r.answer(), r.by)
	})
	if err := errors.Join(err, r.print(open, decided, pauses)); err != nil {
		return err
	}
	if len(decided) < len(chosen) {
		return fmt.Errorf("%d of %d losses were not changed, because another decision came first: run semel recover again", len(chosen)-len(decided), len(chosen))
	}
	if len(decided) > 0 {
		return nil
	}
	return r.explainUnchanged(open)
}

// choose returns the losses to which the flags apply.
func (r *recoverCommand) choose(open []lostcommits.Loss) []lostcommits.Loss {
	// Only -topic decides on a topic in doubt, because the wrong answer would double or skip its records.
	open = slices.DeleteFunc(slices.Clone(open), func(l lostcommits.Loss) bool {
		if r.topic == "" {
			return l.State() == lostcommits.TopicInDoubt
		}
		return l.State() != lostcommits.TopicInDoubt || l.Gap.Topic != r.topic
	})
	switch {
	case r.topic != "" && (r.yes || r.accept):
		return open
	case r.yes:
		return inState(open, lostcommits.Paused) // the gaps whose consumers wait for a decision
	case !r.accept:
		return nil
	}
	first, _ := acceptedFirst(open)
	if len(first) == 0 && r.consumer != "" { // with -consumer, -accept also closes gaps that are being read again
		return open
	}
	return first
}

// acceptedFirst returns the undecided losses that one -accept closes, and whether it leaves others. For each
// consumer it takes the losses of only one state, so that an operator does not close another kind of loss by
// accident. Paused gaps come last, because their records can still be read.
func acceptedFirst(open []lostcommits.Loss) (first []lostcommits.Loss, leavesOthers bool) {
	order := []lostcommits.State{lostcommits.Deleted, lostcommits.Resend, lostcommits.Paused}
	undecided := inState(open, order...)
	states := make(map[string]lostcommits.State)
	for _, state := range slices.Backward(order) { // an earlier state overwrites a later one
		for _, l := range inState(undecided, state) {
			states[l.Consumer] = state
		}
	}
	first = slices.DeleteFunc(undecided, func(l lostcommits.Loss) bool { return l.State() != states[l.Consumer] })
	return first, len(first) < len(undecided)
}

func inState(losses []lostcommits.Loss, states ...lostcommits.State) []lostcommits.Loss {
	return slices.DeleteFunc(slices.Clone(losses), func(l lostcommits.Loss) bool { return !slices.Contains(states, l.State()) })
}

// answer returns the operator's decision: Accept for -accept, and otherwise GoBack.
func (r *recoverCommand) answer() lostcommits.Decision {
	if r.accept {
		return lostcommits.Accept
	}
	return lostcommits.GoBack
}

// explainUnchanged ends a run that has changed nothing. If a loss still needs the operator, it returns an
// error that says what to do.
func (r *recoverCommand) explainUnchanged(open []lostcommits.Loss) error {
	switch {
	case len(inState(open, lostcommits.Paused)) > 0:
		return errors.New("nothing was done: add -yes to rewind and reprocess, or -accept to continue without the lost messages")
	case len(inState(open, lostcommits.TopicInDoubt)) > 0:
		return errors.New("nothing was done: name the topic with -topic, and add -yes if it was recreated, or -accept if it has kept its records")
	case len(inState(open, lostcommits.Resend, lostcommits.Deleted)) > 0:
		return errors.New("nothing was done: these sources cannot be rewound; use -accept once their messages have been resent")
	case r.accept && len(open) > 0:
		return errors.New("nothing was done: the consumers are already reprocessing; to close a loss that cannot be read to its end, name its consumer with -consumer")
	}
	return nil
}

// The fixed paragraphs of semel recover.
const (
	noLossText = `no unresolved losses

Only a running consumer can detect a loss. If none has run since the failover or restore, start
the consumers and run this command again.
`
	unnoticedText = `
A consumer of RabbitMQ or webhooks detects a loss only if its process kept running. If it was
restarted in between, resend its messages from the time of the loss.
`
	repeatWarning = `
warning: the handlers will run again. Events and calls of the lost transactions will be made again,
although they may have been published or sent already. The events get new ids, unless the handler
sets them. The calls keep their idempotency keys.
`
	acceptOrderText = `
Each -accept closes one kind of a consumer's losses: first deleted records, then time ranges,
then the offset gaps for which it is paused.
`
	topicInDoubtText = `paused until you decide. If the topic was recreated, these records have not been consumed,
and -yes consumes them. If it has kept its records, use -accept: with -yes, those without an id
would be processed twice.`
	followText = "Running consumers apply this without a restart. A stopped consumer applies it when it starts.\n"
)

// print shows the losses that stay open, and the effects of the decisions. open has the losses as this run
// found them, and decided those of them that it has answered.
func (r *recoverCommand) print(open, decided []lostcommits.Loss, pauses []consumerpause.State) error {
	if r.asJSON {
		return output.JSON(r.stdout, output.Objects(open, func(l lostcommits.Loss) output.Object { return r.lossObject(l, decided) }))
	}
	if len(open) == 0 {
		fmt.Fprint(r.stdout, noLossText, unnoticedText)
		return nil
	}
	// Records that Kafka has deleted and a topic with a new id are losses too, but no commit was lost for them.
	commits := slices.DeleteFunc(slices.Clone(open), func(l lostcommits.Loss) bool { return l.Deleted || l.NewTopicID })
	if len(commits) > 0 {
		fmt.Fprintf(r.stdout, "the database lost transactions committed since %s\n", output.Time(earliestLoss(commits).Since))
	}
	if slices.ContainsFunc(open, func(l lostcommits.Loss) bool { return l.NewTopicID }) {
		fmt.Fprintln(r.stdout, "a Kafka topic's ID changed, so the topic may have been recreated")
	}
	if len(inState(open, lostcommits.Deleted)) > 0 {
		fmt.Fprintln(r.stdout, "Kafka deleted records before they were consumed")
	}
	left := r.stillOpen(open, decided)
	err := errors.Join(
		r.printGaps("paused until you decide; -yes reprocesses these records:", inState(left, lostcommits.Paused)),
		r.printGaps(topicInDoubtText, inState(left, lostcommits.TopicInDoubt)),
		r.printGaps("rewinding to reprocess these records:", inState(left, lostcommits.GoingBack)),
		r.printSpans(inState(left, lostcommits.Resend)),
		r.printGaps("deleted by Kafka; resend these records:", inState(left, lostcommits.Deleted)),
	)
	if _, leavesOthers := acceptedFirst(open); leavesOthers {
		fmt.Fprint(r.stdout, acceptOrderText)
	}
	if !r.accept && len(commits) > 0 {
		fmt.Fprint(r.stdout, unnoticedText, repeatWarning)
	}
	r.printNext(open, decided)
	r.printPauses(inState(left, lostcommits.Paused, lostcommits.TopicInDoubt, lostcommits.GoingBack), pauses)
	return err
}

// stillOpen returns the open losses as they are after this run.
func (r *recoverCommand) stillOpen(open, decided []lostcommits.Loss) (left []lostcommits.Loss) {
	for _, l := range open {
		if isAmong(l, decided) {
			l.Decision = r.answer()
		}
		if l.Decision != lostcommits.Accept {
			left = append(left, l)
		}
	}
	return left
}

func isAmong(l lostcommits.Loss, losses []lostcommits.Loss) bool {
	return slices.ContainsFunc(losses, func(other lostcommits.Loss) bool { return other.ID == l.ID })
}

func earliestLoss(losses []lostcommits.Loss) lostcommits.Loss {
	return slices.MinFunc(losses, func(a, b lostcommits.Loss) int { return a.Since.Compare(b.Since) })
}

func (r *recoverCommand) printGaps(heading string, losses []lostcommits.Loss) error {
	if len(losses) == 0 {
		return nil
	}
	// Each process stores the losses of its partitions at another time, so the given order mixes the consumers.
	slices.SortStableFunc(losses, func(a, b lostcommits.Loss) int {
		return cmp.Or(cmp.Compare(a.Consumer, b.Consumer), cmp.Compare(a.Source, b.Source),
			cmp.Compare(a.Gap.Topic, b.Gap.Topic), cmp.Compare(a.Gap.Number, b.Gap.Number))
	})
	fmt.Fprintf(r.stdout, "\n%s\n", heading)
	t := output.NewTable(r.stdout, "CONSUMER", "GROUP", "TOPIC", "PARTITION", "OFFSETS", "RECORDS", "SINCE")
	for _, l := range losses {
		t.Row(l.Consumer, l.Source, l.Gap.Topic, l.Gap.Number, offsetsLeft(l.Gap), l.Gap.Left(), output.Time(l.Since))
	}
	return t.Flush()
}

// offsetsLeft names the first and the last offset that are not read again yet.
func offsetsLeft(g *lostcommits.Gap) string { return fmt.Sprintf("%d-%d", g.To-g.Left(), g.To-1) }

func (r *recoverCommand) printSpans(losses []lostcommits.Loss) error {
	if len(losses) == 0 {
		return nil
	}
	fmt.Fprint(r.stdout, "\ncannot be rewound; resend the messages from these time ranges:\n")
	t := output.NewTable(r.stdout, "CONSUMER", "FROM", "TO")
	for _, s := range lostcommits.Summarize(losses) {
		t.Row(s.Consumer, output.Time(s.Since), output.Time(s.Until))
	}
	return t.Flush()
}

// printNext tells the operator what the consumers will do after this run's decisions. It also prints a note
// if they still go back after an earlier decision.
func (r *recoverCommand) printNext(open, decided []lostcommits.Loss) {
	if len(decided) == 0 && len(inState(open, lostcommits.GoingBack)) == 0 {
		return
	}
	fmt.Fprintln(r.stdout)
	for _, s := range lostcommits.Summarize(decided) {
		name, records := s.Consumer, display.Count(s.Left, "record")
		switch {
		case r.yes:
			fmt.Fprintf(r.stdout, "%q will rewind, reprocess %s and continue in order\n", name, records)
		case s.State == lostcommits.Resend:
			fmt.Fprintf(r.stdout, "%q: the loss from %s to %s is closed\n", name, output.Time(s.Since), output.Time(s.Until))
		case s.State == lostcommits.TopicInDoubt:
			fmt.Fprintf(r.stdout, "%q will continue at its committed offsets\n", name)
		case s.State == lostcommits.Deleted:
			fmt.Fprintf(r.stdout, "%q: the loss of up to %s that Kafka deleted is closed\n", name, records)
		case s.State == lostcommits.GoingBack:
			fmt.Fprintf(r.stdout, "%q: the gap is closed with %s left. A consumer that has already rewound keeps reading; otherwise their writes stay lost\n", name, records)
		default:
			fmt.Fprintf(r.stdout, "%q will continue without rewinding: the writes of up to %s stay lost\n", name, records)
		}
	}
	if len(inState(open, lostcommits.GoingBack))+len(inState(decided, lostcommits.Paused, lostcommits.TopicInDoubt)) > 0 {
		fmt.Fprint(r.stdout, followText)
	}
}

// printPauses names the operator's pauses that keep gaps from being read. A restored backup
// may hold a pause that had ended long ago.
func (r *recoverCommand) printPauses(gaps []lostcommits.Loss, pauses []consumerpause.State) {
	for _, pause := range pauses {
		hasGap := slices.ContainsFunc(gaps, func(l lostcommits.Loss) bool { return l.Consumer == pause.Consumer })
		if hasGap && pause.Paused() {
			fmt.Fprintf(r.stdout, "\n%q is %s\n", pause.Consumer, pauseText(pause))
			fmt.Fprintf(r.stdout, "Its recovery is on hold while an operator has it paused: run \"semel consumer resume %s\".\n",
				display.Escape(display.ShellWord(pause.Consumer)))
		}
	}
}

// lossObject returns the JSON form of a loss. Its state is the one in which the command found l, but its
// decision may be the one that this run has made.
func (r *recoverCommand) lossObject(l lostcommits.Loss, decided []lostcommits.Loss) output.Object {
	state, changed := l.State(), isAmong(l, decided)
	if changed {
		l.Decision = r.answer()
	}
	o := output.Object{"id": uuidText(l.ID.Bytes), "consumer": l.Consumer, "state": state, "changed": changed}
	o.PutText("decision", string(l.Decision))
	o.PutTime("since", l.Since)
	o.PutTime("until", l.Until)
	o.PutTime("noticed_at", l.NoticedAt)
	if g := l.Gap; g != nil {
		o["group"], o["topic"], o["partition"] = l.Source, g.Topic, g.Number
		o["first_offset"], o["last_offset"], o["records"] = g.To-g.Left(), g.To-1, g.Left()
	}
	return o
}
