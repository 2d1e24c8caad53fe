package main

import (
	"context"
	"sync/atomic"
	"time"
)

const (
	// linger is the longest time a posting waits for its batch to fill.
	linger = 10 * time.Millisecond

	// overtime is how long booking continues after the last arrival. Postings
	// still waiting then are dropped.
	overtime = 5 * time.Second
)

// pace schedules postings at a fixed rate, even if the writer falls behind.
// Create one with [newPace].
type pace struct {
	every time.Duration
	total int64
	batch int64
	began time.Time

	taken atomic.Int64
}

// newPace starts a schedule that yields rate events per second for length.
func newPace(rate int, length time.Duration, batch int) *pace {
	every := time.Second * eventsPerPosting / time.Duration(rate)
	return &pace{every: every, total: int64(length / every), batch: int64(batch), began: time.Now()}
}

// at returns the arrival time of the n-th posting.
func (p *pace) at(n int64) time.Time { return p.began.Add(time.Duration(n) * p.every) }

// arrived counts the postings due by now.
func (p *pace) arrived(now time.Time) int64 {
	return max(0, min(p.total, int64(now.Sub(p.began)/p.every)))
}

// waiting counts arrived postings that are not dispatched yet.
func (p *pace) waiting() int64 { return p.arrived(time.Now()) - p.taken.Load() }

// dispatch sends batch sizes until all postings are dispatched or overtime
// ends. It then closes batches.
func (p *pace) dispatch(ctx context.Context, batches chan<- int) {
	defer close(batches)
	end := time.NewTimer(time.Until(p.at(p.total).Add(overtime)))
	defer end.Stop()
	for taken := int64(0); taken < p.total; {
		full, first := p.at(min(taken+p.batch, p.total)), p.at(taken+1)
		ready := time.NewTimer(min(time.Until(full), time.Until(first.Add(linger))))
		select {
		case <-ready.C:
		case <-ctx.Done():
			return
		}
		n := min(p.batch, p.arrived(time.Now())-taken)
		if n <= 0 {
			continue
		}
		select {
		case batches <- int(n):
			taken += n
			p.taken.Store(taken)
		case <-end.C:
			return
		case <-ctx.Done():
			return
		}
	}
}
