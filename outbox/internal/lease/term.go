package lease

import "time"

const (
	// lateAfter is the longest usual time between two heartbeats, which come once a second.
	lateAfter = 3 * time.Second

	// maxGrace caps the wait of [Term.MayTakeExpired]. A live relay renews at its first heartbeat after an
	// outage, however long its lease is.
	maxGrace = 12 * time.Second
)

// Term decides when a relay renews its leases, and for how long. The relay asks it at each heartbeat:
// a periodic statement that lists the live relays, and also renews the leases if that is due.
//
// A short lease frees the shards of a dead relay soon. But on an overloaded machine or pool, it
// would expire between two renewals. So after a late heartbeat, the relay takes a long lease.
type Term struct {
	short, long time.Duration

	length   time.Duration // length is that of the last renewal.
	renewed  time.Time     // renewed is when that renewal began.
	answered time.Time     // answered is when the database answered the last heartbeat.
	wasLate  bool          // wasLate is set from a late heartbeat until the next renewal.
	graceEnd time.Time     // graceEnd ends the wait of [Term.MayTakeExpired].
}

// NewTerm returns the term of a relay that starts now. If short equals long, the length is fixed.
func NewTerm(short, long time.Duration, now time.Time) *Term {
	return &Term{short: short, long: long, length: short, answered: now}
}

// Length returns the length of a lease that begins now.
func (t *Term) Length(now time.Time) time.Duration {
	if t.wasLate || t.isLate(now) {
		return t.long
	}
	return t.short
}

// Current returns the length of the last renewal. The relay acquires new leases for this long, so
// that they do not expire before the next renewal.
func (t *Term) Current() time.Duration { return t.length }

// IsDue reports whether a heartbeat that begins now must renew the leases. It must if a third of their
// length has passed, or if a late heartbeat calls for a longer lease.
func (t *Term) IsDue(now time.Time) bool {
	return now.Sub(t.renewed) >= t.length/3 || t.Length(now) > t.length
}

// Answered records a heartbeat that has renewed nothing. If that heartbeat is late, the next renewal is
// a long one. If the delay may have cost other relays their leases, the wait of [Term.MayTakeExpired] begins.
func (t *Term) Answered(now time.Time) {
	if t.isLate(now) {
		t.wasLate = true
	}
	if t.othersMayHaveExpired(now) {
		t.graceEnd = now.Add(min(t.short, maxGrace))
	}
	t.answered = now
}

// othersMayHaveExpired reports whether the time without an answer may have outlasted the leases of live relays.
//
// While the lease is short, any late heartbeat counts. A long or fixed lease needs a longer delay, or a relay
// that is always late would never take over. At least half of a lease is left when an outage begins: its
// renewal is due after a third, and the next heartbeat comes within a sixth.
func (t *Term) othersMayHaveExpired(now time.Time) bool {
	if t.length < t.long {
		return t.isLate(now)
	}
	return now.Sub(t.answered) > t.length/2
}

// Renewed records a heartbeat that has renewed the leases for length. This renewal makes up for all earlier
// late heartbeats. But if its own answer is late, Answered notes that, and the next renewal is a long one.
func (t *Term) Renewed(length time.Duration, began, now time.Time) {
	t.wasLate = false
	t.Answered(now)
	t.length, t.renewed = length, began
}

// Left records that the relay has deleted its row in the table relays. Only a renewal creates that row
// again, so the next heartbeat must renew.
func (t *Term) Left() { t.renewed = time.Time{} }

// MayTakeExpired reports whether the relay may take the expired leases of other relays. During a
// database outage, the leases of all relays expire, although the relays are alive. So afterwards,
// this relay gives the others one short lease's time to renew theirs, and at most maxGrace.
func (t *Term) MayTakeExpired(now time.Time) bool { return !now.Before(t.graceEnd) }

func (t *Term) isLate(now time.Time) bool { return now.Sub(t.answered) > lateAfter }
