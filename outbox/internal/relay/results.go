package relay

import (
	"slices"
	"sync"
	"time"
)

// result is a confirmation or a failure that the recorder must write to the event's row.
type result struct {
	event *event
	err   error         // err is nil if the broker has confirmed the event.
	delay time.Duration // delay is the time until the next attempt.

	// Failures that look like an outage spend no attempt at first, so the row does not record them. age is how
	// long the event has been blamed for such failures, and counts towards [Config.MaxAge]. It is 0 if the row
	// already records a failure.
	age time.Duration
}

// delaysOthers reports whether later events of the aggregate wait for this result. They do if the event
// has failed, now or in an earlier attempt.
func (r result) delaysOthers() bool { return r.err != nil || r.event.retry }

// resultQueue passes results from the sender to the recorder. It is safe for concurrent
// use, with one goroutine that takes results.
type resultQueue struct {
	added   signal // added wakes the recorder.
	emptied signal // emptied wakes [resultQueue.awaitEmpty] at shutdown.

	mu      sync.Mutex // mu guards the fields below.
	waiting []result
	taken   int // taken counts the results that are being recorded.
}

func newResultQueue() *resultQueue {
	return &resultQueue{added: newSignal(), emptied: newSignal()}
}

func (q *resultQueue) add(results []result) {
	if len(results) == 0 {
		return
	}
	q.mu.Lock()
	q.waiting = append(q.waiting, results...)
	q.mu.Unlock()
	q.added.send()
}

// count returns the number of waiting results.
func (q *resultQueue) count() int {
	q.mu.Lock()
	defer q.mu.Unlock()
	return len(q.waiting)
}

// gather waits for more results until a deadline, because each statement costs a commit.
// It returns early if there are none or enough, if one delays other events, or if
// urgent reports true.
func (q *resultQueue) gather(deadline time.Time, enough int, urgent func() bool) {
	for time.Now().Before(deadline) && q.canWait(enough) && !urgent() {
		select {
		case <-q.added:
		case <-time.After(time.Until(deadline)):
		}
	}
}

func (q *resultQueue) canWait(enough int) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	few := len(q.waiting) > 0 && len(q.waiting) < enough
	return few && !slices.ContainsFunc(q.waiting, result.delaysOthers)
}

// take takes up to n results. [resultQueue.done] must follow if there were any.
func (q *resultQueue) take(n int) []result {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.taken = min(n, len(q.waiting))
	taken := q.waiting[:q.taken:q.taken]
	q.waiting = q.waiting[q.taken:]
	if len(q.waiting) == 0 {
		q.waiting = nil // The backing array would keep the payloads in memory.
	}
	return taken
}

// done ends the recording of the taken results. The unrecorded ones go to the end of the
// queue, so that they do not delay the others.
func (q *resultQueue) done(unrecorded []result) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.taken = 0
	q.waiting = append(q.waiting, unrecorded...)
	if len(q.waiting) == 0 {
		q.emptied.send()
	}
}

// awaitEmpty waits until all results are recorded. It returns how many are left after the timeout.
func (q *resultQueue) awaitEmpty(timeout time.Duration) (left int) {
	expired := time.After(timeout)
	for q.unrecorded() > 0 {
		select {
		case <-q.emptied:
		case <-expired:
			return q.unrecorded()
		}
	}
	return 0
}

func (q *resultQueue) unrecorded() int {
	q.mu.Lock()
	defer q.mu.Unlock()
	return len(q.waiting) + q.taken
}
