package kafka

import (
	"sync"
	"time"
)

// SourceStats holds the state and counters of a [Source].
//
// A partition's window limits its records that are fetched but not committed. A partition awaits a restart
// when the source is about to read it again, for example after a failover of the database.
type SourceStats struct {
	Partitions  int  // assigned to this member
	Held        int  // of these, not fetched because their window is full or they await a restart
	Paused      bool // by [Source.Pause]
	Waiting     int  // records fetched and not delivered
	InFlight    int  // deliveries neither settled nor returned
	Uncommitted int  // settled records that are ready to commit

	RecordsLost    int64 // deleted by the topic's retention before they were fetched
	Rewinds        int64 // times a partition was read from its start, because its log was rewound or its topic recreated
	CommitFailures int64 // offset commits refused or without a response; all were retried

	LastError   error // most recent error, even if resolved
	LastErrorAt time.Time
}

// Stats returns a snapshot. The counters accumulate across calls of Run.
func (s *Source) Stats() SourceStats {
	stats := s.health.snapshot()
	stats.Paused = s.paused.Load()
	s.mu.Lock()
	m := s.member
	s.mu.Unlock()
	if m == nil {
		return stats
	}
	for _, a := range m.all() {
		a.mu.Lock()
		stats.Partitions++
		if a.fetchPaused {
			stats.Held++
		}
		stats.Waiting += len(a.queue) + len(a.redeliveries)
		stats.InFlight += a.inFlight
		stats.Uncommitted += a.tracker.readyToCommit().records
		a.mu.Unlock()
	}
	return stats
}

// health holds the failure counters and the last error.
type health struct {
	// mu guards stats.
	mu    sync.Mutex
	stats SourceStats
}

func (h *health) change(f func(*SourceStats)) {
	h.mu.Lock()
	defer h.mu.Unlock()
	f(&h.stats)
}

func (h *health) lost(n int64)  { h.change(func(s *SourceStats) { s.RecordsLost += n }) }
func (h *health) rewound()      { h.change(func(s *SourceStats) { s.Rewinds++ }) }
func (h *health) commitFailed() { h.change(func(s *SourceStats) { s.CommitFailures++ }) }

func (h *health) failed(err error) {
	h.change(func(s *SourceStats) { s.LastError, s.LastErrorAt = err, time.Now() })
}

func (h *health) snapshot() SourceStats {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.stats
}
