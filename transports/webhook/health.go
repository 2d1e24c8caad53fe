package webhook

import (
	"fmt"
	"net/http"
	"sync"
	"time"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/brokers/relayhint"
)

const (
	// outageThreshold is the number of different messages that must fail in a row
	// for the endpoint to count as unavailable. One message that always fails
	// never reaches it, so that message spends its attempts while the others
	// continue. A message that crashes the endpoint also fails concurrent
	// requests. That resembles an outage and takes longer to isolate.
	outageThreshold = 3

	// maxPause caps a Retry-After that applies to all messages, so that the
	// endpoint is still tried regularly.
	maxPause = 5 * time.Minute

	// maxRefusals is the number of 401s and 403s in a row that are taken for the faults of their messages.
	maxRefusals = 4

	// lockedOutFor is the time between two trials after more refusals than that.
	lockedOutFor = 30 * time.Second

	// maxLimited bounds the memory of limited or forbidden messages. A forgotten one causes one more pause or request.
	maxLimited = 20_000
)

var errLockedOut = fmt.Errorf("rejects every request, so nothing was sent: %w", errCheckSecret)

// health infers the availability of the endpoint from failed messages.
type health struct {
	// mu guards the fields below.
	mu sync.Mutex

	// ids holds the messages that have failed since the last answer, up to
	// outageThreshold.
	ids map[string]bool

	pausedUntil time.Time

	// answers counts the answers. limited has that count at each message's first Retry-After.
	answers int64
	limited map[string]int64

	// refusals counts the 401s and 403s since the last answer. nextTrial is set while the secret seems wrong.
	refusals  int
	nextTrial time.Time

	// forbidden holds the messages that wait for that trial after 403s. If it is nil, all do.
	forbidden map[string]bool
}

// answered resets the failure counts. A requested pause stays in effect.
func (h *health) answered() {
	h.mu.Lock()
	defer h.mu.Unlock()
	clear(h.ids)
	h.answers++
	h.refusals, h.nextTrial, h.forbidden = 0, time.Time{}, nil
}

// refused records a 401 or 403, and returns their number in a row. A 403 may concern one account, and
// only the messages of others can show that. So it holds back only its own message, and a 401 all.
func (h *health) refused(id string, status int, now time.Time) (inARow int) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.refusals++
	if h.refusals > maxRefusals {
		h.nextTrial = now.Add(lockedOutFor)
	}
	switch {
	case status == http.StatusUnauthorized:
		h.forbidden = nil
	case h.forbidden == nil, len(h.forbidden) == maxLimited:
		h.forbidden = map[string]bool{id: true}
	default:
		h.forbidden[id] = true
	}
	return h.refusals
}

// failed records a failure and reports whether the endpoint counts as
// unavailable. If so, the requested delay pauses all messages.
func (h *health) failed(id string, asked time.Duration, now time.Time) (unavailable bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.ids == nil {
		h.ids = make(map[string]bool, outageThreshold)
	}
	if len(h.ids) < outageThreshold {
		h.ids[id] = true
	}
	unavailable = len(h.ids) >= outageThreshold
	if asked > 0 && !h.isOwnLimit(id) && unavailable {
		if until := now.Add(min(asked, maxPause)); until.After(h.pausedUntil) {
			h.pausedUntil = until
		}
	}
	return unavailable
}

// isOwnLimit notes a Retry-After, and reports whether the endpoint has answered others since the message's
// first one. The retries of one limited account would otherwise pause all, again and again. The caller holds mu.
func (h *health) isOwnLimit(id string) bool {
	if answers, known := h.limited[id]; known {
		return answers < h.answers
	}
	if h.limited == nil || len(h.limited) == maxLimited {
		h.limited = make(map[string]int64)
	}
	h.limited[id] = h.answers
	return false
}

// admit returns nil if a request may be sent now. Its error has the time to wait.
func (h *health) admit(id string, now time.Time) error {
	h.mu.Lock()
	defer h.mu.Unlock()
	if wait := h.pausedUntil.Sub(now); wait > 0 {
		return handler.RetryAfter(wait, fmt.Errorf("asked for a pause, which ends in %s: nothing was sent", wait.Round(time.Millisecond)))
	}
	if h.forbidden != nil && !h.forbidden[id] {
		return nil
	}
	if wait := h.nextTrial.Sub(now); wait > 0 {
		if h.forbidden != nil { // a relay must go on with the other messages
			return handler.RetryAfter(wait, fmt.Errorf("%w (%w)", errLockedOut, relayhint.ErrPartial))
		}
		return handler.RetryAfter(wait, errLockedOut)
	}
	if !h.nextTrial.IsZero() {
		h.nextTrial = now.Add(lockedOutFor)
	}
	return nil
}
