package rabbitmq

import (
	"sync"
	"time"
)

// State is the current activity of a source or publisher.
type State string

// The states. New messages flow only in Consuming and Publishing.
const (
	Stopped    State = "stopped"    // not running, or not used yet
	Connecting State = "connecting" // no connection, or no channel that works yet
	Waiting    State = "waiting"    // connected; another consumer has exclusive use of the queue
	Consuming  State = "consuming"
	Paused     State = "paused" // connected, and consuming nothing until resumed
	Draining   State = "draining"
	Publishing State = "publishing"
	Blocked    State = "blocked" // the broker takes no messages until its memory or disk alarm is over
)

// Stats is a snapshot of a [Source] or a [Publisher].
type Stats struct {
	// State is the current state, and Since is the time it began.
	State State
	Since time.Time

	// LastError is the last error that ended a connection or channel, and
	// LastErrorAt is its time. Both remain set after recovery.
	LastError   error
	LastErrorAt time.Time

	// Failures counts the connections and channels that have ended or could
	// not be made.
	Failures uint64

	// InFlight counts a source's deliveries that are neither settled nor
	// returned, or a publisher's unconfirmed messages.
	InFlight int
}

// status is the part of [Stats] that changes with the connection. It is safe
// for concurrent use.
type status struct {
	// mu guards stats.
	mu    sync.Mutex
	stats Stats
}

func (s *status) set(state State) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.stats.State != state {
		s.stats.State, s.stats.Since = state, time.Now()
	}
}

// failed records that a connection or channel has ended or could not be made. The state becomes Connecting.
func (s *status) failed(err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := time.Now()
	if s.stats.State != Connecting {
		s.stats.State, s.stats.Since = Connecting, now
	}
	s.stats.LastError, s.stats.LastErrorAt = err, now
	s.stats.Failures++
}

// setWaiting records the state Waiting and its cause.
func (s *status) setWaiting(err error) {
	s.set(Waiting)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.stats.LastError, s.stats.LastErrorAt = err, time.Now()
}

func (s *status) snapshot() Stats {
	s.mu.Lock()
	defer s.mu.Unlock()
	stats := s.stats
	if stats.State == "" {
		stats.State = Stopped
	}
	return stats
}
