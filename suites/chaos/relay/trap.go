package main

import (
	"encoding/json"
	"os"
	"sync"
	"syscall"
	"time"

	"github.com/semel-go/semel/suites/chaos/wire"
)

// trap holds a goroutine at the point it is armed for, or stops the whole
// process there, and reports it.
type trap struct {
	mu      sync.Mutex // guards the fields below, and keeps reports in order
	reports *json.Encoder
	order   wire.Order

	// inFlight counts the events that the relay has sent but not marked.
	inFlight int
}

func (t *trap) arm(o wire.Order) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.order = o
}

// report notifies the parent. A write error means that the parent has exited,
// and [wire.Main] then ends this process.
func (t *trap) report(kind wire.Kind, ids []string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if kind == wire.Sending {
		t.inFlight += len(ids)
	} else {
		t.inFlight -= len(ids)
	}
	_ = t.reports.Encode(wire.Report{Kind: kind, IDs: ids})
}

func (t *trap) reportFromLog(events int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	_ = t.reports.Encode(wire.Report{Kind: wire.FromLog, Copy: events})
}

// awaitEvent delays an armed renewal until an event is in flight. Renewals are rare,
// so a campaign would otherwise wait long for that coincidence.
func (t *trap) awaitEvent() {
	for began := time.Now(); time.Since(began) < wire.RelayLease/6; time.Sleep(time.Millisecond) {
		t.mu.Lock()
		waits := t.order.Point == wire.MidRenewal && t.inFlight == 0
		t.mu.Unlock()
		if !waits {
			return
		}
	}
}

// pass is called at each crash point. A triggered trap blocks forever, except
// for [wire.Stopped], where pass returns when the process resumes.
func (t *trap) pass(point wire.Point) {
	t.mu.Lock()
	o := t.order
	at := o.Point
	if at == wire.Stopped {
		at = o.Hold
	}
	triggered := at == point && (t.inFlight > 0 || point == wire.AfterRead)
	if triggered && o.Skip > 0 {
		triggered = false
		t.order.Skip--
	}
	if triggered {
		t.order = wire.Order{}
		_ = t.reports.Encode(wire.Report{Kind: wire.Reached})
	}
	t.mu.Unlock()
	switch {
	case triggered && o.Point == wire.Stopped:
		_ = syscall.Kill(os.Getpid(), syscall.SIGSTOP)
	case triggered:
		select {}
	}
}
