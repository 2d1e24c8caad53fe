package relay

import (
	"maps"
	"sync"
	"sync/atomic"
)

// Stats is the part of outbox.Stats that a relay counts. The fields are documented there.
type Stats struct {
	Kinds                               map[string]KindStats
	Outages, Stale, LeasesLost, FromLog int64
	FollowsLog                          bool
}

// KindStats has the counts of one aggregate type. It is converted to outbox.KindStats, so both need the
// same fields.
type KindStats struct{ Sent, Failed, Quarantined int64 }

// Stats returns a snapshot of the counters.
func (r *Relay) Stats() Stats {
	c := r.env.counters
	c.mu.Lock()
	defer c.mu.Unlock()
	return Stats{
		Kinds: maps.Clone(c.kinds), Outages: c.outages.Load(), Stale: c.stale.Load(), LeasesLost: c.leasesLost.Load(),
		FollowsLog: c.followsLog.Load(), FromLog: c.fromLog.Load(),
	}
}

// counters holds the current values of [Stats]. It is safe for concurrent use.
type counters struct {
	outages, stale, leasesLost, fromLog atomic.Int64
	followsLog                          atomic.Bool

	mu    sync.Mutex // mu guards kinds.
	kinds map[string]KindStats
}

func (c *counters) add(kind string, more KindStats) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.kinds == nil {
		c.kinds = make(map[string]KindStats)
	}
	k := c.kinds[kind]
	c.kinds[kind] = KindStats{Sent: k.Sent + more.Sent, Failed: k.Failed + more.Failed, Quarantined: k.Quarantined + more.Quarantined}
}

// addSent counts published events. It adds neighbours of one type together, which is faster.
func (c *counters) addSent(events []*event) {
	for len(events) > 0 {
		kind, n := events[0].aggregate.Kind, 1
		for n < len(events) && events[n].aggregate.Kind == kind {
			n++
		}
		c.add(kind, KindStats{Sent: int64(n)})
		events = events[n:]
	}
}
