package main

import (
	"encoding/json"
	"os"
	"sync"
	"syscall"

	"github.com/semel-go/semel/suites/chaos/wire"
)

// trap stops the process at the point it is armed for, and reports it.
type trap struct {
	reports *json.Encoder

	mu    sync.Mutex // guards order
	order wire.Order
}

func (t *trap) arm(o wire.Order) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.order = o
}

// triggers reports whether the trap fires at this point, and disarms it if so.
func (t *trap) triggers(point wire.Point) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.order.Point != point {
		return false
	}
	if t.order.Skip > 0 {
		t.order.Skip--
		return false
	}
	t.order = wire.Order{}
	return true
}

// pass is called when a batch reaches a point. If the trap triggers, the whole
// process stops until it is killed.
func (t *trap) pass(point wire.Point) {
	if !t.triggers(point) {
		return
	}
	_ = t.reports.Encode(wire.Report{Kind: wire.Reached})
	_ = syscall.Kill(os.Getpid(), syscall.SIGSTOP)
}
