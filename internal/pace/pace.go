// Package pace spaces out the rounds of loops, and their log lines.
package pace

import (
	"sync/atomic"
	"time"
)

// Sleep waits for d. It returns false if done is closed first.
func Sleep(d time.Duration, done <-chan struct{}) bool {
	select {
	case <-done:
		return false
	case <-time.After(d):
		return true
	}
}

// Throttle limits a log line that every message or request could cause.
// The zero value lets the first line through. It is safe for concurrent use.
type Throttle struct{ last atomic.Pointer[time.Time] }

// Due reports whether the caller may log now. It allows one line in 10 seconds.
func (th *Throttle) Due() bool { return th.DueEvery(10 * time.Second) }

// DueEvery is [Throttle.Due] with another interval.
func (th *Throttle) DueEvery(interval time.Duration) bool {
	last := th.last.Load()
	if last != nil && time.Since(*last) < interval {
		return false
	}
	return th.last.CompareAndSwap(last, new(time.Now())) // only one of several concurrent callers wins
}
