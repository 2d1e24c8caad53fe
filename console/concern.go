package console

import (
	"slices"
	"strconv"
	"strings"

	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/internal/operator/health"
)

// A concern is a problem that package health has found, such as a stopped consumer. This file turns concerns
// into rows, and sorts the rows into the sections that [snapshot] describes. The subject of a row is one
// consumer, the outbox or the database server.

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

// Title is the concern's summary, with the console's quotation marks around the consumer.
func (r *row) Title() string {
	return strings.Replace(r.Summary, strconv.Quote(r.Consumer), "“"+r.Consumer+"”", 1)
}

// CountsAttempts reports whether the row shows failed attempts instead of failing messages. Failing messages
// can be counted only once they are stored in the inbox, not while they are retried in memory.
func (r *row) CountsAttempts() bool {
	return r.Kind == health.Failing && r.Count.Unknown && r.State.Failed.N > 0
}

// hasSubjectOf reports whether both rows concern one consumer, or the outbox, or the server.
func (r *row) hasSubjectOf(other *row) bool {
	return r.Consumer == other.Consumer && r.Outbox == other.Outbox
}

// isEffectOfDeaths reports whether the row is about several blocked keys, of which the worst waits behind a
// dead letter. A key is blocked while its later messages wait behind a failing or dead one.
func (r *row) isEffectOfDeaths() bool {
	return r.Kind == health.BlockedKeys && r.State.Blocked.Holding > 1 && r.State.Blocked.Worst[0].DeadLetterID != 0
}

// rowOf returns the row for one [cause], a group of similar dead letters.
func rowOf(c *cause) *row {
	since := c.Began
	// A rejection is an outage in which a dependency refuses the consumer's credentials. If the first letters
	// come from an earlier rejection, the row shows the start of the current one.
	if c.StillRejected() && c.predatesRejection(c.Began) {
		since = c.State.Outage().BeganAt
	}
	return &row{
		clock: c.clock, Chart: &c.Chart, Cause: c,
		Concern: health.Concern{
			Kind: health.DeadLetters, Severity: health.NeedsPerson, Consumer: c.Consumer,
			Count: health.Count{N: c.Count}, Unit: "dead", Since: since, Growing: c.Growing(),
		},
	}
}

// addRows sorts the concerns into the sections of the overview, which [snapshot] describes. The kind GoingBack
// means that a consumer reads lost messages again. An operator's pause also stops that reading.
func (s *snapshot) addRows(concerns []health.Concern) {
	var rows []*row
	for _, c := range concerns {
		rows = append(rows, s.rowsOf(c)...)
	}
	slices.SortStableFunc(rows, func(a, b *row) int { return health.Compare(&a.Concern, &b.Concern) })
	for _, r := range mergeRejections(rows) {
		switch {
		case r.NeedsPerson():
			s.Mine = append(s.Mine, r)
		case r.Severity == health.Unknown:
			s.Unknown = append(s.Unknown, r)
		case r.Kind == health.Paused, r.Kind == health.GoingBack && r.State.Operator.Paused():
			s.Paused = append(s.Paused, r)
		case len(r.Lines.List) > 0: // messages wait for the circuit breakers of accounts
			s.Held = append(s.Held, r)
		default:
			s.Recovering = append(s.Recovering, r)
		}
		s.HasLosses = s.HasLosses || r.IsLoss()
	}
	s.Mine, s.Paused, s.Held, s.Recovering = bySubject(s.Mine), bySubject(s.Paused), bySubject(s.Held), bySubject(s.Recovering)
}

// mergeRejections avoids two rows for one problem. When a dependency rejects a consumer's credentials, the
// consumer may have a row for that outage, and another for the dead letters that the rejection has caused.
// Only the row of the letters stays. It takes the higher of both places, because a few old letters alone
// would rank a lasting outage too low.
func mergeRejections(rows []*row) []*row {
	for _, r := range slices.Clone(rows) {
		// The row of an outage with several accounts stays, because no other row names them all.
		if r.Kind != health.Rejected || len(r.Lines.List) > 1 {
			continue
		}
		letters := slices.IndexFunc(rows, func(o *row) bool { return o.hasSubjectOf(r) && o.Cause != nil && o.Cause.StillRejected() })
		if letters < 0 {
			continue
		}
		outage := slices.Index(rows, r)
		higher, lower := min(outage, letters), max(outage, letters)
		rows[higher] = rows[letters]
		rows = slices.Delete(rows, lower, lower+1)
	}
	return rows
}

// bySubject gathers the rows of each subject at the place of its most urgent one.
func bySubject(rows []*row) []*row {
	var gathered []*row
	for len(rows) > 0 {
		var own, others []*row
		for _, r := range rows {
			if r.hasSubjectOf(rows[0]) {
				own = append(own, r)
			} else {
				others = append(others, r)
			}
		}
		// An operator can unblock a single key with one decision. Many blocked keys need a fix for the cause of
		// their dead letters, so the row of that cause moves to the front.
		if i := slices.IndexFunc(own, func(r *row) bool { return r.Cause != nil }); i > 0 && own[0].isEffectOfDeaths() {
			own = slices.Concat(own[i:i+1], own[:i], own[i+1:])
		}
		for _, r := range own[1:] {
			r.Continues = true
		}
		gathered, rows = append(gathered, own...), others
	}
	return gathered
}

// rowsWhere returns the matching rows in the order of the overview. It omits the section Unknown, whose
// rows say that a part of the database could not be read.
func (s *snapshot) rowsWhere(matches func(*row) bool) []*row {
	return slices.DeleteFunc(slices.Concat(s.Mine, s.Paused, s.Held, s.Recovering), func(r *row) bool { return !matches(r) })
}

// rowsOf returns one row for a concern, except that dead letters are shown by their causes.
func (s *snapshot) rowsOf(c health.Concern) []*row {
	r := &row{clock: s.clock, Concern: c}
	switch {
	case c.Unread != nil:
		r.Error = describe(c.Unread.Err)
		return []*row{r}
	case c.IsOfServer():
		return []*row{r}
	case c.Consumer == "":
		r.Outbox = s.Outbox
		if c.Kind != health.Quarantine {
			r.Chart = &s.Outbox.Chart
		}
		return []*row{r}
	}
	r.State = s.Consumer(c.Consumer)
	ofCalls, others := s.causesOf(r.State)
	switch c.Kind {
	case health.DeadLetters:
		if len(others) > 0 {
			return others
		}
	case health.UnknownCalls:
		if len(ofCalls) > 0 {
			r.Chart = ofCalls[0].Chart
		}
	case health.Failing:
		r.Chart = &r.State.BacklogChart
		if r.CountsAttempts() {
			r.Chart = &r.State.FailedChart
		}
	case health.Duplicates:
		r.Chart = &r.State.DuplicatesChart
	case health.LostCommits, health.Resend, health.GoingBack, health.Deleted, health.Untyped, health.NoEffect, health.Refused, health.Unwatched, health.Unordered:
		// These kinds have no chart.
	default:
		r.Chart = &r.State.BacklogChart
	}
	return []*row{r}
}

// causesOf returns a row for each listed [cause] of a consumer. ofCalls has the causes whose dead letters
// wait until an operator resolves a call with an unknown outcome.
func (s *snapshot) causesOf(c *consumer) (ofCalls, others []*row) {
	for _, cause := range s.Causes {
		switch {
		case cause.Consumer != c.Name:
		case cause.Reason == dlq.CallUnknown && c.UnknownCalls.N > 0:
			ofCalls = append(ofCalls, rowOf(cause))
		default:
			others = append(others, rowOf(cause))
		}
	}
	return ofCalls, others
}
