package lanes

import "cmp"

// Intake groups the entries of one source. An entry stands for one message in flight. It starts when it first
// gets a slot, the right to run on a worker. Until then it waits in a list, and needs no goroutine.
type Intake struct {
	start func(*Entry)

	// Dispatcher.mu guards the fields below.
	unstarted      list   // unstarted has the entries that have never had a slot.
	halted, frozen bool   // [Dispatcher.Halt] and [Dispatcher.Freeze] set these.
	lastStarted    uint64 // lastStarted is the highest number of a started entry.
}

// NewIntake returns an intake that calls start when an entry gets its first slot.
func NewIntake(start func(*Entry)) *Intake {
	return &Intake{start: start, unstarted: list{kind: byIntake}}
}

func (in *Intake) begin(e *Entry) {
	in.unstarted.remove(e)
	in.lastStarted = max(in.lastStarted, e.number)
}

// Halt stops granting slots to the entries of an intake, permanently.
func (d *Dispatcher) Halt(in *Intake) {
	d.mu.Lock()
	defer d.mu.Unlock()
	in.halted = true
}

// Freeze begins the shutdown of an intake, and withdraws its late entries. An entry is late if it entered
// after the last one that has started. After [Dispatcher.Halt], every unstarted entry is late.
//
// The earlier entries still run. A source such as Kafka acknowledges all messages up to an offset, so it
// could not acknowledge the messages after a gap.
func (d *Dispatcher) Freeze(in *Intake) (withdrawn []*Entry) {
	d.mu.Lock()
	defer d.unlock()
	in.frozen = true
	return d.withdraw(in.unstarted.filter((*Entry).late), nil)
}

// Withdraw removes entries of an intake that have never started, so that the engine can return their
// messages to the source. It takes those that match, and the late ones (see [Dispatcher.Freeze]), and returns
// them in order.
//
// The messages of one key must return in their order. So an entry stays while an earlier one of its key may
// still return. [Dispatcher.Leave] withdraws it when that earlier entry leaves.
func (d *Dispatcher) Withdraw(in *Intake, match func(*Entry) bool) (withdrawn []*Entry) {
	d.mu.Lock()
	defer d.unlock()
	return d.withdraw(in.unstarted.filter(func(e *Entry) bool { return e.late() || match(e) }), match)
}

// withdraw drops those of the unstarted entries that may leave now, without overtaking an earlier message of
// their key on the way back to the source. It compares each entry with first, the earliest entry of the same
// intake and key. A late entry leaves only if it is first itself. An entry that matches leaves unless first
// has yet to return by itself. match is nil if only late entries are to leave.
func (d *Dispatcher) withdraw(unstarted []*Entry, match func(*Entry) bool) (withdrawn []*Entry) {
	for _, e := range unstarted {
		first := cmp.Or(d.firstOf(e.Intake, e.Key), e)
		lateAtHead := first == e && e.late()
		if lateAtHead || match != nil && match(e) && !first.mayStillReturn(match) {
			d.drop(e)
			withdrawn = append(withdrawn, e)
		}
	}
	return withdrawn
}

// mayStillReturn reports whether e matches, has started and waits. It then returns to its
// source by itself, and the entries behind it must not return earlier.
func (e *Entry) mayStillReturn(match func(*Entry) bool) bool {
	return e.started && e.state != running && match(e)
}

// firstOf returns the first entry of an intake in a lane, or nil.
func (d *Dispatcher) firstOf(in *Intake, key uint64) *Entry {
	return d.lanes[key].first(func(e *Entry) bool { return e.Intake == in })
}

// late reports whether a shutdown withdraws e, see [Dispatcher.Freeze].
func (e *Entry) late() bool {
	in := e.Intake
	return in.frozen && !e.started && (in.halted || e.number > in.lastStarted)
}
