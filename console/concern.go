package console

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/internal/operator/health"
)

// A concern is a problem that package health has found, such as a stopped consumer. That package also orders
// them. This file turns them into the rows of the sections that [snapshot] describes.

// row is a concern with the data for its wording in templates/concerns.html.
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

// Title is the concern's summary, as a sentence with the console's quotation marks around the names of the
// consumer and its accounts.
func (r *row) Title() string {
	quotes := []string{strconv.Quote(r.Consumer), "“" + r.Consumer + "”"}
	for _, line := range r.Lines.Named() {
		quotes = append(quotes, fmt.Sprintf("%.255q", line.Breaker), "“"+clip(maxName, line.Breaker)+"”")
	}
	title := strings.NewReplacer(quotes...).Replace(r.Summary)
	if r.Halted && r.Kind != health.Rejected && !strings.HasPrefix(title, "“") { // a rejection's summary begins with a name
		return strings.ToUpper(title[:1]) + title[1:]
	}
	return title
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

// rowFor adds the data for its wording and its chart to a problem.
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
