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
	// outageAfter is how many new failures indicate an outage, if their events were all sent after
	// the last confirmed event.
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

	// doubts has the highest tickets of new failures that may be an outage, ascending.
	doubts [outageAfter]int64

	// part is nil unless events wait for an unavailable part of the broker, such as a partition.
	part *partialOutage

	// These fields describe the time since the last confirmation.
	streak     *streak // streak is nil until an attempt fails.
	permanents int     // permanents counts the permanent failures that spent an attempt.
	blameless  int     // blameless counts the blameless failures.
	failures   int     // failures counts the events that spent their first attempt.
}

// streak stands for all failures between two confirmations.
type streak struct {
	// outage is set if one of the failed events was published later. The streak was then an outage,
	// and is no evidence against its other events.
	outage bool
}

// History is the evidence against one event. Its zero value has none.
type History struct {
	// first and last are the tickets of two failed attempts with the same symptom.
	// first moves when the evidence starts again.
	first, last             int64
	firstStreak, lastStreak *streak
	symptom                 int

	failures int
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

// NeedsOwnBatch reports whether the event may have failed a whole batch, as a
// timeout does. It must then be sent alone. h may be nil.
func (h *History) NeedsOwnBatch() bool { return h != nil && h.symptom != 0 }

// Due returns the earliest retry of a suspect. It is zero if any time will do.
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

// InOutage reports whether the latest events all failed.
func (j *Judge) InOutage() bool { return j.doubts[0] > j.confirmed }

// WorthRetrying reports whether another attempt of a suspect can lead to a verdict.
// Otherwise the attempt would only test whether the broker is available.
func (j *Judge) WorthRetrying(h *History) bool {
	if h.part != nil {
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
	if h.firstStreak != nil {
		h.firstStreak.outage, h.lastStreak.outage = true, true
	}
	if h.part != nil && h.part == j.part {
		j.part.isOver, j.part = true, nil
	}
}

// passed reports whether an event that was sent after the last failure was confirmed.
func (j *Judge) passed(h *History) bool { return j.confirmed > h.last }

// fail records a failed attempt and reports whether the event caused it.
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

// doubt records that the last failure may be an outage. A repeated failure adds no evidence.
func (j *Judge) doubt(h *History, isNew bool) {
	h.suspect, h.blamed, h.due = true, 0, time.Time{}
	if isNew {
		j.doubts[0] = max(j.doubts[0], h.last)
		slices.Sort(j.doubts[:])
	}
}
