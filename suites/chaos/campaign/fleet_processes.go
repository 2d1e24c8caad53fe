package campaign

import (
	"context"
	"maps"
	"math/rand/v2"
	"slices"
	"syscall"
	"time"

	"github.com/semel-go/semel/suites/chaos/wire"
)

const (
	// maxTargets is how many relays are armed at a time, but never more than half of all.
	maxTargets = 3

	// A relay has armTimeout to reach the point. Then another relay is armed instead.
	armTimeout = 10 * time.Second

	// wakeSurplus is how long a relay stays stopped after its leases have expired.
	wakeSurplus = 1500 * time.Millisecond

	// A relay follows the log if it found an event there within followsFor. The
	// campaign waits up to followTimeout for such a relay, and then arms any.
	followsFor    = 250 * time.Millisecond
	followTimeout = 3 * time.Second
)

// relay is the fleet's record of one process.
type relay struct {
	*process

	// inFlight holds the events that the relay has sent but not marked.
	inFlight map[string]bool

	// fromLog is when the relay last found an event through the log.
	fromLog time.Time

	// point is the point for which the relay was armed at armedAt. It is empty for a free relay.
	point   wire.Point
	armedAt time.Time

	// wakeAt is when a stopped relay will resume.
	wakeAt time.Time

	// awake is when the relay last resumed. It may then send events that it read earlier.
	awake time.Time
}

// relayOf returns the record of a running process, and creates it at the first call.
func (f *fleet) relayOf(p *process) *relay {
	if f.relays[p] == nil {
		f.relays[p] = &relay{process: p, inFlight: map[string]bool{}}
	}
	return f.relays[p]
}

// targeted is how many relays are armed, dying, or stopped.
func (f *fleet) targeted() (n int) {
	for _, r := range f.relays {
		if r.point != "" {
			n++
		}
	}
	return n
}

// armRelays arms free relays for the pending kills.
func (f *fleet) armRelays() {
	for len(f.pendingKills) > 0 && f.targeted() < min(maxTargets, max(f.config.Relays/2, 1)) {
		var free []*relay
		anyRelay := !f.config.Replication || time.Since(f.lastArmed) > followTimeout
		for _, p := range f.processes.children {
			r := f.relayOf(p)
			if r.point == "" && time.Since(r.awake) > wire.RelayLease && (anyRelay || time.Since(r.fromLog) < followsFor) {
				free = append(free, r)
			}
		}
		if len(free) == 0 {
			return
		}
		r := free[rand.IntN(len(free))]
		r.point, r.armedAt, f.pendingKills = f.pendingKills[0], time.Now(), f.pendingKills[1:]
		f.lastArmed = r.armedAt
		order := wire.Order{Point: r.point, Skip: rand.IntN(4)}
		if r.point == wire.MidRenewal {
			order.Skip = 0 // each skipped renewal takes a second
		}
		if r.point == wire.Stopped {
			holds := []wire.Point{wire.AfterRead, wire.AfterSend, wire.AfterConfirm, wire.BeforeMark}
			order.Hold = holds[rand.IntN(len(holds))]
		}
		r.order(order)
	}
}

// checkDeadlines disarms relays that do not reach the point, and wakes stopped
// ones.
func (f *fleet) checkDeadlines() {
	for _, r := range f.relays {
		switch {
		case !r.wakeAt.IsZero() && time.Now().After(r.wakeAt):
			f.kills[r.point]++
			f.suspect(r, slices.Collect(maps.Keys(r.inFlight)))
			f.log("stopped %d for %s, kill %d", r.PID(), wire.RelayLease+wakeSurplus, f.killsDone())
			r.wakeAt, r.awake = time.Time{}, time.Now()
			_ = r.Signal(syscall.SIGCONT)
			r.point = ""
		case r.point != "" && !r.killPending && r.wakeAt.IsZero() && time.Since(r.armedAt) > armTimeout:
			r.order(wire.Order{})
			f.pendingKills = append(f.pendingKills, r.point)
			r.point = ""
		}
	}
}

// reported implements [scenario].
func (f *fleet) reported(_ context.Context, p *process, report wire.Report) error {
	r := f.relayOf(p)
	switch report.Kind {
	case wire.Sending:
		for _, id := range report.IDs {
			r.inFlight[id] = true
		}
		if !r.awake.IsZero() && time.Since(r.awake) < wire.RelayLease {
			f.suspect(r, report.IDs)
		}
	case wire.FromLog:
		f.fromLog += report.Copy
		r.fromLog = time.Now()
	case wire.Noted:
		for _, id := range report.IDs {
			delete(r.inFlight, id)
		}
	case wire.Doubtful:
		f.suspect(r, report.IDs)
		for _, id := range report.IDs {
			delete(r.inFlight, id)
		}
	case wire.Reached:
		f.reached(r)
	}
	return nil
}

// reached kills a relay, or leaves a stopped one suspended until its leases
// expire.
func (f *fleet) reached(r *relay) {
	switch r.point {
	case "": // the order to disarm came too late, and another relay has taken over this kill
		r.killAfter(0)
	case wire.Stopped:
		r.wakeAt = time.Now().Add(wire.RelayLease + wakeSurplus)
	default:
		r.killAfter(rand.N(30 * time.Millisecond))
	}
}

// suspect records events that may be sent twice, because their relay was
// killed, stopped, or unsure of the result.
func (f *fleet) suspect(r *relay, ids []string) {
	at := r.point
	if !r.awake.IsZero() && at == "" {
		at = wire.Stopped
	}
	for _, id := range ids {
		if f.suspects[id] == "" {
			f.suspects[id] = at
		}
	}
}

// killed implements [scenario].
func (f *fleet) killed(_ context.Context, p *process) error {
	r := f.relayOf(p)
	delete(f.relays, p)
	f.suspect(r, slices.Collect(maps.Keys(r.inFlight)))
	if r.point != "" {
		f.kills[r.point]++
		f.log("kill %d %s: %d events in flight", f.killsDone(), r.point, len(r.inFlight))
	}
	return nil
}

// killsDone counts the kills and stops at all points.
func (f *fleet) killsDone() (n int) {
	for _, kills := range f.kills {
		n += kills
	}
	return n
}
