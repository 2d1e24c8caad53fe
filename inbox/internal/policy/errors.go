package policy

import (
	"errors"
	"fmt"
	"time"

	"github.com/semel-go/semel/breaker"
	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox/internal/result"
	"github.com/semel-go/semel/internal/postgres/durable"
	"github.com/semel-go/semel/internal/postgres/pooler"
	"github.com/semel-go/semel/internal/postgres/primary"
	"github.com/semel-go/semel/internal/postgres/sqlstate"
	"github.com/semel-go/semel/internal/provider/request"
)

// This file decides what follows an error of the handler, of the engine's statements, or of COMMIT. Each
// has one function here, and one column in the error table of docs/contributing/design.md.
//
// The probe is the check whether the database accepts writes, and d.s.Available is its answer. d.repeat tries
// again after an error that is not the message's fault, and d.rerun after a collision with another transaction.
// d.handling reports whether the attempt was meant to run the handler, and not to store the message or write
// its dead letter.

func (d *decider) handlerFailed(err error) Action {
	if d.r.Expired { // after its deadline, the handler's error is only a consequence
		err = fmt.Errorf("%w after %s: %w", result.ErrHandlerTimeout, d.c.HandlerTimeout, err)
	}
	if _, ok := request.ExpiresIn(err); ok {
		// The attempt has left a call unfinished, and that call's idempotency key will expire.
		d.keyExpires = true
	}

	// b is the breaker through which the error came, or nil. notSent means that b held the request back.
	// limited means that a provider's rate limit has refused or held the request. ownFault means that the
	// message fails again and again although the dependency recovers, see [Relapses].
	b, notSent := breaker.Of(err), errors.As(err, new(*breaker.OpenError))
	refusedByBreaker := notSent && !d.r.Expired
	limited := request.IsRateLimited(err) && !handler.IsPermanent(err) || notSent && errors.Is(err, request.ErrHeld)
	ownFault := b != nil && !notSent && !limited && d.countRelapse(b)
	mayBeOutage := d.r.ConnLost || sqlstate.IsOutage(err) || sqlstate.IsMarkedOutage(err)
	switch {
	case handler.IsInFlight(err) && !d.r.Expired:
		return d.inFlight(err)
	case limited && !d.r.Expired && !d.s.Breakers[b].Open && d.handling():
		return d.rateLimited(err)
	case b != nil && (d.s.Breakers[b].wasOpenSince(d.r.Began) && !ownFault || refusedByBreaker):
		// Either the breaker has been open at some time since the attempt began, so that the dependency's
		// outage explains the error, or the breaker did not let the request through.
		return d.waitForDependency(b, err)
	case errors.Is(err, durable.ErrUnconfirmed), errors.Is(err, primary.ErrSilent):
		// The standby or a server did not answer. That uses no attempt, even if the probe then succeeds.
		return d.repeat(err)
	case d.r.Expired:
		return d.timedOut(err)
	case handler.IsPermanent(err):
		return d.permanent(err)
	case sqlstate.IsCollision(err):
		return d.rerun(err)
	case sqlstate.Is(err, sqlstate.DiskFull): // the probe can succeed, because its tables have free pages
		return d.repeat(err)
	case errors.Is(err, pooler.ErrLoses), sqlstate.IsMarkedOutage(err) && sqlstate.IsMisinstalled(err):
		// The setup is at fault: a pooler loses prepared statements, or a table or a privilege is missing.
		return d.repeat(err)
	case mayBeOutage && d.databaseInDoubt():
		return d.repeat(err)
	case sqlstate.IsTimeout(err):
		return d.timedOut(err)
	}
	return d.fail(err)
}

// databaseInDoubt reports whether the database may have caused the handler's error.
// After a quick failover the probe succeeds, but on another server.
func (d *decider) databaseInDoubt() bool { return d.s.Available != Yes || d.s.OtherServer }

func (d *decider) engineFailed(err error) Action {
	switch {
	case errors.Is(err, handler.ErrCodec): // a key service can be unavailable, whatever its error says
		return d.repeat(err)
	case d.Plan.ClaimCommitted && errors.Is(err, dedup.ErrNoRecord):
		d.Plan.ClaimCommitted = false // a failover has removed the handler's own commit
		return d.repeat(err)
	case d.r.Kind == result.ClaimFailed && sqlstate.Is(err, sqlstate.LockTimeout):
		return d.claimedElsewhere(err)
	case sqlstate.IsCollision(err):
		return d.rerun(err)
	// The database has refused the message's content. That counts only after a successful probe, because a
	// server near transaction id wraparound refuses all writes with the same SQLSTATE class, 54.
	// A message that has no id yet is excluded, because no dead letter can be written for it.
	case sqlstate.IsRefusedContent(err) && d.s.Available == Yes && !d.s.Unidentified:
		return d.permanent(err)
	}
	return d.repeat(err)
}

func (d *decider) commitFailed(err error) Action {
	switch {
	case sqlstate.IsCollision(err):
		return d.rerun(err)
	case result.RolledBack(err):
		return d.fail(err) // for example a deferred constraint
	}
	// The COMMIT may have succeeded, or may still be running. A SELECT could miss it, but the next claim
	// waits for that transaction, and so learns its result.
	return d.repeat(err)
}

