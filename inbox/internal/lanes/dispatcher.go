// Package lanes decides which entry runs next. It knows keys, slots and order,
// and nothing of messages, brokers or databases.
//
// An [Entry] is one piece of work; the engine has one for each message in flight. A lane is the queue of one
// key's entries. A slot is the right to run, and stands for one worker. An [Intake] groups the entries of
// one source.
//
// An entry runs when it is first in its lane, no [Hold] applies to it, and a slot is free.
package lanes

import "sync"

// maxPreferred is the number of slots in a row that preferred entries get while others wait.
const maxPreferred = 3

type state int8

const (
	gone     state = iota // The entry is not in the dispatcher.
	behind                // It waits behind another entry of its lane.
	ready                 // It leads its lane and waits for a slot.
	held                  // A hold, a halt or a shutdown keeps it from running.
	running               // It has a slot.
	resting               // It has freed its slot until Resume.
	yielding              // It rests, and an entry with Passes may go first.
	aside                 // It rests, and others pass it until Resume. It need not lead its lane.
)

// Entry is one piece of work. Its exported fields must not change after [Dispatcher.Enter].
type Entry struct {
	// Value belongs to the user of the dispatcher. The engine keeps its message here.
	Value any

	// Key names the entry's lane. With 0 it is in no lane.
	Key uint64

	// Intake is nil if a caller waits for the entry, as in Inbox.Process. No hold applies to such an entry.
	Intake *Intake

	// Passes lets the entry overtake one that has called [Dispatcher.Yield] or [Dispatcher.StepAside]. The
	// engine sets it for stored messages.
	Passes bool

	// CanBatch lets the entry share its first slot, see [Dispatcher.SetGroupSize].
	CanBatch bool

	// Dispatcher.mu guards the fields below.
	state   state
	started bool          // started reports that the entry has had a slot.
	links   [kinds]link   // links has its neighbours in each [list].
	granted chan struct{} // granted is the channel of [Entry.Granted]. It is nil until it is needed.
	trial   *trial        // trial is set while the entry tests an outage, see [Dispatcher.Try].
	group   *group        // group is set while the entry shares a slot, see [Entry.Group].

	// preferred is set by [Dispatcher.Prefer].
	preferred bool

	// number rises in the order of entering.
	number uint64

	// waitsAt is the hold of scope Waiters at which the entry waits, if any.
	waitsAt *Hold

	// start is called when the entry gets its first slot. It comes from the entry's intake or from
	// [Dispatcher.Submit]. Any other entry has none, and its caller waits on [Entry.Granted] instead.
	start func(*Entry)
}

// Granted receives once when a waiting entry gets a slot. An entry with a start
// function gets its first slot through that function instead.
func (e *Entry) Granted() <-chan struct{} { return e.granted }

// Dispatcher is safe for concurrent use. It calls functions with its lock held, so
// they must not block or call the dispatcher.
type Dispatcher struct {
	slots int

	mu             sync.Mutex // guards the fields below, entries, intakes and holds
	running, total int        // running counts the used slots, and total the entries.
	connections    connectionLimit
	groupSize      int
	entered        uint64 // entered is the number of the latest entry.
	preferredRun   int    // preferredRun counts the latest slots that went to preferred entries in a row.
	lanes          map[uint64]list
	aside          map[uint64]*Entry // aside has, by lane, the entry that has stepped aside.
	ready, held    list
	holds          [All + 1]int  // holds counts the holds of each scope that are in force.
	arrival        chan struct{} // arrival is closed when the next entry is held, see Try.
}

// New returns a dispatcher that runs at most slots entries at a time.
func New(slots int) *Dispatcher {
	return &Dispatcher{slots: slots, lanes: make(map[uint64]list), aside: make(map[uint64]*Entry)}
}

// Enter puts e at the end of its lane and reports whether it has a slot already.
func (d *Dispatcher) Enter(e *Entry) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.enqueue(e)
	d.dispatch()
	if e.Intake == nil && e.state != running {
		e.granted = make(chan struct{}, 1)
	}
	return e.state == running
}

// Append is like [Dispatcher.Enter], but hands out no slot. An intake uses it for entries that arrive
// together, so that they can share a slot. The caller must then call [Dispatcher.Dispatch].
func (d *Dispatcher) Append(e *Entry) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.enqueue(e)
}

// Dispatch hands out the free slots. Call it after the last [Dispatcher.Append].
func (d *Dispatcher) Dispatch() {
	d.mu.Lock()
	d.unlock() // unlock does the work
}

