package poller

import (
	"sync"
	"time"
)

// expectedRows makes the poller poll sooner after Inbox.StoreTx, whose commit it cannot see.
// A NOTIFY would serialise the callers' commits, and its listener would not work behind PgBouncer.
//
// The count is only a hint: if it is too low, a row waits for the regular poll. It is safe for concurrent use.
type expectedRows struct {
	mu     sync.Mutex // guards the fields below
	count  int
	latest time.Time
}

// add expects one more row.
func (e *expectedRows) add() {
	e.mu.Lock()
	defer e.mu.Unlock()
	if time.Since(e.latest) > idlePollDelay { // the earlier ones were rolled back, or taken by another process
		e.count = 0
	}
	e.count++
	e.latest = time.Now()
}

// arrived records that a poll has taken n rows.
func (e *expectedRows) arrived(n int) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.count = max(e.count-n, 0)
}

// delay returns the longest time until the next poll. While a row is expected, that is the time since the
// latest add. So the delay doubles from poll to poll, up to idlePollDelay.
func (e *expectedRows) delay() time.Duration {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.count == 0 {
		return idlePollDelay
	}
	return min(max(time.Since(e.latest), 2*minPollGap), idlePollDelay)
}
