package main

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/semel-go/semel/internal/display"
	"github.com/semel-go/semel/internal/tables/lostcommits"
)

// The fixed paragraphs of semel recover.
const (
	noLossText = `no open loss

Only a running consumer can notice a loss. If none has run since the failover or restore, start
the consumers and run this command again.
`
	unnoticedText = `
A consumer of RabbitMQ or webhooks notices a loss only if its process kept running. If it was
restarted in between, have its messages sent again from the time of the loss.
`
	repeatWarning = `
warning: the handlers run again. Events and calls of the lost transactions will be made again,
although they may have been published or sent already. The events get new ids, unless the handler
sets them. The calls keep their keys.
`
	followText = "Running consumers follow without a restart. A consumer that does not run follows when it starts.\n"
)

// print shows the losses that stay open, and what happens to those that were decided.
func (r *recoverCommand) print(open, decided []lostcommits.Loss) error {
	if r.asJSON {
		return writeJSON(r.stdout, objects(open, func(l lostcommits.Loss) object { return r.lossObject(l, decided) }))
	}
	if len(open) == 0 {
		fmt.Fprint(r.stdout, noLossText, unnoticedText)
		return nil
	}
	fmt.Fprintf(r.stdout, "the database has lost commits since %s\n", formatTime(earliestLoss(open).Since))
	left := r.stillOpen(open, decided)
	err := errors.Join(
		r.printGaps("paused until you decide; -yes reads these records again:", inState(left, lostcommits.Paused)),
		r.printGaps("going back to read these records again:", inState(left, lostcommits.GoingBack)),
		r.printSpans(inState(left, lostcommits.Resend)),
	)
	if !r.accept {
		fmt.Fprint(r.stdout, unnoticedText, repeatWarning)
	}
	r.printNext(open, decided)
	return err
}

// stillOpen returns the open losses as they are after this run.
func (r *recoverCommand) stillOpen(open, decided []lostcommits.Loss) (left []lostcommits.Loss) {
	for _, l := range open {
		if isAmong(l, decided) {
			l.Decision, _ = r.decision()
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
	// Each process notes its partitions in its own time, which would mix the consumers.
	slices.SortStableFunc(losses, func(a, b lostcommits.Loss) int {
		return cmp.Or(cmp.Compare(a.Consumer, b.Consumer), cmp.Compare(a.Source, b.Source),
			cmp.Compare(a.Gap.Topic, b.Gap.Topic), cmp.Compare(a.Gap.Number, b.Gap.Number))
	})
	fmt.Fprintf(r.stdout, "\n%s\n", heading)
	t := newTable(r.stdout, "CONSUMER", "GROUP", "TOPIC", "PARTITION", "OFFSETS", "RECORDS", "SINCE")
	for _, l := range losses {
		t.row(l.Consumer, l.Source, l.Gap.Topic, l.Gap.Number, offsetsLeft(l.Gap), l.Gap.Left(), formatTime(l.Since))
	}
	return t.flush()
}

// offsetsLeft names the first and the last offset that are not read again yet.
func offsetsLeft(g *lostcommits.Gap) string { return fmt.Sprintf("%d-%d", g.To-g.Left(), g.To-1) }

func (r *recoverCommand) printSpans(losses []lostcommits.Loss) error {
	if len(losses) == 0 {
		return nil
	}
	fmt.Fprint(r.stdout, "\ncannot go back; have the messages of these times sent again:\n")
	t := newTable(r.stdout, "CONSUMER", "FROM", "TO")
	for _, s := range lostcommits.Summarize(losses) {
		t.row(s.Consumer, formatTime(s.Since), formatTime(s.Until))
	}
	return t.flush()
}

// printNext says what follows from the decisions, or from an earlier one.
func (r *recoverCommand) printNext(open, decided []lostcommits.Loss) {
	if len(decided) == 0 && len(inState(open, lostcommits.GoingBack)) == 0 {
		return
	}
	fmt.Fprintln(r.stdout)
	for _, s := range lostcommits.Summarize(decided) {
		name, records := oneLine(s.Consumer, lineWidth), display.Count(s.Left, "record")
		switch {
		case r.yes:
			fmt.Fprintf(r.stdout, "%s goes back, reads %s again and continues in order\n", name, records)
		case s.State == lostcommits.Resend:
			fmt.Fprintf(r.stdout, "%s: the loss from %s to %s is closed\n", name, formatTime(s.Since), formatTime(s.Until))
		case s.State == lostcommits.GoingBack:
			fmt.Fprintf(r.stdout, "%s: the gap is closed with %s left. A consumer that has already gone back keeps reading; otherwise their effects stay lost\n", name, records)
		default:
			fmt.Fprintf(r.stdout, "%s continues without going back: the effects of up to %s stay lost\n", name, records)
		}
	}
	if len(inState(open, lostcommits.GoingBack))+len(inState(decided, lostcommits.Paused)) > 0 {
		fmt.Fprint(r.stdout, followText)
	}
}

// lossObject has the state in which the command found l. Its decision includes that of this run.
func (r *recoverCommand) lossObject(l lostcommits.Loss, decided []lostcommits.Loss) object {
	state, changed := l.State(), isAmong(l, decided)
	if changed {
		l.Decision, _ = r.decision()
	}
	o := object{"id": uuidText(l.ID.Bytes), "consumer": l.Consumer, "state": state, "changed": changed}
	o.putText("decision", string(l.Decision))
	o.putTime("since", l.Since)
	o.putTime("until", l.Until)
	o.putTime("noticed_at", l.NoticedAt)
	if g := l.Gap; g != nil {
		o["group"], o["topic"], o["partition"] = l.Source, g.Topic, g.Number
		o["first_offset"], o["last_offset"], o["records"] = g.To-g.Left(), g.To-1, g.Left()
	}
	return o
}

// lossDetail describes a loss in the record of a decision.
func lossDetail(l lostcommits.Loss) string {
	if l.Gap == nil {
		return fmt.Sprintf("%s to %s", formatTime(l.Since), formatTime(l.Until))
	}
	return fmt.Sprintf("group %s, topic %s, partition %d, offsets %s", l.Source, l.Gap.Topic, l.Gap.Number, offsetsLeft(l.Gap))
}
