package campaign

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"syscall"
	"time"

	"github.com/semel-go/semel/suites/chaos/wire"
)

const (
	// Fewer than callSkip calls pass the point before one is held.
	callSkip = 4

	// holdCalls is the longest delay of a kill. It lets other calls reach the point too.
	holdCalls = 100 * time.Millisecond

	// Half of the stopped clients resume shortly after their lease expires. The
	// others resume when all work is finished.
	wakeAfterLease = wire.CallTimeout + wire.CallGrace
)

func (g *clients) armAll() {
	order := wire.Order{Point: g.point, Skip: rand.IntN(callSkip)}
	if g.point == wire.Stopped {
		holds := []wire.Point{wire.AfterIntent, wire.AfterSend, wire.AfterAnswer, wire.BeforeResultCommit}
		order.Hold = holds[rand.IntN(len(holds))]
	}
	g.processes.arm(order, g.processes.children...)
}

// reported implements [scenario].
func (g *clients) reported(_ context.Context, p *process, r wire.Report) error {
	g.processes.progressed()
	switch r.Kind {
	case wire.Delivered:
		if g.active[p] == nil {
			g.active[p] = map[int]bool{}
		}
		g.active[p][r.Copy] = true
		if g.again[r.Copy] {
			delete(g.again, r.Copy)
			g.redelivered++
		}
	case wire.Returned, wire.Settled:
		delete(g.active[p], r.Copy)
	case wire.Reached:
		g.reached(p)
	}
	return nil
}

// reached schedules a kill, or leaves a stopped client suspended while another
// takes over its call. A second stopped client is killed.
func (g *clients) reached(p *process) {
	g.processes.disarm()
	if g.point == wire.Stopped && g.stopped == nil {
		g.stopped, g.wakeAt = p, time.Time{}
		if g.killsDone%2 == 0 {
			g.wakeAt = time.Now().Add(wakeAfterLease + rand.N(wire.CallTimeout))
		}
		g.expectRedelivery(p)
		return
	}
	p.killAfter(rand.N(holdCalls))
}

// expectRedelivery marks a client's active messages for redelivery.
func (g *clients) expectRedelivery(p *process) {
	for n := range g.active[p] {
		g.again[n] = true
	}
}

// wake resumes the stopped client.
func (g *clients) wake() {
	_ = g.stopped.Signal(syscall.SIGCONT)
	g.stopped = nil
	g.killsDone++
}

// killed implements [scenario].
func (g *clients) killed(_ context.Context, p *process) error {
	g.expectRedelivery(p)
	delete(g.active, p)
	g.killsDone++
	return nil
}

// tick implements [scenario]. It resumes the stopped client when its time has come.
func (g *clients) tick() {
	if g.stopped != nil && !g.wakeAt.IsZero() && time.Now().After(g.wakeAt) {
		g.wake()
	}
}

// remaining implements [scenario]. The backlog is not read while a client is busy, so it may be old.
func (g *clients) remaining() string {
	return fmt.Sprintf("a client is busy: %t, stopped: %t; %s", g.isBusy(), g.stopped != nil, g.backlog)
}

// isBusy reports whether a client that is not stopped has a message in progress.
func (g *clients) isBusy() bool {
	return slices.ContainsFunc(g.processes.children, func(p *process) bool { return p != g.stopped && len(g.active[p]) > 0 })
}
