package main

import (
	"context"
	"encoding/json"
	"sync"

	"github.com/semel-go/semel/dedup/calls"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/suites/chaos/wire"
)

// trap blocks a call at the armed point and reports it. Later calls block there
// too, until the process is killed. For [wire.Stopped] it stops the whole
// process instead.
type trap struct {
	mu      sync.Mutex // guards the fields below, and keeps reports in order
	reports *json.Encoder
	order   wire.Order

	// closed is the point at which the trap has triggered. All later calls block there.
	closed wire.Point
}

func (t *trap) arm(o wire.Order) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.order = o
}

// report notifies the parent. A write error means that the parent has exited,
// and [wire.Main] then ends this process.
func (t *trap) report(kind wire.Kind, n int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	_ = t.reports.Encode(wire.Report{Kind: kind, Copy: n})
}

// pass is called at each crash point. A triggered trap blocks forever, except
// for [wire.Stopped], where pass returns when the process resumes.
func (t *trap) pass(point wire.Point) {
	switch held, stopped := t.triggers(point); {
	case stopped:
		stopHere()
	case held:
		select {}
	}
}

func (t *trap) triggers(point wire.Point) (held, stopped bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	stopped = t.order.Point == wire.Stopped
	at := t.order.Point
	if stopped {
		at = t.order.Hold
	}
	switch {
	case t.closed != "":
		return t.closed == point, false
	case at != point:
		return false, false
	case t.order.Skip > 0:
		t.order.Skip--
		return false, false
	}
	t.order = wire.Order{}
	if !stopped {
		t.closed = point
	}
	_ = t.reports.Encode(wire.Report{Kind: wire.Reached})
	return true, stopped
}

// trace maps the ledger's trace points to crash points.
func (t *trap) trace(_ context.Context, p calls.Point, _ calls.Call) {
	switch p {
	case calls.BeforeIntent:
		t.pass(wire.BeforeIntent)
	case calls.AfterIntent:
		t.pass(wire.AfterIntent)
	case calls.BeforeResult:
		t.pass(wire.BeforeResultCommit)
	}
}

// callEnded is called between the call of message n and the transaction of its handler.
func (t *trap) callEnded(n int, err error) {
	if err != nil {
		t.report(wire.Returned, n)
		return
	}
	t.pass(wire.BeforeHandlerTx)
}

// observe is the engine's Observer.
func (t *trap) observe(_ context.Context, e inbox.Event) {
	if e.Kind == inbox.Settled {
		t.report(wire.Settled, wire.CopyOf(e.Message))
	}
}