// Submit enters entries without an intake at once, so that they can share slots. It calls
// start when one of them gets its first slot.
func (d *Dispatcher) Submit(entries []*Entry, start func(*Entry)) {
	d.mu.Lock()
	defer d.unlock()
	for _, e := range entries {
		e.start = start
		d.enqueue(e)
	}
}

// Recall removes the submitted entries that never started, and returns them.
func (d *Dispatcher) Recall(entries []*Entry) (recalled []*Entry) {
	d.mu.Lock()
	defer d.unlock()
	for _, e := range entries {
		if !e.started {
			d.drop(e)
			recalled = append(recalled, e)
		}
	}
	return recalled
}

// enqueue adds a new entry to its lane. That is normally at the end, but e may overtake an entry that yields
// or has stepped aside.
func (d *Dispatcher) enqueue(e *Entry) {
	d.total++
	d.entered++
	e.number = d.entered
	if e.Intake != nil {
		e.start = e.Intake.start
		e.Intake.unstarted.insert(e, nil)
	}
	switch head := d.lanes[e.Key].head; {
	case head == nil:
		d.joinLane(e, nil, ready)
	case e.Passes && head.state == yielding:
		d.move(head, behind)
		d.joinLane(e, head, ready)
	case e.passesAside():
		d.joinBefore(e, d.aside[e.Key])
	default:
		d.joinLane(e, nil, behind)
	}
}

// Rest frees the slot of e until [Dispatcher.Resume]. The entry keeps its lane.
func (d *Dispatcher) Rest(e *Entry) {
	d.mu.Lock()
	defer d.unlock()
	d.freeSlot(e, resting)
}

// Yield is like [Dispatcher.Rest], but one entry of the lane with Passes may go first. When that entry has
// left, e is ready again without Resume. The engine uses it for a message that waits for room in the inbox.
func (d *Dispatcher) Yield(e *Entry) {
	d.mu.Lock()
	defer d.unlock()
	d.freeSlot(e, yielding)
	if next := d.lanes[e.Key].first(func(other *Entry) bool { return other != e && other.Passes }); next != nil {
		d.leaveLane(next)
		d.move(e, behind)
		d.joinLane(next, e, ready)
	}
}

// StepAside is like [Dispatcher.Rest], but all entries of the lane with Passes or without an intake go first,
// in their order. The entry itself must have a key and an intake, and no Passes. The engine uses it for a
// delivery that lets the stored messages of its key run.
func (d *Dispatcher) StepAside(e *Entry) {
	d.mu.Lock()
	defer d.unlock()
	d.freeSlot(e, aside)
	for _, other := range d.lanes[e.Key].filter((*Entry).passesAside) {
		d.leaveLane(other)
		d.joinBefore(other, e)
	}
}

func (e *Entry) passesAside() bool { return e.Passes || e.Intake == nil }

// joinBefore puts e in front of next, an entry that has stepped aside. If next is nil, e goes to the end of
// its lane, which must not be empty.
func (d *Dispatcher) joinBefore(e, next *Entry) {
	if d.lanes[e.Key].head == next {
		d.joinLane(e, next, ready)
	} else {
		d.joinLane(e, next, behind)
	}
}

// Prefer puts e in front of the entries that wait for a slot, whenever it becomes ready again.
// Every fourth free slot still goes to an ordinary entry, so that none starves. See maxPreferred.
func (d *Dispatcher) Prefer(e *Entry) {
	d.mu.Lock()
	defer d.mu.Unlock()
	e.preferred = true
}

// Resume lets a resting entry wait for a slot.
func (d *Dispatcher) Resume(e *Entry) {
	d.mu.Lock()
	defer d.unlock()
	switch {
	case e.state == aside && d.lanes[e.Key].head != e:
		d.move(e, behind)
	case e.state == aside, e.state == resting, e.state == yielding:
		d.move(e, ready)
	}
}

// Leave removes e, in any state. It also withdraws the unstarted entries of the same lane and intake that
// match or are late, see [Dispatcher.Withdraw]. Both happen in one step, so that the next entry of the key
// cannot start in between. match may be nil.
//
// An entry is late if the shutdown of its intake will not run it. The intake is frozen once that shutdown
// has begun, see [Dispatcher.Freeze].
func (d *Dispatcher) Leave(e *Entry, match func(*Entry) bool) (withdrawn []*Entry) {
	d.mu.Lock()
	defer d.unlock()
	d.drop(e)
	in := e.Intake
	onlyLate := match == nil // without a match, only a shutdown withdraws entries
	if in == nil || onlyLate && !in.frozen {
		return nil
	}
	if next := d.firstOf(in, e.Key); next == nil || onlyLate && !next.late() {
		return nil
	}
	return d.withdraw(d.lanes[e.Key].filter(func(other *Entry) bool { return other.Intake == in && !other.started }), match)
}

