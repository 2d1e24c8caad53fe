package health

import (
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
		case found.Kind == Held, found.Kind == Outage && len(found.Lines.List) > 0:
			found.Title = Sentence{"messages of ", c.quoted(), " are waiting for ", found.Lines.names()}
		case found.Kind != Outage && found.Kind != Rejected:
			continue
		}
		found.Halted, found.Detail = true, nil
		found.Title = append(found.Title, ", and the consumer is ", halt)
		found.situation = halted
	}
}
