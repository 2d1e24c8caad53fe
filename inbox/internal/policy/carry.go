package policy

import (
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox/internal/result"
)

// Carried is the part of a [History] that the database does not have, and that the message's next delivery to
// this process needs.
type Carried struct {
	stalls   Stalls
	relapses Relapses

	// claim is set if an earlier handler may have committed its transaction itself, which the next attempt
	// must check.
	claim *result.Claim

	// failures is set for an unsettled message whose deliveries would otherwise each count from 0, so that its
	// attempts would never run out.
	failures result.Failures

	// failedCalls and attempts are set for a stored message. If the breaker of those calls opens later, their
	// failed attempts are refunded.
	failedCalls []FailedCall
	attempts    int

	inBacklog bool
}

// Carry returns the history that a message carries to its next delivery, and whether there is any. The
// outcome is 0 if the message goes back unsettled. keepsPlace is [Situation.KeepsPlace].
func Carry(h *History, outcome handler.Outcome, keepsPlace bool) (c Carried, ok bool) {
	hasStalls, hasFailedCall := h.Stalls != Stalls{}, h.Relapses != Relapses{}
	switch outcome {
	case 0:
		// A serial consumer retries a message in memory, so the database does not know its failed attempts.
		failedInPlace := h.Failures.Attempts > 0 && keepsPlace
		c = Carried{stalls: h.Stalls, claim: h.Plan.Claim, relapses: h.Relapses}
		if h.Relapses.Exceeded() || failedInPlace {
			c.failures = h.Failures
		}
		return c, hasStalls || h.Plan.Claim != nil || hasFailedCall || failedInPlace
	case handler.Stored:
		c = Carried{failedCalls: h.FailedCalls, attempts: h.Failures.Attempts, relapses: h.Relapses}
		if h.Plan.Place != nil { // in a backlog, the message keeps its stalls, as it would in memory
			c.inBacklog, c.stalls = true, h.Stalls
		}
		return c, hasFailedCall || c.inBacklog && hasStalls
	}
	return Carried{}, false
}

// AwaitsRow reports whether c belongs to the message's row in the inbox. A copy from the broker has the
// same id, but must not take it.
func (c Carried) AwaitsRow() bool { return c.attempts > 0 || c.inBacklog }

// Resume returns the history of a new delivery, which begins with h, after the delivery that has left c.
func (c Carried) Resume(h History) History {
	h.Stalls, h.Plan.Claim, h.Relapses = c.stalls, c.claim, c.relapses
	if c.failures.Attempts > h.Failures.Attempts {
		h.Failures = c.failures
	}
	if c.attempts == h.Failures.Attempts { // otherwise another process had the message meanwhile
		h.FailedCalls = c.failedCalls
	}
	return h
}
