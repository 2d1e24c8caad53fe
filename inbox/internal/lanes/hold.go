package lanes

// During an outage or a pause, messages must wait without occupying a worker. A hold makes them wait, and a
// trial lets one run, to test whether an outage is over. An [Entry] is one message in flight, an [Intake]
// groups the entries of one source, a lane is the queue of one key, and a slot stands for one worker.

// Scope says which entries of intakes a hold keeps from running.
type Scope int8

// The scopes, from narrow to wide.
const (
	Waiters      Scope = iota // Only the entries given to [Dispatcher.WaitAt].
	AllButTrials              // All entries, except the trials of holds with this scope.
	All                       // All entries.
)

// Hold keeps entries from running, from [Dispatcher.Hold] to [Dispatcher.Release]. The engine uses one for
// each outage, and for an operator's pause.
type Hold struct {
	scope Scope
	last  *Entry // last is the entry of the last trial.
}

// trial is one run of an entry that a hold has let through.
type trial struct {
	scope Scope

	// ended has capacity 1 for its only send, which happens under the dispatcher's lock.
	ended chan bool
}

// Hold begins a hold.
func (d *Dispatcher) Hold(scope Scope) *Hold {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.holds[scope]++
	return &Hold{scope: scope}
}

// Release ends a hold. It must be called once.
func (d *Dispatcher) Release(h *Hold) {
	d.mu.Lock()
	defer d.unlock()
	d.holds[h.scope]--
	// If another hold still applies to an entry, dispatch holds that entry again.
	for _, e := range d.held.filter(h.concerns) {
		e.waitsAt = nil
		d.move(e, ready)
	}
}

// WaitAt frees the slot of e and lets it wait at a hold that is in force. The entry keeps its lane.
func (d *Dispatcher) WaitAt(e *Entry, h *Hold) {
	d.mu.Lock()
	defer d.unlock()
	if h.scope == Waiters { // a wider hold applies to all entries, so e need not name it
		e.waitsAt = h
	}
	d.freeSlot(e, held)
}

// Try starts a trial: the entry that has waited longest at h may run once. Try chooses the entry of the last
// trial only if again is set.
//
// When the entry frees its slot, ended receives whether it has left the dispatcher.
// If there is no entry, ended is nil, and arrival is closed when the next one is held.
func (d *Dispatcher) Try(h *Hold, again bool) (ended <-chan bool, arrival <-chan struct{}) {
	d.mu.Lock()
	defer d.unlock()
	e := d.held.first(func(e *Entry) bool { return h.concerns(e) && !e.stopped() && (again || e != h.last) })
	if e == nil {
		if d.arrival == nil {
			d.arrival = make(chan struct{})
		}
		return nil, d.arrival
	}
	e.endTrial() // the entry may still be on trial for another hold
	e.trial = &trial{scope: h.scope, ended: make(chan bool, 1)}
	e.waitsAt, h.last = nil, e
	d.move(e, ready)
	return e.trial.ended, nil
}

// concerns reports whether h may be the hold that keeps e from running.
func (h *Hold) concerns(e *Entry) bool {
	if e.waitsAt != nil {
		return e.waitsAt == h
	}
	return h.scope != Waiters
}

// isHeld reports whether a ready entry must not get a slot. An entry has no intake if a caller waits for it,
// as in Inbox.Process. Such an entry is never held.
func (d *Dispatcher) isHeld(e *Entry) bool {
	if e.Intake == nil {
		return false
	}
	onTrial := e.trial != nil && e.trial.scope == AllButTrials
	onHold := d.holds[All] > 0 || d.holds[AllButTrials] > 0 && !onTrial
	return e.stopped() || onHold
}

// stopped reports whether e may not run, whatever the holds are. Either [Dispatcher.Halt] has stopped its
// intake for good, or e is late: it has not started, and a shutdown withdraws it.
func (e *Entry) stopped() bool { return e.Intake.halted || e.late() }

// endTrial tells the caller of [Dispatcher.Try] that the trial of e is over, if e has one.
func (e *Entry) endTrial() {
	if e.trial != nil {
		e.trial.ended <- e.state == gone
		e.trial = nil
	}
}
