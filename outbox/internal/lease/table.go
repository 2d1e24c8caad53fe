package lease

import "time"

// Table is the leases that a relay believes it owns, each with the epoch of its [Grant]. The relay
// changes the table as it acquires, renews and releases leases. It asks the table before it reads or
// sends an event. The zero value is empty.
//
// A lease passes through these states:
//
//	held      The relay does not know yet which aggregates wait behind a failed event, so it reads nothing.
//	loaded    The relay has loaded those blocked aggregates. It reads and sends events until the deadline.
//	leaving   The lease is in another relay's [Share]. Events in memory finish, and no more are read.
type Table struct {
	held    Grants
	loaded  Set
	leaving Set

	// deadlines has the time after which the relay sends no event of a lease. It
	// precedes the expiry in the database by the duration of an attempt.
	deadlines [count]time.Time
}

// Held returns all leases of the table.
func (t *Table) Held() Set { return t.held.leases }

// Add adds leases that the relay has acquired.
func (t *Table) Add(grants *Grants, deadline time.Time) {
	t.Drop(grants.leases)
	for id := range grants.leases.All() {
		t.held.Add(grants.Of(id))
		t.deadlines[id.index()] = deadline
	}
}

// Drop removes leases.
func (t *Table) Drop(leases Set) {
	t.held.leases &^= leases
	t.loaded &^= leases
	t.leaving &^= leases
}

// Renew moves the deadline of the leases that the database has renewed under the
// same epoch. It returns the table's other leases, which are lost. The caller must drop them.
func (t *Table) Renew(renewed *Grants, deadline time.Time) (lost Set) {
	kept := t.StillHeld(renewed)
	for id := range kept.All() {
		t.deadlines[id.index()] = deadline
	}
	return t.Held() &^ kept
}

// StillHeld returns the leases that the table has under the epochs of grants.
func (t *Table) StillHeld(grants *Grants) (held Set) {
	for id := range grants.leases.All() {
		if t.held.Has(grants.Of(id)) {
			held |= SetOf(id)
		}
	}
	return held
}

// LeaveOutside starts to leave the leases outside the relay's share, and returns
// all leases that it is leaving.
//
// A lease stays in the state leaving even if it returns to the share. The database may have
// released it already, and the answer may be lost. So the relay must release it and acquire it
// again.
func (t *Table) LeaveOutside(share Set) *Grants {
	t.leaving |= t.Held() &^ share
	return t.held.Only(t.leaving)
}

// Kept returns the leases that the relay holds and is not leaving.
func (t *Table) Kept() *Grants { return t.held.Only(^t.leaving) }

// Keeps reports whether the relay holds the lease and is not leaving it.
func (t *Table) Keeps(id ID) bool { return (t.Held() &^ t.leaving).Has(id) }

// Unloaded returns the kept leases whose blocked aggregates must be loaded.
func (t *Table) Unloaded() *Grants { return t.Kept().Only(^t.loaded) }

// MarkLoaded records that the blocked aggregates of these leases are known.
func (t *Table) MarkLoaded(leases Set) { t.loaded |= leases & t.Held() }

// Unload stops the reading of a lease until its blocked aggregates are loaded again.
func (t *Table) Unload(id ID) { t.loaded &^= SetOf(id) }

// MayRead reports whether the relay may read the events of a lease.
func (t *Table) MayRead(id ID, now time.Time) bool {
	return t.Keeps(id) && t.loaded.Has(id) && before(now, t.deadlines[id.index()])
}

// Readable returns the leases that the relay may read.
func (t *Table) Readable(now time.Time) *Grants {
	var readable Set
	for id := range t.Held().All() {
		if t.MayRead(id, now) {
			readable |= SetOf(id)
		}
	}
	return t.held.Only(readable)
}

// MayAdmit reports whether an event that was read under this grant may enter memory.
func (t *Table) MayAdmit(g Grant, now time.Time) bool {
	return t.Keeps(g.Lease) && t.MaySend(g, now)
}

// MaySend reports whether an event that was read under this grant may be sent.
func (t *Table) MaySend(g Grant, now time.Time) bool {
	return t.held.Has(g) && before(now, t.deadlines[g.Lease.index()])
}

// before reports whether now is before t by both the monotonic and the wall
// clock. The monotonic clock misses a suspend, and the wall clock can be set
// back. Round(0) removes the monotonic reading from a time.
func before(now, t time.Time) bool {
	return now.Before(t) && now.Round(0).Before(t.Round(0))
}
