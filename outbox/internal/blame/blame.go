// Package blame decides whether a failed attempt to publish was caused by its event
// or by an outage. It does no I/O, and its types are not safe for concurrent use.
//
// The cause matters. An event that is at fault spends an attempt: its row records the failure,
// which in the end leads to quarantine. An outage must not quarantine healthy events.
//
// One failure cannot tell the two causes apart, but the results of other events can. Until then the
// event is a suspect: it blocks its aggregate in memory and spends no attempt, while the relay
// tries other aggregates. If the broker confirms an event that was sent later, that event has
// passed the suspect. If the suspect then fails in the same way again, it is blamed.
package blame

import (
	"cmp"
	"slices"
	"time"
)

const (
	// The judge assumes an outage after outageAfter new failures, if their events were all sent after the
	// last confirmed event. A failure is new unless its event has failed in the same way before.
	outageAfter = 3

	// An event can itself cause a short outage each time it is sent, so that it never fails alone.
	// The judge blames it once other events have passed it blameAfter times.
	blameAfter = 3
)

// Judge compares the attempts of one aggregate type. It numbers them with tickets,
// in the order in which they are sent. Its zero value has seen no attempt.
type Judge struct {
	tickets   int64 // tickets is the last ticket that was given out.
	confirmed int64 // confirmed is the highest ticket of a confirmed attempt.

	// doubts has the highest tickets of the failures that may be an outage, in ascending order. An event
	// that fails again as before adds no ticket.
	doubts [outageAfter]int64

	// part is nil unless events wait for an unavailable part of the broker, such as a partition.
	part *partialOutage

	// These fields describe the time since the last confirmation.
	streak     *streak // streak is nil until an attempt fails.
	permanents int     // permanents counts the permanent failures that spent an attempt.
	blameless  int     // blameless counts the failures that their events cannot have caused.
	failures   int     // failures counts the events that spent their first attempt.
}

// streak stands for all failures between two confirmations. The histories of the failed events point
// to the same streak, so that the later success of one event can clear the others.
type streak struct {
	// outage is set if one of the failed events was published later. The streak was then an outage,
	// and is no evidence against its other events.
	outage bool
}

// History is the evidence against one event. Its zero value has none.
type History struct {
	// last is the ticket of the latest failed attempt. first is the ticket of the failure with which the
	// evidence begins. The evidence begins again if the event fails with another symptom, or if the
	// streak of first turns out to be an outage. Both are 0 before the first failure.
	first, last             int64
	firstStreak, lastStreak *streak
	symptom                 int // symptom is the kind of those failures, such as one HTTP status, or 0 if unknown.

	failures int       // failures counts all failures, whatever their cause.
	passes   int       // passes counts how often another event was confirmed between two failures.
	suspect  bool      // suspect is set if the last failure spent no attempt.
	blamed   int       // blamed counts the failures in a row that the event caused.
	blamedAt time.Time // blamedAt is the time of the first of them.
	due      time.Time // due is the earliest retry of a suspect.

	// part is set if the event waits for a part of the broker. waits counts its failures since then.
	part  *partialOutage
	waits int
}

// IsSuspect reports whether the event's last failure spent no attempt. h may be nil.
func (h *History) IsSuspect() bool { return h != nil && h.suspect }

// NeedsOwnBatch reports whether the event may have made a whole batch fail, for example by causing a
// timeout. It must then be sent alone. The result is true if the event's last failure has a known symptom.
// Blameless failures do not count. h may be nil.
func (h *History) NeedsOwnBatch() bool { return h != nil && h.symptom != 0 }

// Due returns the earliest retry of a suspect. It is zero if the suspect may be retried at once.
func (h *History) Due() time.Time {
	if h.part != nil && h.part.isOver {
		return time.Time{}
	}
	return h.due
}

// ByFewestFailures puts the suspects with the fewest failures first, and among them the one that
// has waited longest. So an event that has failed once by chance does not wait behind many that
// always fail.
func ByFewestFailures(a, b *History) int {
	return cmp.Or(cmp.Compare(a.failures, b.failures), cmp.Compare(a.last, b.last))
}

// Ticket numbers the next attempt.
func (j *Judge) Ticket() int64 {
	j.tickets++
	return j.tickets
}

// InOutage reports whether the broker seems to be down. That takes outageAfter new failures that may be an
// outage, all of attempts that were sent after the last confirmed one.
func (j *Judge) InOutage() bool { return j.doubts[0] > j.confirmed }

// WorthRetrying reports whether another attempt of a suspect can lead to a verdict.
// Otherwise the attempt would only test whether the broker is available.
func (j *Judge) WorthRetrying(h *History) bool {
	if h.part != nil {
		// The event waits for a part of the broker. It is retried unless the whole broker may be down, which
		// the judge assumes after maxBlameless blameless failures without a confirmation.
		return j.blameless < maxBlameless
	}
	return h.blamed > 0 || j.passed(h)
}

// Confirm records a confirmed attempt. h is nil for an event that never failed.
func (j *Judge) Confirm(h *History, ticket int64) {
	j.confirmed = max(j.confirmed, ticket)
	j.streak, j.permanents, j.failures, j.blameless = nil, 0, 0, 0
	if h == nil {
		return
	}

	// The event has failed before and works now, so the judge takes its failures for an outage.
	if h.firstStreak != nil {
		h.firstStreak.outage, h.lastStreak.outage = true, true
	}
	if h.part != nil && h.part == j.part {
		j.part.isOver, j.part = true, nil
	}
}

// passed reports whether the broker has confirmed an event that was sent after the last failure of h.
func (j *Judge) passed(h *History) bool { return j.confirmed > h.last }

// fail records a failed attempt and reports whether the event caused it. The event is the cause if it
// fails as before, although the broker has confirmed a later event and seems to work. It is also the
// cause if other events have passed it blameAfter times.
func (j *Judge) fail(h *History, ticket int64, symptom int) bool {
	if j.streak == nil {
		j.streak = &streak{}
	}
	passed := h.last != 0 && j.passed(h)
	if passed {
		h.passes++
	}
	h.last, h.lastStreak, h.part, h.waits = ticket, j.streak, nil, 0
	failsAsBefore := h.first != 0 && !h.firstStreak.outage && h.symptom == symptom
	if !failsAsBefore {
		h.first, h.firstStreak, h.symptom = ticket, j.streak, symptom
	}
	brokerWorks := j.confirmed > h.first && !j.InOutage()
	causesOutages := passed && h.passes >= blameAfter
	return failsAsBefore && brokerWorks || causesOutages
}

// doubt makes the event a suspect, because its last failure may be an outage. Only a new failure is
// evidence of an outage. Its ticket replaces the lowest one in j.doubts, if it is higher.
func (j *Judge) doubt(h *History, isNew bool) {
	h.suspect, h.blamed, h.due = true, 0, time.Time{}
	if isNew {
		j.doubts[0] = max(j.doubts[0], h.last)
		slices.Sort(j.doubts[:])
	}
}
