package metrics

import (
	"errors"

	"github.com/semel-go/semel/internal/operator/health"
)

// judge also returns figures with an error: an unreadable part must not hide the
// concerns of the others.
func (b *Backlog) judge(state *health.State) (*Snapshot, error) {
	s := NewSnapshot()
	for _, c := range health.Judge(state) {
		if c.Severity == health.NeedsPerson {
			s.add(Concerns, 1, string(c.Kind), b.subjectOf(&c))
		}
	}
	if state.Knows(health.PartActivity) {
		b.addPresence(s, state)
	}
	var errs []error
	for _, unread := range state.Unread {
		errs = append(errs, unread.Err)
	}
	return s, errors.Join(errs...)
}

func (b *Backlog) subjectOf(c *health.Concern) string {
	if c.Consumer == "" {
		return "outbox"
	}
	return b.consumers.Of(c.Consumer)
}

// addPresence adds no series for a consumer that need not run, or for a broker that no process counts.
func (b *Backlog) addPresence(s *Snapshot, state *health.State) {
	for _, c := range state.Consumers {
		if c.Running || c.IsDown() {
			s.add(ConsumerUp, flag(c.Running), b.consumers.Of(c.Name))
		}
		if lag := state.InBroker(c); !lag.Unknown {
			s.add(BrokerLag, float64(lag.N), b.consumers.Of(c.Name))
		}
	}
}
