package faultproxy

import (
	"sync"
	"testing"
)

// Side identifies the sender of a frame.
type Side int

// The sides of a connection.
const (
	FromClient Side = iota + 1
	FromServer
)

// Moment is the point of a cut, as seen by the receiver of the frame. The
// sender receives nothing after the cut, not even replies that are in flight.
type Moment int

// The moments.
const (
	Before Moment = iota + 1 // only the preceding frames arrive
	Amid                     // half of the frame arrives
	After                    // the frame arrives, and no later one
)

// String names the moment.
func (m Moment) String() string {
	return [...]string{Before: "before", Amid: "amid", After: "after"}[m]
}

// Ambush counts frames, and cuts a connection at a chosen frame. It is safe for
// concurrent use.
type Ambush struct {
	side      Side
	at        int
	moment    Moment
	match     func(frame []byte) bool
	triggered chan struct{}

	mu    sync.Mutex // guards the fields below, and is held while match runs
	count int
}

// NewFramed is like [New], but the proxy splits the traffic into frames.
func NewFramed(tb testing.TB, upstream string, framing Framing) *Proxy {
	tb.Helper()
	return start(tb, upstream, framing)
}

// Ambush cuts a connection at the at-th frame from side for which match is
// true. A nil match accepts every frame. If at is 0, frames are only counted.
// Each call replaces the previous ambush, and cuts at most once.
//
// match receives the frames of all connections, one at a time, before they are
// forwarded. It must not retain them. After a cut at a client's frame, the proxy
// drops cancel requests as [Proxy.CutReply] does, and match does not receive them.
func (p *Proxy) Ambush(side Side, at int, moment Moment, match func(frame []byte) bool) *Ambush {
	a := &Ambush{side: side, at: at, moment: moment, match: match, triggered: make(chan struct{})}
	p.ambush.Store(a)
	return a
}

// Lift ends the ambush: frames pass and are not counted.
func (p *Proxy) Lift() { p.ambush.Store(nil) }

// Count returns the number of matching frames so far.
func (a *Ambush) Count() int {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.count
}

// Sprung returns a channel that is closed after the cut.
func (a *Ambush) Sprung() <-chan struct{} { return a.triggered }

// isTarget counts a matching frame and reports whether it triggers the cut.
func (a *Ambush) isTarget(side Side, frame []byte) bool {
	if a == nil || side != a.side {
		return false
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.match != nil && !a.match(frame) {
		return false
	}
	a.count++
	return a.count == a.at
}

// forwardedBytes returns how many bytes of the target frame arrive.
func (a *Ambush) forwardedBytes(frame []byte) int {
	switch a.moment {
	case Before:
		return 0
	case Amid:
		return len(frame) / 2
	default:
		return len(frame)
	}
}
