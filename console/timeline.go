package console

import (
	"slices"
	"time"

	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/internal/operator/history"
)

// This file draws the history of one id or key as a timeline. Each consumer has a lane: the column
// in which the markers of its rows stand.

// maxLanes is the number of lanes that the stylesheet draws. Further consumers
// share the last one.
const maxLanes = 6

// moment is one row of a history. Its kind is that of a step, or "now" for the
// state of an unfinished message or event.
type moment struct {
	history.Entry
	Lane int

	// Attempts holds consecutive failed attempts of one message.
	Attempts []history.Step
}

const kindNow history.StepKind = "now"

// Shape is the CSS class of the row's marker: "bad" for a failure, "wait" for a wait, "now" for a state that
// needs an operator, and otherwise "".
func (m *moment) Shape() string {
	switch m.Kind {
	case history.AttemptFailed, history.Dead, history.EventFailed, history.EventQuarantined:
		return "bad"
	case history.Stored, history.CallBegan:
		return "wait"
	case history.Called:
		return callShape(m.Call().State)
	case kindNow:
		if m.needsOperator() {
			return "now"
		}
		return "wait"
	}
	return ""
}

func callShape(state string) string {
	switch state {
	case "done":
		return ""
	case "failed":
		return "bad"
	case "unknown":
		return "now"
	}
	return "wait"
}

// Call returns the call of a row of the kind [history.Called]. It finds the call by the row's Detail, which has
// the call's step and state. Package history makes each such row from one of these calls, so there is always a
// match.
func (m *moment) Call() history.Call {
	calls := m.Message.Calls
	return calls[slices.IndexFunc(calls, func(c history.Call) bool { return m.Detail == c.Step+": "+c.State })]
}

// Took is the time from the first to the last failed attempt.
func (m *moment) Took() time.Duration { return m.Attempts[len(m.Attempts)-1].At.Sub(m.At) }

// LastError is the error of the last failed attempt.
func (m *moment) LastError() string { return m.Attempts[len(m.Attempts)-1].Error }

// SameError reports whether all attempts failed with one error.
func (m *moment) SameError() bool {
	return !slices.ContainsFunc(m.Attempts, func(s history.Step) bool { return s.Error != m.Error })
}

// Undecided returns the calls on which an operator must decide before a replay of the row's message.
func (m *moment) Undecided() (open []history.Call) {
	diedOfCall := slices.ContainsFunc(m.Message.Letters, func(l history.Letter) bool { return l.Reason == string(dlq.CallUnknown) })
	for _, c := range m.Message.Calls {
		if c.State == "unknown" || c.State == "started" && diedOfCall {
			open = append(open, c)
		}
	}
	return open
}

// callDecision is an operator's answer for the call of one step.
type callDecision struct{ Step, Answer string }

// OnCall returns the row's decision on a call. Its Answer is empty for any other row.
func (m *moment) OnCall() (d callDecision) {
	d.Step, d.Answer = m.CallDecision()
	return d
}

// needsOperator reports whether the moment's event is quarantined or, without an
// event, its message is dead.
func (m *moment) needsOperator() bool {
	if m.Event != nil {
		return m.Event.State == "quarantined"
	}
	return m.Message.State == "dead"
}

// momentsOf returns the rows of a history and the number of its lanes. The failed attempts of a message share
// one row, until the message dies or an operator decides on it. At the end, each unfinished message or event
// gets a row with its current state.
func momentsOf(s *history.History) (moments []*moment, lanes int) {
	var consumers []string
	add := func(e history.Entry) *moment {
		var consumer string // events without a message share a lane
		if e.Message != nil {
			consumer = e.Message.Consumer
		}
		if !slices.Contains(consumers, consumer) {
			consumers = append(consumers, consumer)
		}
		m := &moment{Entry: e, Lane: min(slices.Index(consumers, consumer), maxLanes-1)}
		moments = append(moments, m)
		return m
	}
	failing := map[*history.Message]*moment{}        // the row that collects a message's further failed attempts
	writers := map[*history.Event]*history.Message{} // the message whose handler wrote an event
	for _, e := range s.Timeline() {
		switch run := failing[e.Message]; {
		case e.Kind == history.AttemptFailed && run != nil:
			run.Attempts = append(run.Attempts, e.Step)
		case e.Kind == history.AttemptFailed:
			failing[e.Message] = add(e)
			failing[e.Message].Attempts = []history.Step{e.Step}
		default:
			add(e)
			writers[e.Event] = e.Message
			if e.Kind == history.Dead || e.Kind == history.Decision {
				delete(failing, e.Message)
			}
		}
	}
	for i := range s.Messages {
		if m := &s.Messages[i]; !m.IsSettled() {
			add(history.Entry{Step: history.Step{Kind: kindNow}, Message: m})
		}
	}
	for i := range s.Events {
		if e := &s.Events[i]; e.State != "published" && e.State != "discarded" {
			add(history.Entry{Step: history.Step{Kind: kindNow}, Message: writers[e], Event: e})
		}
	}
	return moments, min(max(len(consumers), 1), maxLanes)
}

// summary sorts the consumers of a history by the states of their messages. A consumer with a dead message is
// not listed as waiting, and it is listed as handled only if it is in no other list.
type summary struct {
	Dead, Waiting, Discarded, Handled []string

	// These count events. Unpublished has those that are neither published nor discarded.
	Unpublished, Quarantined, DiscardedEvents int
}

func summarize(s *history.History) summary {
	var sum summary
	for i := range s.Messages {
		m, list := &s.Messages[i], &sum.Waiting
		switch {
		case m.State == "dead" || slices.ContainsFunc(m.Letters, func(l history.Letter) bool { return l.State == "open" }):
			list = &sum.Dead
		case m.State == "discarded" && m.Mismatch: // the first message of its id decides
			continue
		case m.State == "discarded":
			list = &sum.Discarded
		case m.IsSettled():
			list = &sum.Handled
		}
		if !slices.Contains(*list, m.Consumer) {
			*list = append(*list, m.Consumer)
		}
	}
	sum.Waiting = slices.DeleteFunc(sum.Waiting, func(c string) bool { return slices.Contains(sum.Dead, c) })
	sum.Handled = slices.DeleteFunc(sum.Handled, func(c string) bool {
		return slices.Contains(slices.Concat(sum.Dead, sum.Waiting, sum.Discarded), c)
	})
	for i := range s.Events {
		switch s.Events[i].State {
		case "published":
		case "discarded":
			sum.DiscardedEvents++
		case "quarantined":
			sum.Quarantined++
			sum.Unpublished++
		default:
			sum.Unpublished++
		}
	}
	return sum
}
