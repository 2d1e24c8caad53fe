package backlogs

import (
	"slices"
	"time"

	"github.com/semel-go/semel/breaker"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/provider/request"
	"github.com/semel-go/semel/internal/tables/stored"
)

// longWait is the wait from which operators need to know that a backlog advances. They are alerted after an hour.
const longWait = 10 * time.Minute

// Member answers the questions about backlogs for one message, whether or not it is in one. It implements
// [request.Backlogs]. Set its exported fields and call [Member.Arrive] before the message runs. It is then
// safe for concurrent use.
type Member struct {
	Tracker *Tracker
	Message *handler.Message

	// Row is nil unless the message is stored.
	Row *stored.Row

	// FromSource reports that the message comes from a source or the poller, and not from a call such as Process.
	FromSource bool

	// backpressure is set for the delivery of a source. nearLimit reports that the broker may soon drop it.
	backpressure *Backpressure
	nearLimit    bool
}

// MayJoin reports whether the message is stored in a backlog if a breaker rejects its request.
func (m *Member) MayJoin() bool { return m.FromSource && !m.Tracker.cfg.HeldInMemory }

// CanWait implements [request.Backlogs]. A gate has no backlog: it stops all messages, so storing one would let no
// other run.
func (m *Member) CanWait(b request.Breaker) bool {
	return m.MayJoin() && !slices.ContainsFunc(m.Tracker.cfg.Gates, func(gate *breaker.Breaker) bool { return gate == b })
}

// IsTrialReserved implements [request.Backlogs]. The trial is reserved for the rows that a fetch has taken.
func (m *Member) IsTrialReserved(b request.Breaker) bool {
	return m.MayJoin() && !m.IsFromBacklog() && m.Tracker.scheduler.Has(b)
}

// IsFromBacklog implements [request.Backlogs].
func (m *Member) IsFromBacklog() bool { return m.Row != nil && m.Row.FromBacklog }

// OutageSeenElsewhere implements [request.Backlogs]. Each process has its own breakers, so only the row in a
// backlog shows that another process has found the dependency unavailable. It returns the time at which the
// row joined.
func (m *Member) OutageSeenElsewhere(b request.Breaker, failure error) (since time.Time) {
	if m.Row == nil || !m.Row.Backlog.Valid || m.Row.RefusedFor > 0 { // a rate limit is not an outage
		return time.Time{}
	}
	backlog, joined := m.Row.Backlog.String, m.Row.TakenAt.Add(-m.Row.InBacklogFor)
	if m.mayFailAlone(failure, joined) || !m.Tracker.scheduler.IsInherited(backlog, b) {
		return time.Time{}
	}
	return joined
}

// mayFailAlone reports whether the failure of a row may be specific to its message, and not an outage.
func (m *Member) mayFailAlone(failure error, joined time.Time) bool {
	// A 403 often forbids only one request, and must not stop all others. An expired key usually gives 401.
	const forbidden = 403
	if request.Status(failure) == forbidden {
		return true
	}

	// A provider may store a 500, and repeat it for one call for ever. If this row is the only one of its backlog
	// that can run, no other can succeed and close the breaker. So if its failure opened the breaker again
	// after each restart, the row would block its key for ever.
	return request.MayBeStoredReply(failure) && m.Tracker.scheduler.IsLeftOver(m.Row.Backlog.String, joined)
}

// BacklogOf returns the name of the backlog in which the message would wait for b. clashes reports that another
// breaker has the same name.
func (m *Member) BacklogOf(b *breaker.Breaker) (backlog string, clashes bool) {
	var current string
	if m.Row != nil {
		current = m.Row.Backlog.String
	}
	return m.Tracker.scheduler.Name(b, current)
}

// NoteOutcome notes the message's outcome. place is where the policy has planned to store it, or nil.
func (m *Member) NoteOutcome(outcome handler.Outcome, place *stored.Place) {
	switch {
	case outcome == handler.Stored && place != nil:
		m.join(place)
	case outcome != handler.Stored && m.backpressure != nil && !m.Tracker.keys.IsEmpty():
		// This may show that the consumer also has keys which no backlog affects. Deliveries then wait in
		// memory for a shorter time.
		m.Tracker.keys.NoteHandled(m.keyHash())
	}
}

// HasWaitedForRate reports whether the message has waited long in a backlog that MaxRate holds back.
func (m *Member) HasWaitedForRate() bool {
	return m.Row != nil && m.Row.Backlog.Valid && max(m.Row.Age, m.Row.InBacklogFor) >= longWait && m.Tracker.scheduler.hasQuota(m.Row.Backlog.String)
}

func (s *scheduler) hasQuota(backlog string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	bl := s.byName[backlog]
	return bl != nil && bl.quota != nil
}

// join notes that the message is now stored in a backlog, and wakes the poller to plan the backlog's fetch.
func (m *Member) join(place *stored.Place) {
	t := m.Tracker
	if len(m.Message.Key) > 0 {
		t.keys.Add(m.keyHash(), place.Backlog)
	}
	if place.Breaker == nil {
		// The message waits only for an earlier one of its key. That one may have left before it could see this
		// row, so the next poll must look at the key.
		t.scheduler.CheckKeyLater(m.keyHash())
	} else {
		t.scheduler.Join(place)
		t.cfg.OnJoin(place.Breaker)
	}
	t.wakePoller()
}

// ForbidsBatch reports whether the message would probably roll a batch back, because its key or its
// breaker would make it wait. The messages of a draining backlog do use batches, or it might never catch
// up.
func (m *Member) ForbidsBatch() bool {
	key, keyWaits := m.keyInBacklog()
	switch row, ordered := m.Row, m.Tracker.cfg.Ordered(); {
	case row == nil: // under BestEffort, the message of a caller may overtake the rows of its key
		return keyWaits && (m.FromSource || ordered)
	case !row.Backlog.Valid: // under a stricter ordering, a row that runs is the first of its key
		return keyWaits && m.FromSource && !ordered
	default:
		return row.IsTrial || row.NeedsRepeat || !m.isDraining(key)
	}
}

// keyInBacklog returns the state of the message's key, and whether that key is known to wait in a backlog.
func (m *Member) keyInBacklog() (_ keyState, waits bool) {
	if m.Tracker.keys.IsEmpty() || len(m.Message.Key) == 0 {
		return keyState{}, false
	}
	return m.Tracker.keys.State(m.keyHash())
}

func (m *Member) keyHash() int64 { return stored.KeyHash(m.Message.Key).Int64 }