// permanent decides about an error that a retry cannot change.
func (d *decider) permanent(err error) Action {
	switch {
	case d.Plan.Work == result.DeadLetter:
		return d.reduceLetter(err)
	case errors.Is(err, handler.ErrUnknownType) && d.mayLeaveToOthers():
		// During a rolling deploy, another process may have a handler for this type. So the message waits in
		// the inbox.
		if d.s.Replay { // a bulk replay must see the failure
			d.spend()
		}
		d.note = LeftToOthers
		d.stayInBacklog()
		return d.store(othersDelay+d.backoff(othersDelay, othersDelay, 1), err)
	case d.blamed != nil: // an earlier attempt failed through a breaker that is open now
		return d.waitForDependency(d.blamed, err)
	case d.handling():
		d.spend()
	}
	return d.deadLetter(reasonOf(err), err)
}

// reduceLetter plans a smaller dead letter or event after the database has refused the full one. If the
// smaller one was refused too, the content is not the cause, and the next attempt writes all of it again.
func (d *decider) reduceLetter(err error) Action {
	refused := &d.Plan.LetterRefused
	if errors.As(err, new(*result.EventError)) {
		refused = &d.Plan.EventRefused
	}
	if *refused != nil {
		*refused = nil
		return d.repeat(err)
	}
	*refused = err
	return Action{Kind: AttemptNow, Err: err}
}

// fail counts a failed attempt. It chooses between a retry in memory, a retry from the inbox, and a dead
// letter.
func (d *decider) fail(err error) Action {
	if !d.handling() {
		return d.repeat(err)
	}
	d.spend()
	rule, counted := d.charge(err) // the retry settings for this error, and the failures so far under each rule
	left := rule.allowance(d.Failures, counted, d.s.Now)
	if left.exhausted() {
		return d.deadLetter(dlq.Exhausted, err)
	}
	d.note = AttemptFailed
	asked, isAsked := handler.RetryDelay(err)
	// The quick attempts are the first few, between which the message waits in memory. A long Retry-After
	// usually ends them. But a breaker needs several failures to detect an outage, so they continue for an error
	// that may open one. Once the breaker is open, it obeys Retry-After itself.
	mayOpenBreaker := breaker.Of(err) != nil && handler.IsUnavailable(err)
	tooLongForMemory := asked > d.c.QuickMaxDelay && !mayOpenBreaker
	switch {
	case d.Failures.Attempts >= d.c.QuickAttempts, tooLongForMemory:
		// The long delays begin. If the error asks for a shorter delay than the backoff, that applies only if
		// the user has set the number of attempts. See retryRule.defaultAttempts.
		if !isAsked || rule.defaultAttempts {
			asked = max(asked, time.Duration(d.s.Random*float64(rule.ceiling(left.used))))
		}
		if d.s.KeepsPlace { // the message waits in memory for all its attempts, so that no later one overtakes it
			return Action{Kind: RetryInPlace, After: asked, Err: err, AttemptsLeft: left.attemptsLeft}
		}
		a := d.store(asked, err)
		a.AttemptsLeft = left.attemptsLeft
		return a
	case isAsked:
		return Action{Kind: RetryHere, After: min(asked, d.c.QuickMaxDelay), Err: err}
	}
	return Action{Kind: RetryHere, After: d.backoff(d.c.QuickDelay, d.c.QuickMaxDelay, d.Failures.Attempts), Err: err}
}

// spend counts one failed attempt of the message.
func (d *decider) spend() {
	d.Failures.Attempts++
	if d.Failures.Attempts == 1 {
		d.Failures.First = d.s.Now
	}
	d.Failures.Last, d.failed = d.s.Now, true
}

// refund takes back the attempts that failed through a breaker that has opened since, because the
// dependency's outage explains them. It returns their number.
func (d *decider) refund() (n int) {
	if len(d.FailedCalls) == 0 || !d.handling() {
		return 0
	}
	var kept []FailedCall
	for _, call := range d.FailedCalls {
		switch b := d.s.Breakers[call.Breaker]; {
		case b.Open:
			d.blamed = call.Breaker
		case !b.ClosedAt.After(call.at): // the breaker has stayed closed since that failure
			kept = append(kept, call)
			continue
		}
		n++
		d.Failures.Tallies = parseTallies(d.Failures.Tallies).remove(call.retry).String()
	}
	d.FailedCalls = kept
	d.Failures.Attempts -= n
	if d.Failures.Attempts <= 0 {
		d.Failures = result.Failures{}
	}
	return n
}

func reasonOf(err error) dlq.Reason {
	switch {
	case errors.Is(err, result.ErrUnusableID):
		return dlq.BadID
	case errors.Is(err, result.ErrAmbiguousID):
		return dlq.AmbiguousID
	case errors.Is(err, result.ErrCrashed):
		return dlq.Crashed
	case errors.Is(err, handler.ErrUndecodable):
		return dlq.Undecodable
	case errors.Is(err, handler.ErrUnknownType):
		return dlq.UnknownType
	case errors.Is(err, handler.ErrCallUnknown):
		return dlq.CallUnknown
	case errors.Is(err, handler.ErrPayloadTooLarge):
		return dlq.TooLarge
	}
	return dlq.Permanent
}
