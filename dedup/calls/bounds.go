package calls

import (
	"errors"
	"fmt"
	"time"

	"github.com/semel-go/semel/breaker"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/provider/request"
	"github.com/semel-go/semel/internal/tables/callstore"
)

// After some errors, such as "in progress" or a failure that a breaker counts, the inbox may run
// a message again without counting an attempt. Such free repeats could go on for ever, so these constants
// bound them. They are measured in the row of the call, so they hold across processes and restarts.
const (
	// maxFreeAttempts is the first attempt at which [try.boundRepeats] may end the repeats.
	maxFreeAttempts = 20

	// maxSameAnswer applies to "in progress", and to a 500 that the provider may have stored under the
	// idempotency key.
	maxSameAnswer = 2 * time.Minute

	// maxFailing applies to other failures behind a breaker. It is longer because they
	// usually mean an outage.
	maxFailing = time.Hour

	// maxAsking applies to a failing [Options.WasItDone], from the end of the last attempt.
	maxAsking = 24 * time.Hour
)

// boundRepeats replaces the outcome of a failed request when the call's free repeats are used up. The
// message then becomes a dead letter for an operator.
func (t *try) boundRepeats() {
	err := t.outcome.err
	if t.call.Attempt < maxFreeAttempts || !isFreeRepeat(err) || t.changedNothing(err) {
		return
	}
	limit := maxFailing
	if handler.IsInFlight(err) || t.admission.call.IsRepeat && request.MayBeStoredReply(err) {
		limit = maxSameAnswer
	}
	switch age := t.now.Sub(t.call.SentFirst); {
	case t.outcome.state == callstore.Failed: // each repeat has a new key, so it has no age
		t.outcome.err = handler.Permanent(counted(err))
	case t.outcome.keepLease && !t.admission.resent():
		// The ledger only waits for the call's deadline, and the next try then asks the provider. So no bound is
		// needed. If the HTTP client has resent the request, the deadline has moved, and could move each time.
	case age >= max(limit, t.lease):
		t.outcome = t.unknown(fmt.Errorf("no result after %d attempts in %s: %w", t.call.Attempt, age.Round(time.Second), err))
	}
}

// askedTooLong reports whether the ledger gives up on [Options.WasItDone], which has failed with err. It does
// so once maxAsking has passed since the deadline of the last attempt, and that attempt's outcome is still
// unknown. An error that costs the message an attempt needs no such bound. Nor does the ledger give up after
// a question that never reached the provider.
func (t *try) askedTooLong(err error) bool {
	overdue := !t.call.Deadline.IsZero() && t.now.Sub(t.call.Deadline) >= maxAsking
	return overdue && t.row().isUnresolved() && !t.notDone && isFreeRepeat(err) && !request.IsNotSent(err)
}

// isFreeRepeat reports whether the engine may run the message again without counting an attempt, although
// the message may be the cause of err. Rate limits are excluded, because the engine bounds those itself.
func isFreeRepeat(err error) bool {
	return hasWaitMark(err) && !awaitsCredentials(err) && !isRateLimit(err)
}

func isRateLimit(err error) bool {
	return request.IsRateLimited(err) || errors.Is(err, request.ErrHeld)
}

// hasWaitMark reports whether err has a wrapper for which the engine may let the message wait: that of
// [handler.InFlight], or that of a breaker.
func hasWaitMark(err error) bool { return handler.IsInFlight(err) || breaker.Of(err) != nil }

// awaitsCredentials reports whether the breaker behind err is open because the provider
// refuses the credentials. No message is the cause of that.
func awaitsCredentials(err error) bool {
	b := breaker.Of(err)
	return b != nil && b.State() != breaker.Closed && errors.Is(b.Cause(), breaker.ErrRefused)
}

// counted hides the wrappers of err for which the engine would wait and repeat: see hasWaitMark. The
// engine ranks them above [handler.Permanent], so the message would otherwise not become a dead letter.
func counted(err error) error {
	if !hasWaitMark(err) {
		return err
	}
	return &countedError{err}
}

// countedError supports errors.Is. It has no Unwrap, so errors.As finds no marks.
type countedError struct{ err error }

func (e *countedError) Error() string        { return e.err.Error() }
func (e *countedError) Is(target error) bool { return errors.Is(e.err, target) }
