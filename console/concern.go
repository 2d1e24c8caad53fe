package console

import (
	"fmt"
	"html/template"
	"slices"
	"strings"
	"time"

	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/internal/operator/health"
)

// A concern is a problem that package health has found, such as a stopped consumer. That package also orders
// them. This file turns them into the rows of the sections that [snapshot] describes.

// row is a concern with its chart, for templates/concerns.html.
type row struct {
	clock
	health.Concern
	Chart *series

	// Cause is set if the row shows one cause of a consumer's dead letters.
	Cause *cause

	// State is set for a concern of a consumer, and Outbox for one of the outbox.
	State  *consumer
	Outbox *outboxState

	// Continues is set if the row above, in the same section, has the same subject.
	Continues bool
}

// NeedsPerson reports whether a person must act.
func (r *row) NeedsPerson() bool { return r.Severity == health.NeedsPerson }

// Words returns a sentence of package health as markup, with a capital at its start.
func (c clock) Words(s health.Sentence) template.HTML {
	if len(s) == 0 {
		return ""
	}
	if first, ok := s[0].(string); ok && first != "" {
		s = health.Sentence{strings.ToUpper(first[:1]) + first[1:], s[1:]}
	}
	return c.markup(s)
}

func (c clock) markup(part any) (html template.HTML) {
	switch part := part.(type) {
	case health.Sentence:
		for _, inner := range part {
			html += c.markup(inner)
		}
		return html
	case health.Name:
		return quoted(part)
	case health.MessageID:
		return `<a href="` + c.markup(link("message", "q", string(part))) + `">` + isolated(part) + "</a>"
	case health.Value:
		return "<bdi>" + c.markup(clip(400, string(part))) + "</bdi>"
	case health.Command:
		return "<kbd>" + c.markup(string(part)) + "</kbd>"
	case time.Time:
		return c.markup(c.Second(part))
	}
	return template.HTML(template.HTMLEscapeString(fmt.Sprint(part)))
}

// concernPage is the page on which an operator can follow a concern's advice.
type concernPage struct{ Address, Label string }

// Page returns nil if the console has no page for the concern.
func (r *row) Page() *concernPage {
	switch {
	case len(r.AccountBacklogs.List) > 0, r.Kind == health.SharedBreaker:
		return &concernPage{link("accounts", "consumer", r.Consumer), "Show the accounts"}
	case r.Kind == health.DeadLetters:
		return &concernPage{link("dead", "consumer", r.Consumer), "Show the dead letters"}
	case r.Kind == health.UnknownCalls:
		return &concernPage{"calls", "Resolve the calls"}
	case r.Kind == health.BlockedKeys && r.State.Blocked.Worst[0].DeadLetterID != 0:
		return &concernPage{link("message", "letter", r.State.Blocked.Worst[0].DeadLetterID), "Show the dead letter"}
	case r.Kind == health.BlockedKeys:
		return &concernPage{link("message", "q", r.State.Blocked.Worst[0].Key), "Show the key"}
	case r.Kind == health.Paused:
		return &concernPage{link("pause", "consumer", r.Consumer), "Resume it"}
	case r.Kind == health.Failing, r.Kind == health.NoWorker:
		return &concernPage{link("waiting", "consumer", r.Consumer), "Show the waiting messages"}
	case r.Halted:
		return &concernPage{link("consumer", "name", r.Consumer), "Show the consumer"}
	case r.Kind == health.Quarantine:
		return &concernPage{"outbox#quarantine", "Retry or discard the events"}
	case r.Kind == health.FailingEvents, r.Kind == health.StoppedEvents:
		return &concernPage{"outbox#failing", "Show the failing events"}
	case r.Kind == health.NoRelay:
		return &concernPage{"outbox#start", "How to start a relay"}
	case r.Outbox != nil:
		return &concernPage{"outbox", "Show the outbox"}
	}
	return nil
}

// CountsAttempts reports whether the row shows failed attempts instead of failing messages. Failing messages
// can be counted only once they are stored in the inbox, not while they are retried in memory.
func (r *row) CountsAttempts() bool {
	return r.Kind == health.Failing && r.Count.Unknown && r.State.Failed.N > 0
}

// rowOf returns the row for one [cause], a group of similar dead letters.
func rowOf(c *cause) *row {
	return &row{clock: c.clock, Chart: &c.Chart, Cause: c, Concern: c.State.ProblemOf(&c.Group).Concern}
}

// addRows sorts the problems into the sections of the overview, which [snapshot] describes.
func (s *snapshot) addRows(problems []health.Problem) {
	sections := map[health.Section]*[]*row{
		health.SectionPerson: &s.Mine, health.SectionUnknown: &s.Unknown, health.SectionHalted: &s.Paused,
		health.SectionHeld: &s.Held, health.SectionRecovering: &s.Recovering,
	}
	for i := range problems {
		p := &problems[i]
		r := s.rowFor(p)
		r.Continues = p.Continues
		*sections[p.Section] = append(*sections[p.Section], r)
		s.HasLosses = s.HasLosses || r.IsLoss()
	}
}

// OnlyPauses reports whether an operator has paused the consumer of each row of the section Paused.
func (s *snapshot) OnlyPauses() bool {
	return !slices.ContainsFunc(s.Paused, func(r *row) bool { return !r.State.Operator.Paused() })
}

// rowsWhere returns the matching rows in the order of the overview. It omits the section Unknown, whose
// rows say that a part of the database could not be read.
func (s *snapshot) rowsWhere(matches func(*row) bool) []*row {
	return slices.DeleteFunc(slices.Concat(s.Mine, s.Paused, s.Held, s.Recovering), func(r *row) bool { return !matches(r) })
}

// rowFor adds its subject and its chart to a problem.
func (s *snapshot) rowFor(p *health.Problem) *row {
	r := &row{clock: s.clock, Concern: p.Concern}
	switch {
	case p.Cause != nil:
		return rowOf(s.Causes[slices.IndexFunc(s.Causes, func(c *cause) bool { return c.ID == p.Cause.ID })])
	case p.Unread != nil:
		r.Error = describe(p.Unread.Err)
		return r
	case p.IsOfServer():
		return r
	case p.Consumer == "":
		r.Outbox = s.Outbox
		if p.Kind != health.Quarantine {
			r.Chart = &s.Outbox.Chart
		}
		return r
	}
	r.State = s.Consumer(p.Consumer)
	if len(p.AccountBacklogs.List) > 0 || p.Kind == health.SharedBreaker {
		return r // no table has the past sizes of an account's backlog
	}
	switch p.Kind {
	case health.UnknownCalls:
		if i := slices.IndexFunc(s.Causes, func(c *cause) bool { return c.Consumer == p.Consumer && c.Reason == dlq.CallUnknown }); i >= 0 {
			r.Chart = &s.Causes[i].Chart
		}
	case health.Failing:
		r.Chart = &r.State.BacklogChart
		if r.CountsAttempts() {
			r.Chart = &r.State.FailedChart
		}
	case health.Duplicates:
		r.Chart = &r.State.DuplicatesChart
	case health.DeadLetters, health.LostCommits, health.Resend, health.GoingBack, health.Deleted, health.Untyped, health.NoEffect, health.Refused, health.Unwatched, health.Unordered:
		// These kinds have no chart.
	default:
		r.Chart = &r.State.BacklogChart
	}
	return r
}
