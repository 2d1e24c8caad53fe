package sqs

import (
	"context"
	"log/slog"
	"math/rand/v2"
	"sync"
	"time"
)

const (
	retryDelay    = 100 * time.Millisecond
	maxRetryDelay = 5 * time.Second

	// outageAfter is the number of failures in a row that count as an outage.
	outageAfter = 3

	// warnEvery is the minimum interval between two warnings with one text.
	warnEvery = 30 * time.Second
)

// health knows which requests of a source keep failing. It is safe for concurrent use.
type health struct {
	log *slog.Logger

	// mu guards failing, which holds the last error of each goroutine whose requests keep failing.
	mu      sync.Mutex
	failing map[*retry]error

	// These fields limit the source's warnings: of a failed request, of a visibility timeout that has ended,
	// of an unreadable encoding, and of an ignored CloudEvent id.
	failureLog, lossLog, formatLog throttle
	ignoredIDLog                   sync.Once
}

// outage returns the error of a request that keeps failing, or nil.
func (h *health) outage() error {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, err := range h.failing {
		return err
	}
	return nil
}

// retry counts the failures in a row of one goroutine. Each goroutine has its own, so that a successful
// receive does not hide a failing delete. The goroutine must call reset after a success and when it stops
// trying. Otherwise [health.outage] would keep reporting its last failure.
type retry struct {
	health   *health
	failures int
}

// fail records err, and returns the delay before the next try.
func (r *retry) fail(ctx context.Context, err error) time.Duration {
	h := r.health
	if h.failureLog.allow() {
		h.log.WarnContext(ctx, "request to SQS failed: retrying", slog.Any("error", err))
	}
	r.failures++
	if r.failures >= outageAfter {
		h.mu.Lock()
		h.failing[r] = err
		h.mu.Unlock()
	}
	// This is exponential backoff with full jitter. The limit of 10 keeps the shift from overflowing.
	return rand.N(min(retryDelay<<min(r.failures, 10), maxRetryDelay))
}

func (r *retry) reset() {
	r.failures = 0
	r.health.mu.Lock()
	defer r.health.mu.Unlock()
	delete(r.health.failing, r)
}

// throttle limits a warning that each message could cause.
type throttle struct {
	// mu guards last.
	mu   sync.Mutex
	last time.Time
}

func (t *throttle) allow() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if time.Since(t.last) < warnEvery {
		return false
	}
	t.last = time.Now()
	return true
}

// sleep returns early if ctx ends.
func sleep(ctx context.Context, d time.Duration) {
	select {
	case <-time.After(d):
	case <-ctx.Done():
	}
}
