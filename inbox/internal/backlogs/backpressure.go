package backlogs

import (
	"maps"
	"sync"
	"time"
)

const (
	// period is the interval over which [Backpressure] observes a partition. It compares two periods to
	// decide that the partition has stopped.
	period = time.Second

	// When a partition has stopped, a cooldown begins, in which its deliveries are stored instead of
	// waiting. That lets the source move on to the messages of healthy keys, which have no rows in a
	// backlog. The cooldown lasts longCooldown if such keys are known. If none is known, storing may only
	// slow the backlog down. But healthy keys could come later in the partition, so the cooldown begins at
	// shortCooldown and doubles with each stop.
	longCooldown, shortCooldown = 20 * time.Second, time.Second
)

// Backpressure decides whether the deliveries of one source may wait in memory while a backlog drains.
//
// A source stops when it has too many unacknowledged messages. That also stops the healthy keys, which
// have no rows in a backlog.
//
// The engine does not know that limit: RabbitMQ counts messages, and Kafka the offsets and bytes of each
// partition. So Backpressure watches for the symptoms. A full source delivers nothing, or one message for
// each acknowledgement. A source with little traffic looks the same, and is treated as full. That mistake
// is cheap, because such a source has only a few deliveries to store.
//
// It is safe for concurrent use.
type Backpressure struct {
	// maxArrivals is how many deliveries may arrive during a wait. It ends the wait before the source is full,
	// because a full Kafka source resumes only when it is half empty.
	maxArrivals int

	mu       sync.Mutex // guards the fields below, and each watch
	arrivals int        // arrivals counts the calls of [Backpressure.arrive].
	watches  map[partition]*watch
}

// partition is a part of a source that can stop on its own. A queue has only one.
type partition struct {
	Topic  string
	Number int32
}

// watch observes a partition while its deliveries wait.
type watch struct {
	// began is the start of the present period. During a cooldown it lies in the future.
	began time.Time

	// arrivalsBefore is Window.arrivals at the start of the first period.
	arrivalsBefore int

	// peak is the most deliveries that the engine held at an arrival in this period, or 0 without
	// an arrival. lastPeak is that of the period before, if hasLast is set.
	peak, lastPeak int
	hasLast        bool

	// cooldown is the length of the last cooldown, or 0.
	cooldown time.Duration
}

// NewBackpressure returns the detector for a source of which the engine holds at most maxInFlight
// deliveries.
func NewBackpressure(maxInFlight int) *Backpressure {
	return &Backpressure{maxArrivals: maxInFlight / 2, watches: make(map[partition]*watch)}
}

// arrive notes a delivery. held counts the source's unanswered deliveries, including this one.
func (w *Backpressure) arrive(p partition, held int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.arrivals++
	if watch := w.watches[p]; watch != nil {
		watch.peak = max(watch.peak, held)
	}
}

// mayWait reports whether a delivery of p may wait, or go on waiting. A waiting delivery must call
// it regularly. hasHealthy is the result of [waitingKeys.HasHealthy].
func (w *Backpressure) mayWait(p partition, hasHealthy bool) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	now := time.Now()
	watch := w.watchOf(p, now)
	switch {
	case now.Before(watch.began): // a cooldown is in progress, so the counts begin after it
		watch.arrivalsBefore, watch.peak = w.arrivals, 0
	case now.Sub(watch.began) < period: // the period is not over yet
	case !watch.hasLast || watch.hasRoom() && w.arrivals-watch.arrivalsBefore <= w.maxArrivals:
		// This was the first period, or the partition still delivers. The next period begins.
		watch.began, watch.peak, watch.lastPeak, watch.hasLast = now, 0, watch.peak, true
	case hasHealthy:
		watch.beginCooldown(now, longCooldown)
	default:
		watch.beginCooldown(now, min(max(2*watch.cooldown, shortCooldown), longCooldown))
	}
	return !now.Before(watch.began)
}

// watchOf returns the present watch of a partition, or begins one. The caller holds mu.
func (w *Backpressure) watchOf(p partition, now time.Time) *watch {
	if current := w.watches[p]; current == nil || current.isStale(now) {
		maps.DeleteFunc(w.watches, func(_ partition, other *watch) bool { return other.isStale(now) })
		w.watches[p] = &watch{began: now, arrivalsBefore: w.arrivals}
	}
	return w.watches[p]
}

// hasRoom reports whether the partition shows neither symptom of a full source: a period without a delivery,
// or the same peak in two periods.
func (w *watch) hasRoom() bool { return w.peak != 0 && w.peak != w.lastPeak }

// beginCooldown begins a cooldown, in which deliveries are stored and do not wait.
func (w *watch) beginCooldown(now time.Time, cooldown time.Duration) {
	w.began, w.cooldown, w.hasLast = now.Add(cooldown), cooldown, false
}

// isStale reports whether [Backpressure.mayWait] has not been called for this partition for several
// periods.
func (w *watch) isStale(now time.Time) bool { return now.Sub(w.began) > 3*period }
