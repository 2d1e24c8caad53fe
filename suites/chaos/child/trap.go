package main

import (
	"context"
	"encoding/json"
	"io"
	"slices"
	"sync"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/suites/chaos/wire"
)

// trap holds a message at the point it is armed for, and reports it. Only the
// goroutine of that message stops; the rest of the process continues until it
// is killed.
type trap struct {
	mu      sync.Mutex // guards the fields below, and keeps reports in order
	reports *json.Encoder
	order   wire.Order

	// held is true while a message is held for MidDrain, and copy is its number.
	held bool
	copy int

	// phases holds the inbox operations in progress on each copy.
	phases map[int][]wire.Point

	// taken counts the inbox messages that the worker has taken since the trap was armed.
	taken int

	// leased counts the inbox messages that the worker has taken and not settled.
	leased int

	// sourced holds the unanswered messages of the source.
	sourced map[*handler.Message]bool

	// shortcuts returns the inbox's count of duplicates without a claim. Reported is the parent's count.
	shortcuts func() int64
	reported  int64
}

func newTrap(w io.Writer) *trap {
	return &trap{reports: json.NewEncoder(w), phases: map[int][]wire.Point{}, sourced: map[*handler.Message]bool{}}
}

func (t *trap) arm(o wire.Order) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.order, t.taken = o, 0
	t.write(wire.Armed, noCopy)
}

// noCopy marks a report that concerns no single message.
const noCopy = -1

// enter records an inbox operation on a copy, until the copy is settled.
func (t *trap) enter(phases wire.Point, n int) {
	t.mu.Lock()
	t.phases[n] = append(t.phases[n], phases)
	t.mu.Unlock()
	t.pass(wire.AfterClaim, n)
}

// track and untrack maintain the set of the source's unanswered messages.
func (t *trap) track(msg *handler.Message) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.sourced[msg] = true
}

func (t *trap) untrack(msg *handler.Message) {
	t.mu.Lock()
	defer t.mu.Unlock()
	delete(t.sourced, msg)
}

// settle records that a message is settled. An untracked message came from the
// inbox.
func (t *trap) settle(msg *handler.Message) {
	t.mu.Lock()
	defer t.mu.Unlock()
	delete(t.phases, wire.CopyOf(msg))
	if !t.sourced[msg] {
		t.lease(-1)
	}
	for ; t.reported < t.shortcuts(); t.reported++ {
		t.write(wire.Shortcut, noCopy)
	}
}

func (t *trap) lease(more int) {
	t.leased += more
	_ = t.reports.Encode(wire.Report{Kind: wire.Leased, Copy: noCopy, Leased: t.leased})
}

// report notifies the parent. A write error means that the parent has exited,
// and [wire.Main] then ends this process.
func (t *trap) report(kind wire.Kind, n int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.write(kind, n)
}

func (t *trap) write(kind wire.Kind, n int) { _ = t.reports.Encode(wire.Report{Kind: kind, Copy: n}) }

// pass is called when a copy reaches a point. It does not return if the trap
// triggers.
func (t *trap) pass(point wire.Point, n int) {
	if t.triggers(point, n) {
		select {}
	}
}

func (t *trap) triggers(point wire.Point, n int) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	o := &t.order
	switch {
	case o.Point == wire.Worker500 && point == wire.AfterClaim:
		return true // block all workers while leases accumulate
	case (o.Point.OfInbox() || o.Point == wire.InBacklog) && !slices.Contains(t.phases[n], o.Point):
		return false
	case o.Hold == "" && o.Point != point || o.Hold != "" && o.Hold != point:
		return false
	}
	if o.Skip > 0 {
		o.Skip--
		return false
	}
	if o.Point == wire.MidDrain {
		t.held, t.copy = true, n
		t.write(wire.Holding, n)
	} else {
		t.write(wire.Reached, n)
	}
	t.order = wire.Order{}
	return true
}

// draining reports that the drain has begun with the held message in flight.
func (t *trap) draining() {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.held {
		t.write(wire.Reached, t.copy)
	}
}

// recordTaken counts leased messages, and triggers the trap at [wire.Crowd].
func (t *trap) recordTaken(n int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.lease(n)
	if t.order.Point != wire.Worker500 {
		return
	}
	t.taken += n
	if t.taken >= wire.Crowd {
		t.write(wire.Reached, noCopy)
		t.order = wire.Order{}
	}
}

// observe is the engine's Observer. It provides the points up to the commit,
// and the inbox points.
func (t *trap) observe(_ context.Context, e inbox.Event) {
	switch e.Kind {
	case inbox.Claimed:
		t.pass(wire.AfterClaim, wire.CopyOf(e.Message))
	case inbox.Handled:
		t.pass(wire.AfterHandler, wire.CopyOf(e.Message))
	case inbox.Committing:
		t.pass(wire.BeforeCommit, wire.CopyOf(e.Message))
	case inbox.Committed:
		t.pass(wire.AfterCommit, wire.CopyOf(e.Message))
	case inbox.Draining:
		t.draining()
	case inbox.Storing:
		if e.Attempt > 0 {
			t.enter(wire.Stored, wire.CopyOf(e.Message))
		} else {
			t.enter(wire.Behind, wire.CopyOf(e.Message))
		}
	case inbox.Parking:
		t.enter(wire.Parked, wire.CopyOf(e.Message))
	case inbox.Leaving:
		t.enter(wire.MidRelease, wire.CopyOf(e.Message))
	case inbox.Taken:
		t.recordTaken(e.Messages)
	case inbox.Settled:
		t.settle(e.Message)
	}
}

// observeBacklogs notes the messages at [wire.InBacklog]. A keyed message that has never failed is stored for no
// other reason.
func (t *trap) observeBacklogs(_ context.Context, e inbox.Event) {
	t.mu.Lock()
	defer t.mu.Unlock()
	joins := e.Kind == inbox.Storing && e.Attempt == 0
	runs := e.Kind == inbox.Claimed && e.Attempt == 1 && !t.sourced[e.Message] && len(e.Message.Key) > 0
	if joins || runs {
		n := wire.CopyOf(e.Message)
		t.phases[n] = append(t.phases[n], wire.InBacklog)
	}
}
