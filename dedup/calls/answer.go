package calls

import (
	"context"
	"errors"
	"fmt"
	"net/url"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/provider/request"
	"github.com/semel-go/semel/internal/tables/callstore"
)

// This file decides what an error of the user's function says about the call. The danger is to record
// [callstore.Failed] although a request had an effect: the retry would get a new idempotency key, and double that
// effect. In doubt, the ledger asks [Options.WasItDone], which answers [Yes], [No] or [Unclear]. The table
// under "Refused repeats" in docs/reference/calls.md lists the results.

const (
	statusUnauthorized = 401
	statusForbidden    = 403

	// statusConflict answers a repeat if the work is in progress, but also if it already exists.
	statusConflict = 409

	statusTooManyRequests = 429
)

// classify sets the outcome of an attempt whose function has returned err. ctx is the context of Do, and
// callCtx that of the function. An answer proves something about its own attempt only, and nothing about
// an earlier request under the same key.
func (l *Ledger) classify(ctx, callCtx context.Context, t *try, err error) {
	if !t.changedNothing(err) {
		// lastError has the error of an earlier request, which the outcome would quote. This attempt may have
		// reached the provider, so its own error replaces that one.
		t.lastError = ""
	}
	refused := handler.IsPermanent(err)
	switch {
	case t.changedNothing(err):
		t.outcome = t.notSent(err)
	case errors.Is(err, handler.ErrCallUnknown):
		t.outcome = t.unknown(err)
	case request.IsUnusable(err):
		// The provider has reported a success. A No would contradict that, so it needs an operator too.
		l.clarify(ctx, t, err, t.unknown(err))
	case refused && t.opts.IsDuplicate != nil && t.opts.IsDuplicate(err):
		// The provider has seen this request before. A No would contradict that, so it needs an operator too.
		reason := fmt.Errorf("the provider reports a duplicate: %w", err)
		l.clarify(ctx, t, reason, t.unknown(reason))
	case refused && t.redirected(err):
		// Many providers do the work and then redirect to its result.
		reason := fmt.Errorf("the provider responded with a redirect: %w", err)
		l.clarify(ctx, t, reason, t.unknown(reason))
	case (refused || t.refusedCredentials(err)) && !t.isRepeat() && !t.followsEffect(err):
		t.outcome = outcome{state: callstore.Failed, err: err}
	case awaitsCredentials(err): // refused credentials say nothing about an earlier request
		t.outcome = t.inconclusive(callCtx, err)
	case refused && !t.isRepeat():
		reason := fmt.Errorf("an earlier request of the call may have taken effect, and the provider refused a later one: %w", err)
		l.clarify(ctx, t, reason, outcome{state: callstore.Failed, err: err})
	case refused:
		reason := fmt.Errorf("an earlier attempt has an unknown outcome, and the provider refused the retry: %w", err)
		l.clarify(ctx, t, reason, outcome{state: callstore.Failed, err: err})
	case request.IsStoredReply(err):
		// A No is not final here: Stripe may complete a request later that it answered with 500.
		reason := fmt.Errorf("the provider is replaying a stored error: %w", err)
		l.clarify(ctx, t, reason, t.unknown(reason))
	case request.Status(err) == statusConflict && t.isRepeat() && t.opts.WasItDone != nil:
		// After a No the key stays, because the provider may still be working.
		reason := fmt.Errorf("the provider responded to the retry with a conflict: %w", err)
		l.clarify(ctx, t, reason, t.inconclusive(callCtx, err))
	default:
		t.outcome = t.inconclusive(callCtx, err)
	}
}

// refusedCredentials reports whether err is a 401 or 403 that is not permanent only because its breaker is
// open. It proves as much about its request as it does while the breaker is closed.
func (t *try) refusedCredentials(err error) bool {
	status := request.Status(err)
	return (status == statusUnauthorized || status == statusForbidden) && awaitsCredentials(err) &&
		!t.redirected(err) && !errors.Is(err, handler.ErrCallUnknown)
}

// changedNothing reports whether this attempt certainly had no effect at the provider.
func (t *try) changedNothing(err error) bool {
	return t.sentNothing(err) || t.rejectedByRateLimit(err) || t.failedHarmlessly(err)
}

// failedHarmlessly reports whether this attempt has failed at a request without an effect, before any write.
func (t *try) failedHarmlessly(err error) bool {
	return request.IsHarmless(err) && t.admission.sentOnlyReads() && !isFinal(err)
}

// sentNothing reports whether this attempt has sent nothing that may have taken effect. err describes only
// the last request, so the earlier ones are checked too.
func (t *try) sentNothing(err error) bool {
	switch a := t.admission; {
	case !request.IsNotSent(err), a.reachedWork():
		return false
	case errors.Is(err, request.ErrHeld): // a limit often holds a request back, so the ledger takes no risk
		return a.sentOnlyReads()
	case a.hasOpenRead(): // only the user's function can know that this GET was a lookup
		return errors.As(err, new(*notSentError)) && !a.call.Log.HasWrite()
	case a.call.HasKey && t.onlyPrepared():
		return true
	default:
		return !a.call.Log.HasWrite()
	}
}

