// Package pace spaces out the rounds of the engine's loops, and their log lines.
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

// Throttle lets a log line through once in 10 seconds. It is safe for concurrent use.
type Throttle struct{ last atomic.Int64 }

// Due reports whether the caller may log now.
func (th *Throttle) Due() bool {
	last, now := th.last.Load(), time.Now().UnixNano()
	return now-last > int64(10*time.Second) && th.last.CompareAndSwap(last, now)
}
