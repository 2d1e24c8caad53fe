package health

import (
	"slices"

	"github.com/semel-go/semel/internal/operator/history"
	"github.com/semel-go/semel/internal/tables/activity"
)

// Halt says why the consumer is handling no messages, and will not continue by itself. The text completes
// the sentence "The consumer is ...". It is empty if no such reason is known.
func (c *Consumer) Halt() string {
	outage := c.Outage()
	switch {
	case c.IsRetired():
		return "retired"
	case c.IsDown() && c.Operator.Paused():
		return "not running, and paused by an operator"
	case c.IsDown():
		return "not running"
	case c.Operator.Paused():
		return "paused by an operator"
	case outage != nil && (outage.Cause == activity.LostCommits || outage.Cause == history.PauseTooOld):
		return "paused"
	}
	return ""
}

// nameFull extends the concerns about blocked and failing messages while deliveries wait for room in the inbox.
// Their counts then lack the messages that are still in the broker.
func (s *State) nameFull(c *Consumer, concerns []Concern) {
	if !slices.ContainsFunc(c.Alarms, func(a Alarm) bool { return a.Kind == activity.Full && s.stands(&a) }) {
		return
	}
	for i := range concerns {
		found := &concerns[i]
		if found.Kind != BlockedKeys && found.Kind != Failing {
			continue
		}
		found.Title = append(found.Title, ", and a partition or queue has stopped")
		found.Detail = Sentence{"the inbox has reached MaxStoredPerKey or MaxStored"}
		if n := s.InBroker(c); n.N > 0 {
			found.Detail = append(found.Detail, ", and the broker holds ", n.Of("message"))
		}
		found.Count.AtLeast = found.Count.AtLeast || found.Kind == BlockedKeys
		found.Growing = true
	}
}

// nameHalt rewrites the concerns that would promise further attempts of a halted consumer. Their kinds and
// severities stay, and so do the alerts.
func nameHalt(c *Consumer, concerns []Concern) {
	halt := c.Halt()
	if halt == "" {
		return
	}
	for i := range concerns {
		found := &concerns[i]
		switch {
		case found.Kind == Failing && (found.Severity == Recovering || found.Count.N > 0): // otherwise none is stored
			found.Title = Sentence{"failed messages of ", c.quoted(), " are waiting"}
		case found.Kind == Held, found.Kind == Outage && len(found.AccountBacklogs.List) > 0:
			found.Title = Sentence{"messages of ", c.quoted(), " are waiting for ", found.AccountBacklogs.names()}
		case found.Kind != Outage && found.Kind != Rejected:
			continue
		}
		found.Halted, found.Detail = true, nil
		found.Title = append(found.Title, ", and the consumer is ", halt)
		found.situation = halted
	}
}
