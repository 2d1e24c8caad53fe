package leasing

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"github.com/semel-go/semel/internal/jitter"
	"github.com/semel-go/semel/internal/pace"
)

const (
	retryDelay    = 100 * time.Millisecond
	maxRetryDelay = 5 * time.Second

	// outageAfter is the number of failures in a row that count as an outage.
	outageAfter = 3

	// warnEvery is the minimum interval between two warnings with one text.
	warnEvery = 30 * time.Second
)

// Health knows which requests of a source keep failing. It is safe for concurrent use.
type Health struct {
	log         *slog.Logger
	failureText string

	// mu guards failing, which holds the last error of each goroutine whose requests keep failing.
	mu      sync.Mutex
	failing map[*Retry]error

	// throttles maps the text of a warning to its *pace.Throttle.
	throttles sync.Map
}

// NewHealth returns a Health that logs a failed request with failureText.
func NewHealth(log *slog.Logger, failureText string) *Health {
	return &Health{log: log, failureText: failureText, failing: map[*Retry]error{}}
}

// Outage returns the error of a request that keeps failing, or nil.
func (h *Health) Outage() error {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, err := range h.failing {
		return err
	}
	return nil
}

// Warn logs a warning that each message could cause, at most once in 30 seconds. text must be a constant.
func (h *Health) Warn(ctx context.Context, text string, err error) {
	throttle, _ := h.throttles.LoadOrStore(text, new(pace.Throttle))
	if throttle.(*pace.Throttle).DueEvery(warnEvery) {
		h.log.WarnContext(ctx, text, slog.Any("error", err)) //nolint:sloglint // each caller passes a constant
	}
}

// NewRetry returns a count without failures.
func (h *Health) NewRetry() *Retry { return &Retry{health: h} }

// Retry counts the failures in a row of one goroutine. Each goroutine has its own, so that a successful
// receive does not hide a failing acknowledgement. The goroutine must call Reset after a success and when it
// stops trying. Otherwise [Health.Outage] would keep reporting its last failure.
type Retry struct {
	health   *Health
	failures int
}

// Fail records err, and returns the delay before the next try.
func (r *Retry) Fail(ctx context.Context, err error) time.Duration {
	h := r.health
	h.Warn(ctx, h.failureText, err)
	r.failures++
	if r.failures >= outageAfter {
		h.mu.Lock()
		h.failing[r] = err
		h.mu.Unlock()
	}
	return jitter.Draw(2*retryDelay, maxRetryDelay, r.failures)
}

// Reset forgets the failures.
func (r *Retry) Reset() {
	r.failures = 0
	r.health.mu.Lock()
	defer r.health.mu.Unlock()
	delete(r.health.failing, r)
}
