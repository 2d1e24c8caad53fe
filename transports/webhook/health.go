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
	// requests. Those failures look like an outage, so it takes longer to find
	// out which message is at fault.
	outageThreshold = 3

	// maxPause caps a Retry-After that applies to all messages, so that the
	// endpoint is still tried regularly.
	maxPause = 5 * time.Minute

	// maxRefusals is the number of refusals in a row that count as the faults of their messages. A refusal is
	// a 401 or a 403. After more of them, the secret is probably wrong. The publisher is then "locked out":
	// it holds messages back, and sends only trial requests for them.
	maxRefusals = 4

	// lockedOutFor is the time between two trial requests while the publisher is locked out.
	lockedOutFor = 30 * time.Second

	// maxLimited bounds the maps health.limited and health.forbidden. A full map is emptied. That costs
	// only one more pause or request for each message that was in it.
	maxLimited = 20_000
)

var errLockedOut = fmt.Errorf("rejects every request, so nothing was sent: %w", errCheckSecret)

// health decides whether a failure is the fault of one message or of the whole endpoint (ADR 18). A
// [Publisher] calls admit before each request, and reports the result with answered, refused or failed.
//
// An answer is a response that shows a working endpoint, such as a 2xx or a 400. It resets the counts of
// failures and refusals.
type health struct {
	// mu guards the fields below.
	mu sync.Mutex

	// ids holds the messages that have failed since the last answer, up to
	// outageThreshold.
	ids map[string]bool

	// pausedUntil is the end of a Retry-After that applies to all messages.
	pausedUntil time.Time

	// answers counts the answers so far. For each message that has got a Retry-After, limited holds the value
	// of answers at its first one. isOwnLimit compares the two.
	answers int64
	limited map[string]int64

	// refusals counts the 401s and 403s since the last answer. While the publisher is locked out, nextTrial
	// is the time of the next trial request. Otherwise it is zero.
	refusals  int
	nextTrial time.Time

	// forbidden decides which messages must wait for nextTrial. If the latest refusal was a 403, it holds the
	// ids of the messages that have got a 403, and only they wait. If it was a 401, forbidden is nil, and all
	// messages wait. Without a refusal it is nil too, but then nextTrial is zero.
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

// refused records a 401 or 403, and returns their number in a row. A 403 may concern only one account, and
// only the messages of other accounts can show that. So during a lockout, a 403 holds back only its own
// message, while a 401 holds back all messages.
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

// failed records a failure and reports whether the endpoint counts as unavailable. asked is the response's
// Retry-After, or 0. If the endpoint is unavailable, that delay pauses all messages, unless it concerns only
// this message.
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

	// isOwnLimit also records the Retry-After, so it must run even while the endpoint is available.
	if asked > 0 && !h.isOwnLimit(id) && unavailable {
		if until := now.Add(min(asked, maxPause)); until.After(h.pausedUntil) {
			h.pausedUntil = until
		}
	}
	return unavailable
}

// isOwnLimit records that a message has got a Retry-After, and reports whether that limit concerns only this
// message. It does if the endpoint has answered other requests since the message's first Retry-After. Without
// this test, the retries of one rate-limited account would pause all messages again and again. The caller
// holds mu.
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

	if h.forbidden != nil && !h.forbidden[id] { // only other messages have got a 403
		return nil
	}
	if wait := h.nextTrial.Sub(now); wait > 0 {
		if h.forbidden != nil { // a relay must go on with the other messages
			return handler.RetryAfter(wait, fmt.Errorf("%w (%w)", errLockedOut, relayhint.ErrPartial))
		}
		return handler.RetryAfter(wait, errLockedOut)
	}
	if !h.nextTrial.IsZero() { // this request is the trial, so the others wait for the next one
		h.nextTrial = now.Add(lockedOutFor)
	}
	return nil
}
