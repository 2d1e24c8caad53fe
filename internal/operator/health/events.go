package health

import (
	"slices"

	"github.com/semel-go/semel/internal/operator/history"
	"github.com/semel-go/semel/internal/tables/activity"
)

// events judges each state of events on its own, so that one problem cannot hide another.
func (j *judge) events(o *Outbox) {
	if o.Quarantined.Count.N > 0 {
		j.add(NeedsPerson, quarantine(o))
	}
	if o.Failing.Count.N > 0 {
		// Since is the earliest first failure of these events. Oldest is when the oldest of them was written.
		lasts := j.hasLasted(o.Failing.Since, failingAfter) || j.hasLasted(o.Failing.Oldest, lateAfter)
		j.add(personIf(lasts), failingEvents(o))
	}
	// A relay stops an aggregate type when too many of its events have failed, and records that as an outage.
	if stopped := o.openOutages(activity.MaxBlocked); len(stopped) > 0 {
		j.add(NeedsPerson, stoppedEvents(stopped))
	}
	if refused := o.openOutages(activity.WrongDestination); len(refused) > 0 {
		j.add(NeedsPerson, wrongDestination(refused))
	}
	oldest, outage := earliest(o.Pending.Oldest, o.Failing.Oldest), o.Outage()
	isLate := j.hasLasted(o.Free.Oldest, lateAfter) // a free event waits behind no failing or quarantined one
	hasNoRelay := o.Relays == 0 && j.Knows(PartEvents)
	conflicts := o.openOutages(activity.TopologyConflict)
	switch {
	case len(conflicts) > 0: // no retry can succeed, so an operator must act before any event waits
		j.add(NeedsPerson, topologyConflict(o, &conflicts[0]))
	case o.Unpublished().N == 0:
	case hasNoRelay && j.hasLasted(oldest, relayGrace):
		j.add(NeedsPerson, noRelay(o, oldest))
	case outage != nil:
		since := outageStart(o.Outages, outage)
		j.add(personIf(isLate || j.hasLasted(since, outageAfter)), noBroker(o, outage, since))
	case isLate:
		j.add(NeedsPerson, lateEvents(o))
	}
}

func (o *Outbox) openOutages(cause history.PauseCause) []history.Pause {
	return slices.DeleteFunc(slices.Clone(o.Outages), func(p history.Pause) bool { return p.Cause != cause || !p.EndedAt.IsZero() })
}
