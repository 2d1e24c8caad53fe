package wire

import "time"

// The points of a relay, in the order in which an event reaches them.
const (
	AfterRead    Point = "after-read"    // the event's row was read under a lease
	AfterSend    Point = "after-send"    // it is sent, and the broker has not responded
	AfterConfirm Point = "after-confirm" // the broker has confirmed it, the relay does not know yet
	BeforeMark   Point = "before-mark"   // its row is about to be marked
	MidRenewal   Point = "mid-renewal"   // the lease is renewed, the relay does not know yet

	// Stopped suspends the process instead of killing it. The process resumes
	// after it has lost its leases.
	Stopped Point = "stopped-owner"
)

// RelayPoints returns all points of a relay.
func RelayPoints() []Point {
	return []Point{AfterRead, AfterSend, AfterConfirm, BeforeMark, MidRenewal, Stopped}
}

// The lease duration and publish timeout of the relays.
const (
	RelayLease   = 3 * time.Second
	RelayAttempt = time.Second
)
