package blame

import (
	"errors"
	"fmt"
	"time"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/jitter"
)

const (
	// maxPermanents limits the events quarantined in a row. Beyond it, the broker
	// or its permissions are the likely cause. No more attempts are spent until an
	// event is published.
	maxPermanents = 10

	// maxFailures limits how many events in a row spend their first attempt. Further failures count as an
	// outage. Otherwise they would block more and more aggregates, until their type reaches
	// RelayConfig.MaxBlocked and the relay sends none of its new events. During the outage the relay still
	// retries the blocked aggregates, and so notices a recovery.
	maxFailures = 100

	// An event may fail as "unavailable" while other events succeed. It seems to be at fault, but a
	// short outage of one partition looks the same. So it spends no attempt for up to maxGrace.
	maxGrace = time.Minute
)

// These errors explain why failures count as an outage although the publisher has reported none.
var (
	errManyPermanents = errors.New("too many permanent failures in a row")
	errManyFailures   = errors.New("too many failed events in a row")
)

// Retries has the settings RetryDelay, RetryMaxDelay and MaxAge of outbox.RelayConfig.
type Retries struct{ Delay, MaxDelay, MaxAge time.Duration }

// Failure is a failed attempt.
type Failure struct {
	Err     error
	Ticket  int64 // Ticket is the number that [Judge.Ticket] gave to the attempt.
	Symptom int   // Symptom is equal for failures of one kind, such as one HTTP status. It is 0 if unknown.

	Blameless       bool // Blameless is set if the event cannot have caused the failure.
	ClaimsOutage    bool // ClaimsOutage is set if the broker was unavailable or did not answer.
	OthersConfirmed bool // OthersConfirmed is set if the broker confirmed other events of the batch.
	SpentAttempt    bool // SpentAttempt is set if the event's row already records a failure.
}

// Verdict is the consequence of a failure.
type Verdict struct {
	Kind   Kind
	Outage error // Outage is the reason for a verdict of [Doubt].

	// Age is how long the event has been blamed before a verdict of [Spend]. It is zero if the
	// event's row already has the time of its first failure.
	Age time.Duration
}

// Kind is the kind of a verdict.
type Kind int

const (
	// Doubt means that the failure may be an outage. The event becomes a suspect: it blocks its
	// aggregate in memory, and spends no attempt.
	Doubt Kind = iota + 1

	// Grace means that the event fails while others succeed, but spends no attempt yet. It stays a
	// suspect for up to maxGrace, or for as long as its failures are blameless.
	Grace

	// Spend means that the event caused the failure, and spends an attempt: its row records the failure.
	Spend
)

// Decide adds a failure to the event's history, and returns its consequence.
func (j *Judge) Decide(h *History, f Failure, retries Retries, now time.Time) Verdict {
	h.failures++
	if f.Blameless {
		return j.decideBlameless(h, f, retries, now)
	}
	blamed := j.fail(h, f.Ticket, f.Symptom)
	outage := j.possibleOutage(f, blamed)
	if outage != nil && !blamed {
		// The second argument says whether the failure is new, because only a new one is evidence of an outage.
		// j.fail has set both tickets to this attempt, unless the failure repeats the event's earlier symptom.
		j.doubt(h, h.first == h.last)
		if asked, ok := handler.RetryDelay(f.Err); ok {
			h.due = now.Add(min(asked, maxGrace))
		}
		return Verdict{Kind: Doubt, Outage: outage}
	}

	// The event seems to be at fault. If its error looks like an outage, it first gets a time of grace.
	// That time counts towards the event's age, so it may use only a part of MaxAge.
	h.blamed++
	if h.blamed == 1 {
		h.blamedAt = now
	}
	age := now.Sub(h.blamedAt)
	graceLeft := min(maxGrace, retries.MaxAge/4) - age
	if outage != nil && graceLeft > 0 {
		h.suspect = true
		h.due = now.Add(min(graceLeft, retries.DelayAfter(h.blamed, f.Err)))
		return Verdict{Kind: Grace}
	}

	h.suspect = false
	if handler.IsPermanent(f.Err) {
		j.permanents++
	}
	if f.SpentAttempt {
		return Verdict{Kind: Spend} // The row has the age, and an operator may have reset it.
	}
	j.failures++
	return Verdict{Kind: Spend, Age: age}
}

// possibleOutage returns the reason why a failure may be an outage, or nil. blamed is set if
// [Judge.fail] has found that the event caused the failure.
func (j *Judge) possibleOutage(f Failure, blamed bool) error {
	switch {
	case f.ClaimsOutage:
		return f.Err
	case blamed || f.OthersConfirmed:
		return nil
	case handler.IsPermanent(f.Err) && j.permanents >= maxPermanents:
		// Only the cause's text is kept, because an outage must not be a permanent error.
		return fmt.Errorf("%w: %s", errManyPermanents, f.Err.Error())
	case !f.SpentAttempt && j.failures >= maxFailures:
		return fmt.Errorf("%w: %w", errManyFailures, f.Err)
	}
	return nil
}

// DelayAfter returns the delay after an event has spent its n-th attempt with this error.
func (r Retries) DelayAfter(n int, err error) time.Duration {
	delay := jitter.Draw(r.Delay, r.MaxDelay, n)
	if asked, ok := handler.RetryDelay(err); ok {
		// Retry-After is capped so that it cannot cause quarantine.
		return max(delay, min(asked, r.MaxAge/4))
	}
	return delay
}
