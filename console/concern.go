package console

import (
	"slices"
	"strconv"
	"strings"

	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/internal/operator/health"
)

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
}

// NeedsPerson reports whether a person must act.
func (r *row) NeedsPerson() bool { return r.Severity == health.NeedsPerson }

// Title is the concern's summary, with the console's quotation marks around the consumer.
func (r *row) Title() string {
	return strings.Replace(r.Summary, strconv.Quote(r.Consumer), "“"+r.Consumer+"”", 1)
}

func rowOf(c *cause) *row {
	return &row{
		clock: c.clock, Chart: &c.Chart, Cause: c,
		Concern: health.Concern{
			Kind: health.DeadLetters, Severity: health.NeedsPerson, Consumer: c.Consumer,
			Count: health.Count{N: c.Count}, Unit: "dead", Since: c.Began, Growing: c.Growing(),
		},
	}
}

// addRows sorts the concerns into the sections of the overview.
func (s *snapshot) addRows(concerns []health.Concern) {
	var rows []*row
	for _, c := range concerns {
		rows = append(rows, s.rowsOf(c)...)
	}
	slices.SortStableFunc(rows, func(a, b *row) int { return health.Compare(&a.Concern, &b.Concern) })
	for _, r := range rows {
		switch {
		case r.NeedsPerson():
			s.Mine = append(s.Mine, r)
		case r.Severity == health.Unknown:
			s.Unknown = append(s.Unknown, r)
		case r.Kind == health.Paused, r.Kind == health.GoingBack && r.State.Operator.Paused():
			s.Paused = append(s.Paused, r)
		case len(r.Lines.List) > 0:
			s.Held = append(s.Held, r)
		default:
			s.Recovering = append(s.Recovering, r)
		}
		s.HasLosses = s.HasLosses || r.IsLoss()
	}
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
	case health.Rejected:
		if slices.ContainsFunc(others, func(o *row) bool { return o.Cause.Rejected() }) && len(c.Lines.List) <= 1 {
			return nil // that row tells of the pause too
		}
		r.Chart = &r.State.BacklogChart
	case health.Duplicates:
		r.Chart = &r.State.DuplicatesChart
	case health.LostCommits, health.Resend, health.GoingBack, health.Deleted, health.Untyped, health.NoEffect, health.Refused, health.Unwatched, health.Unordered:
	default:
		r.Chart = &r.State.BacklogChart
	}
	return []*row{r}
}

// causesOf returns the listed causes of a consumer. Those that wait for the outcome of a call are set apart.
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