// InLane reports whether an entry of key matches.
func (d *Dispatcher) InLane(key uint64, match func(*Entry) bool) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.lanes[key].first(match) != nil
}

// Counts returns the number of used slots, and of the other entries.
func (d *Dispatcher) Counts() (running, waiting int) {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.running, d.total - d.running
}

// unlock ends a change: it hands out the slots that the change has made usable.
func (d *Dispatcher) unlock() {
	d.dispatch()
	d.mu.Unlock()
}

// dispatch gives the free slots to ready entries. Holds are checked only here, when an entry would get a slot.
func (d *Dispatcher) dispatch() {
	for d.hasFreeSlot() && d.ready.head != nil {
		e := d.next()
		if d.isHeld(e) {
			d.move(e, held)
			continue
		}
		d.running++
		d.preferredRun++
		if !e.preferred {
			d.preferredRun = 0
		}
		first := !e.started
		if g := d.groupFrom(e); g == nil {
			d.grant(e, nil)
		} else {
			for _, member := range g.members {
				d.grant(member, g)
			}
		}
		switch {
		case first && e.start != nil:
			e.start(e)
		case e.granted != nil:
			e.granted <- struct{}{} // capacity 1, read once for each grant
		}
	}
}

// next returns the entry that gets the next slot.
func (d *Dispatcher) next() *Entry {
	if d.preferredRun >= maxPreferred {
		if e := d.ready.first(isOrdinary); e != nil {
			return e
		}
	}
	return d.ready.head
}

func isOrdinary(e *Entry) bool { return !e.preferred }

// grant marks e as running. g is the group that shares the slot, or nil.
func (d *Dispatcher) grant(e *Entry, g *group) {
	d.move(e, running)
	if e.Intake != nil && !e.started {
		e.Intake.begin(e)
	}
	e.group, e.started = g, true
}

// move is the only place where the state of an entry changes.
func (d *Dispatcher) move(e *Entry, to state) {
	switch e.state {
	case ready:
		d.ready.remove(e)
	case held:
		d.held.remove(e)
	case aside:
		delete(d.aside, e.Key)
	case running:
		if e.leaveGroup() {
			d.running--
		}
	}
	e.state = to
	switch to {
	case ready:
		var next *Entry
		if e.preferred {
			next = d.ready.first(isOrdinary)
		}
		d.ready.insert(e, next)
	case aside:
		d.aside[e.Key] = e
	case held:
		d.held.insert(e, nil)
		if d.arrival != nil {
			close(d.arrival)
			d.arrival = nil
		}
	}
}

// freeSlot moves a running entry into a waiting state, and ends its trial.
func (d *Dispatcher) freeSlot(e *Entry, to state) {
	if e.granted == nil {
		e.granted = make(chan struct{}, 1)
	}
	d.move(e, to)
	e.endTrial()
}

// drop takes e out of the dispatcher, and makes the next entry of its lane ready.
func (d *Dispatcher) drop(e *Entry) {
	if e.state == gone {
		return
	}
	d.total--
	d.move(e, gone)
	e.endTrial()
	if e.Intake != nil && !e.started {
		e.Intake.unstarted.remove(e)
	}
	if head := d.leaveLane(e); head != nil && head.state == behind {
		d.move(head, ready)
	}
}

// joinLane gives e the state as, and inserts it in front of before. With nil, e goes to the end of its lane.
func (d *Dispatcher) joinLane(e, before *Entry, as state) {
	d.move(e, as)
	if e.Key != 0 {
		lane := d.lanes[e.Key]
		lane.kind = byKey
		lane.insert(e, before)
		d.lanes[e.Key] = lane
	}
}

// leaveLane removes e from its lane, and returns the first entry that remains there.
func (d *Dispatcher) leaveLane(e *Entry) *Entry {
	if e.Key == 0 {
		return nil
	}
	lane := d.lanes[e.Key]
	lane.remove(e)
	d.lanes[e.Key] = lane
	if lane.head == nil {
		delete(d.lanes, e.Key)
	}
	return lane.head
}