// onlyPrepared reports whether the writes before an unsent request may have only prepared the call, as the
// request for a token does. For that they must have been answered, and the unsent request must be no read,
// because it stands for the one with the key.
func (t *try) onlyPrepared() bool {
	failed, ok := errors.AsType[*url.Error](t.callErr)
	isRead := ok && (failed.Op == "Get" || failed.Op == "Head")
	return !isRead && !t.admission.hasUncertainWrite()
}

// followsEffect reports whether a request of this attempt may have taken effect before the one that has failed
// with err. A refusal of that last request then does not show that the provider did nothing.
func (t *try) followsEffect(err error) bool {
	if request.IsNotSent(err) {
		return !t.sentNothing(err)
	}
	call, seen := &t.admission.call, t.admission.wire.counts()
	return seen.followsKeyed || (!call.HasKey || seen.keyed == 0) && call.Log.FollowsWrite()
}

// rejectedByRateLimit reports whether [Options.RateLimitMeansNotDone] applies to err. A rate limit proves
// that nothing was done only if it has answered the attempt's only request. It proves nothing if it is a
// stored reply to an earlier request, or if err itself declares the outcome unknown.
func (t *try) rejectedByRateLimit(err error) bool {
	limited := request.Status(err) == statusTooManyRequests || request.IsRateLimited(err)
	contradicted := request.IsStoredReply(err) || errors.Is(err, handler.ErrCallUnknown)
	isOnlyOne := t.admission.sentOnlyOne() && !request.IsHarmless(err) // sentOnlyOne does not count a harmless request
	return t.opts.RateLimitMeansNotDone && limited && isOnlyOne && !contradicted
}

// resent reports whether the caller's HTTP client may have repeated the request within this attempt. Without
// a key in a header, that shows only in a request that follows a 5xx or a missing answer.
func (a *admission) resent() bool {
	seen := a.wire.counts()
	return seen.keyed > 1 || (!a.call.HasKey || seen.keyed == 0) && a.mayHaveResent()
}

// isRepeat reports whether an earlier request under this key has an unknown outcome.
func (t *try) isRepeat() bool { return t.unresolved() || t.admission.resent() }

// redirected reports whether the provider answered this attempt with a redirect.
func (t *try) redirected(err error) bool {
	return request.Status(err)/100 == 3 || t.admission.call.Log.WasRedirected()
}

// inconclusive is the outcome of an attempt that may have had an effect. The call stays [callstore.Started], and
// the message's next attempt resolves it.
func (t *try) inconclusive(callCtx context.Context, err error) outcome {
	if errors.Is(context.Cause(callCtx), ErrTimeout) {
		err = fmt.Errorf("%w within %s: %w", ErrTimeout, t.opts.Timeout, err)
	}
	return outcome{state: callstore.Started, err: fmt.Errorf("%s has an unknown outcome: %w", t.call.name(), err), reason: err}
}

// clarify asks the provider, or else an operator, after a final answer that leaves the
// outcome of the call open. ifNotDone is the outcome if the provider answers No.
func (l *Ledger) clarify(ctx context.Context, t *try, reason error, ifNotDone outcome) {
	t.isOver = !t.admission.resent() // if the client has resent the request, the first one may still be running
	t.call.Deadline = t.row().deadline.Time
	switch {
	case t.opts.WasItDone == nil:
		t.outcome = t.unknown(reason)
	case inProgress(t.now, t.call) && t.lackedKey():
		t.outcome = t.awaitDeadline() // releases the lease, because the row must record that no repeat is safe
		t.outcome.reason = reason
	case inProgress(t.now, t.call):
		// An earlier request may still be running, so it is too early to ask. Keep the lease on the
		// call's row, which outlasts the deadline and stops further repeats. Each of them could lose
		// its answer and extend the deadline.
		t.outcome = t.awaitDeadline()
		t.outcome.keepLease = true
		t.lastError = reason.Error()
	case l.confirmsNotDone(ctx, t):
		t.outcome = ifNotDone
	case t.outcome.state == callstore.Unknown: // the question has left the call to an operator, who needs both reasons
		t.outcome = t.unknown(fmt.Errorf("%w; %w", reason, t.outcome.reason))
	default: // the provider answered Yes, or the question failed; ask has set the outcome
		t.lastError = reason.Error()
	}
}

// unresolved reports whether an earlier try under this key has an unknown outcome.
func (t *try) unresolved() bool { return t.before.isUnresolved() && !t.notDone }
