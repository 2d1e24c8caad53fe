package relay

import "time"

// Frequent reads shorten the delay of events, but load the database. This file balances the two:
// pollInterval chooses the time between the reader's polls. A poll reads from one or more cursors, which
// are positions in the table (see [cursor]). cursorPace chooses the size and the time of those reads.
//
// A read skips the events that the relay must hold back for now. So while a cursor crosses a backlog of such
// events, its reads load the database but supply nothing to publish.

const (
	// quickPoll is the delay after a poll that found events. Each empty poll doubles the delay, up
	// to [Config.Poll].
	quickPoll = 25 * time.Millisecond

	// Above busyRate events a second, with at least busyBatch in one poll, the reader
	// waits for busyPoll and ignores wake-ups. That gives larger batches and
	// leaves database capacity to the writers.
	busyRate  = 800
	busyBatch = 8
	busyPoll  = 50 * time.Millisecond

	// busyFor is how long the relay counts as busy after it has finished a full batch of events.
	// During that time, the reader slows down the cursors that only skip events.
	busyFor = 250 * time.Millisecond
)

// pollInterval decides how long a reader that has caught up waits between polls.
type pollInterval struct {
	longest     time.Duration // longest is [Config.Poll].
	delay       time.Duration // delay is the previous delay.
	polled      time.Time     // polled is when the last poll ended.
	gatherUntil time.Time     // gatherUntil defers wake-ups, so that a batch can form.
	atRest      bool          // atRest is set if polls without events have raised the delay to the longest.
}

// after returns the delay after a poll that has queued the given number of events.
func (r *pollInterval) after(taken int, now time.Time) time.Duration {
	busy := taken >= busyBatch && float64(taken) > busyRate*now.Sub(r.polled).Seconds()
	r.polled, r.gatherUntil = now, now
	switch {
	case busy:
		r.delay = min(busyPoll, r.longest)
		r.gatherUntil = now.Add(r.delay)
	case taken > 0:
		r.delay = quickPoll
	default:
		r.delay = min(max(2*r.delay, quickPoll), r.longest)
	}
	r.atRest = taken == 0 && r.delay == r.longest
	return r.delay
}

// reset makes the next delay a short one.
func (r *pollInterval) reset() { r.delay, r.atRest = 0, false }

// cursorPace sizes and times a cursor's next read, based on its last one.
type cursorPace struct {
	fit    int           // fit is how many events fit into maxRead bytes. It is 0 while events are small.
	sparse bool          // sparse is set if the read skipped most events. The next read then omits payloads.
	took   time.Duration // took is the duration of the read.
	due    time.Time     // due is the time of the next read, if the last one only skipped events.
}

// limit returns how many events to request for a queue with this room. Rows beyond the
// byte limit of a read are wasted, so it requests fewer when events are large.
func (p *cursorPace) limit(room int) int {
	if p.fit > 0 {
		return min(room, p.fit)
	}
	return room
}

// adapt sizes the next read after one that requested limit events. If that read has reached the byte
// limit, the next one requests only as many events as it got. The size then doubles with each full
// read, until it reaches the capacity of a queue.
func (p *cursorPace) adapt(got page, limit, capacity int) {
	switch {
	case got.truncated:
		p.fit = len(got.events)
	case p.fit > 0 && len(got.events) == limit:
		p.fit *= 2
		if p.fit >= capacity {
			p.fit = 0
		}
	}
}

// skipDelay returns how long a busy relay delays a cursor whose last read only skipped events. Such
// a cursor looks for events of other types behind a backlog. The delay is a multiple of the read's
// duration, so that these reads take about a tenth of the time. If the relay has seen only one type,
// there are probably no others, so the delay is longer. It is capped so that one slow read does not
// cause a long delay.
func (p *cursorPace) skipDelay(onlyType bool, poll time.Duration) time.Duration {
	delay := 10 * p.took
	if onlyType {
		delay = 50 * p.took
	}
	return min(delay, max(poll, p.took))
}
