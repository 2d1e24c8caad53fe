package policy

import (
	"cmp"
	"errors"
	"fmt"
	"time"

	"github.com/semel-go/semel/breaker"
	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox/internal/result"
	"github.com/semel-go/semel/internal/provider/request"
)

// Some failures are not the message's fault, so the engine repeats the message without using one of its
// attempts. These constants bound such free repeats, in case the message is the cause after all.
//
// A rerun is the repeat after a collision: a deadlock or a serialization failure. A stall is the repeat
// after an error that looks like an outage, although the probe finds the database available. A wait for
// another process's call counts as a stall too.
//
// Many decisions depend on the [Caller] that has brought the message. The message of a [Source] waits until an
// outage is over. A caller of Inbox.Process or Inbox.Store gets an error instead, through the action [GiveBack].
const (
	// MaxReruns is the number of collisions in a row that are free. One more is a failed attempt.
	MaxReruns = 20

	// When a message has stalled MaxStalls times, over at least MinStallAge, it uses one attempt.
	MaxStalls   = 20
	MinStallAge = 2 * time.Minute

	// If ManyStalled different messages stall and none is handled, the policy assumes a common cause.
	ManyStalled = 10

	// maxFreeTimeouts is the number of a message's timeouts that an outage can explain.
	maxFreeTimeouts = 20

	// MaxTooOld is how many messages in a row may become dead letters with the reason too_old. One more
	// halts the source.
	MaxTooOld = 100

	// MaxCrashes is the number of processes that may die while a message is in progress.
	// The message is then dead.
	MaxCrashes = 3

	// maxRelapses is the number of relapses that may be chance: a dependency can fail again
	// before a waiting message has its turn. See [Relapses].
	maxRelapses = 1

	// maxLimitWait is the sum of the waits that a provider's rate limit may ask of one message.
	maxLimitWait = 5 * time.Minute

	// othersDelay is the shortest delay for a message of an unknown type. Such a message is left to other
	// processes, which may have its handler. Jitter makes the delay up to twice as long.
	othersDelay = 5 * time.Second

	// replayTimeout is how long a replay is left to other processes. Two of those delays use it up, so
	// the replay has three attempts.
	replayTimeout = 2 * othersDelay

	// roomDelay is the longest delay between two attempts to store in a full inbox.
	roomDelay = 5 * time.Second
)

// Stalls counts the stalls of a message. The engine keeps it for the next delivery.
type Stalls struct {
	count int
	since time.Time

	// handled is Situation.Handled at the stall halfway to MaxStalls.
	handled int64

	// common reports that the stalls seem to have a common cause: many messages stall, and none was handled
	// since that halfway point.
	common bool

	// attempts counts the attempts that failed by stalling, the first of them at firstFailed.
	attempts    int
	firstFailed time.Time

	// freeTimeouts counts the timeouts of user code that have used no attempt.
	freeTimeouts int

	// limitWait is the sum of the waits after refusals by a rate limit.
	limitWait time.Duration
}

// Relapses counts how often a message's call failed again, although its breaker had closed
// since the failure before. The dependency answered another call in between, so the message
// may be the cause. The engine keeps the count for the next delivery.
type Relapses struct {
	count       int
	lastFailure time.Time
}

// Exceeded reports whether the policy now blames the message. Its failed attempts then count even if the
// breaker opens later.
func (r Relapses) Exceeded() bool { return r.count > maxRelapses }

// countRelapse notes a failed call through b. It reports whether the failure uses an attempt even if b is
// open now, which holds for each relapse beyond maxRelapses. If the message fails again before b has closed,
// as in a trial, that is no relapse: the dependency may really be unavailable by then.
func (d *decider) countRelapse(b *breaker.Breaker) (usesAttempt bool) {
	r := &d.Relapses
	relapsed := !r.lastFailure.IsZero() && d.s.Breakers[b].ClosedAt.After(r.lastFailure)
	r.lastFailure = d.s.Now
	if relapsed {
		r.count++
	}
	return relapsed && r.Exceeded()
}

// probeOrWait is the action while the database is not known to be available. It first asks for a probe. If
// that has failed, a source's message waits for the database, and a caller gets an error.
func (d *decider) probeOrWait(cause error) Action {
	switch {
	case d.s.Available == Unchecked:
		return Action{Kind: Probe}
	case d.s.Caller != Source:
		return Action{Kind: GiveBack, Err: result.Outage(cause, d.s.ProbeErr)}
	}
	return Action{Kind: WaitFor, Probed: d.s.Now, Err: errors.Join(d.s.ProbeErr, cause)}
}

// repeat decides about an error that is not the message's fault. If the database is unavailable, that is
// an outage. Otherwise it is a stall. Until a probe has answered, the action is to ask for one.
func (d *decider) repeat(cause error) Action {
	if d.s.Available != Yes {
		return d.probeOrWait(cause)
	}
	if a, bounded := d.stall(cause, d.c.StallAge); bounded {
		return a
	}
	d.outages++
	switch often := d.outages > d.c.QuickAttempts; {
	case often && d.s.Caller != Source:
		return Action{Kind: GiveBack, Err: result.Outage(cause, nil)}
	case often && d.s.Draining:
		return Action{Kind: GiveBack, Err: result.ErrDraining}
	}
	return Action{Kind: RetryHere, After: d.backoff(d.c.QuickDelay, d.c.OutageMaxDelay, d.outages), Err: cause}
}

// timedOut decides about a timeout of user code. A COMMIT that waits for an unavailable standby
// keeps its row locks, so the handlers behind it time out although their messages are healthy.
// While the database is in doubt, a timeout therefore uses no attempt. But slow handlers can make the probe
// fail themselves, by exhausting the pool, so only maxFreeTimeouts of a message's timeouts are free.
func (d *decider) timedOut(cause error) Action {
	if d.Stalls.freeTimeouts >= maxFreeTimeouts || !d.databaseInDoubt() {
		return d.fail(cause)
	}
	d.Stalls.freeTimeouts++
	return d.repeat(cause)
}

// stall counts a stall. If the message has stalled too often and needs another action than a repeat,
// stall returns that action and true.
func (d *decider) stall(cause error, minAge time.Duration) (Action, bool) {
	s := &d.Stalls
	d.stalled = true
	s.count++
	switch s.count {
	case 1:
		s.since = d.s.Now
	case MaxStalls / 2: // messages that were handled earlier may have begun before the fault, and prove nothing
		s.handled = d.s.Handled
	}
	if s.count < MaxStalls || d.s.Now.Sub(s.since) < minAge {
		s.common = s.handled == d.s.Handled && d.s.StalledInARow >= ManyStalled
		return Action{}, false
	}

	// The bound is reached. The message uses an attempt only if nothing else explains its stalls: neither a
	// common cause, nor another session that holds its locks.
	s.count = 0
	switch {
	case s.common && d.s.InterruptedByStall: // intake has already paused for this fault
	case s.common:
		// Stalled messages may fill the source's limit of messages in flight. So each time intake
		// pauses, one of them is stored, which makes room for a new message.
		d.note = CommonFault
		if d.s.Caller == Source && d.handling() {
			return d.store(0, cause), true
		}
	case d.s.Held == Unchecked && !d.s.Unidentified:
		// Ask whether another session holds the message's locks. A message with no id yet needs no locks.
		return Action{Kind: FindHolder}, true
	case d.s.Held == Yes: // the session that holds the message decides its outcome
	case !d.handling(): // the message cannot even be identified, stored or made a dead letter
		d.note = Unrecordable
	default:
		if s.attempts > d.Failures.Attempts { // earlier deliveries have spent attempts
			d.Failures.Attempts, d.Failures.First = s.attempts, s.firstFailed
		}
		s.attempts, s.firstFailed = s.attempts+1, cmp.Or(s.firstFailed, d.s.Now)
		return d.fail(fmt.Errorf("repeated at least %d times over %s while the database was available: %w", MaxStalls, minAge, cause)), true
	}
	return Action{}, false
}

// rerun repeats an attempt after a collision, or after another obstacle that the next attempt avoids. The
// delay grows, so that transactions on one row drift apart.
func (d *decider) rerun(cause error) Action {
	if d.rerunsBefore >= MaxReruns {
		cause = fmt.Errorf("after %d reruns: %w", MaxReruns, cause)
		if d.s.Caller == Store {
			return Action{Kind: GiveBack, Err: result.Outage(cause, nil)}
		}
		return d.fail(cause)
	}
	d.reruns = d.rerunsBefore + 1
	if d.s.InCallersTx { // a delay would keep the caller's transaction open
		return Action{Kind: AttemptNow}
	}
	d.note = Rerun
	return Action{Kind: RetryHere, After: d.backoff(2*time.Millisecond, 2*time.Second, d.reruns), Err: cause}
}

// inFlight waits while another process makes the same call to a provider. That may take as long as a lease.
func (d *decider) inFlight(cause error) Action {
	if a, bounded := d.stall(cause, max(d.c.StallAge, d.c.Lease)); bounded {
		return a
	}
	return d.waitForOther(cause)
}

// mayLeaveToOthers reports whether a message of an unknown type waits for another process,
// which may have its handler in a rolling deploy. A replay waits only briefly, because an
// operator awaits its result.
func (d *decider) mayLeaveToOthers() bool {
	if d.s.Replay {
		return d.Failures.Attempts == 0 || d.s.Now.Sub(d.Failures.First) < replayTimeout
	}
	return d.s.Stored && d.s.StoredFor <= d.c.Retry.MaxAge
}

// claimedElsewhere waits without a bound for the session that holds the claim, because only that session
// can decide the outcome. If it holds the claim longer than a handler may run, the engine looks the
// session up and reports it. Only a caller of Store gives up, after MaxReruns waits.
func (d *decider) claimedElsewhere(cause error) Action {
	overdue := !d.reportHolderAt.IsZero() && d.s.Now.After(d.reportHolderAt)
	switch {
	case d.s.Caller == Store && d.waits >= MaxReruns:
		return Action{Kind: GiveBack, Err: result.Outage(fmt.Errorf("after %d tries: %w", d.waits+1, cause), nil)}
	case d.s.Caller == Store: // it only waits, without a probe or a report
	case d.s.Held == Unchecked && (overdue || d.s.Available == No):
		return Action{Kind: FindHolder}
	case d.s.Available != Yes: // the lock may be on a whole table
		return d.probeOrWait(cause)
	case overdue: // FindHolder has just run, so the next report can wait
		d.reportHolderAt = d.s.Now.Add(d.c.StallAge)
	case d.reportHolderAt.IsZero():
		d.reportHolderAt = d.s.Now.Add(min(d.c.HandlerTimeout, d.c.StallAge))
	}
	return d.waitForOther(cause)
}

func (d *decider) waitForOther(cause error) Action {
	d.waits++
	return Action{Kind: RetryHere, After: d.backoff(d.c.QuickDelay, d.c.QuickMaxDelay, d.waits), Err: cause}
}

// waitForDependency decides about a message that the outage of b's dependency has stopped. A source's message
// waits in the line of b (see line.go) or in memory. That wait has no bound while the breaker stays open.
// [Relapses] bounds the outages that the message causes itself.
func (d *decider) waitForDependency(b *breaker.Breaker, cause error) Action {
	d.outages++
	var asked time.Duration
	if refused, ok := errors.AsType[*breaker.OpenError](cause); ok {
		asked = refused.RetryIn
	}
	isLong := asked > d.c.QuickMaxDelay || d.outages > d.c.QuickAttempts
	switch open := d.s.Breakers[b].Open; {
	case d.s.Caller != Source && (open || d.outages > d.c.QuickAttempts):
		return Action{Kind: GiveBack, Breaker: b, Err: cause}
	case d.s.Draining:
		return Action{Kind: GiveBack, Err: result.ErrDraining}
	case open && d.mayJoin(b):
		return d.join(b, max(asked, d.s.Breakers[b].RetryIn, d.c.QuickDelay), 0, cause)
	case open:
		return Action{Kind: WaitFor, Breaker: b, Err: cause}
	}
	// The breaker's retry budget is spent, or it closed a moment ago.
	delay := max(d.backoff(d.c.QuickDelay, d.c.OutageMaxDelay, d.outages), min(asked, d.c.OutageMaxDelay))
	if isLong && d.mayJoin(b) {
		return d.join(b, delay, 0, cause)
	}
	return Action{Kind: RetryHere, After: delay, Err: cause}
}

// rateLimited waits as long as a provider asks. Only requests that the provider has refused count
// towards maxLimitWait, so a message that merely waits in a backlog uses no attempts. That wait is
// bounded too: if a host refuses every request, the HTTP transport opens its breaker.
func (d *decider) rateLimited(cause error) Action {
	d.limits++
	asked, _ := handler.RetryDelay(cause)
	delay := max(asked, doubled(d.c.QuickDelay, d.c.QuickMaxDelay, d.limits-1))
	if request.IsRefusal(cause) { // otherwise the request was held back, and never sent
		// The count d.limits is lost while a message waits in a line, but its row keeps RefusedFor, the sum of
		// the earlier waits. Waiting at least that long keeps the delay doubling: 1, 1, 2, 4 and so on.
		delay = max(delay, min(d.s.RefusedFor, d.c.QuickMaxDelay))
		d.Stalls.limitWait += delay
		if d.Stalls.limitWait > maxLimitWait {
			return d.fail(fmt.Errorf("the rate limit asks for more than %s of waits: %w", maxLimitWait, cause))
		}
	}
	switch b := breaker.Of(cause); {
	case d.mayJoin(b) && request.IsRefusal(cause): // the limit may concern only this message
		return d.join(b, 0, delay, cause)
	case d.mayJoin(b):
		return d.join(b, asked, 0, cause)
	case d.s.Caller == Source:
		// The provider has seen the idempotency key of a refused call. That key could expire behind a backlog,
		// so such a message is preferred.
		return Action{Kind: WaitForLimit, Breaker: b, After: delay, Err: cause, Prefer: d.Stalls.limitWait > 0}
	case d.s.KeepsPlace:
		return Action{Kind: RetryInPlace, After: delay, Err: cause}
	case delay > d.c.QuickMaxDelay, d.limits >= d.c.QuickAttempts: // a caller waits no longer than for quick attempts
		return d.storeWaiting(delay, cause)
	}
	return Action{Kind: RetryHere, After: delay, Err: cause}
}

// full holds the message, and with it its source, until the inbox has room.
func (d *decider) full(cause error) Action {
	d.fulls++
	if d.fulls == 1 && d.s.Caller != Store {
		d.note = InboxFull
	}
	switch {
	case d.s.Caller != Source:
		return Action{Kind: GiveBack, Err: cause}
	case d.s.Draining:
		return Action{Kind: GiveBack, Err: result.ErrDraining}
	}
	wait := Action{Kind: WaitForRoom, After: d.backoff(d.c.QuickDelay, roomDelay, d.fulls), Err: cause}
	if d.Plan.Place != nil {
		return d.withoutRoom(wait)
	}
	return wait
}

// tooOld makes an expired message a dead letter. After many in a row it halts the source instead,
// because the consumer group was probably reset, or the producer's clock is wrong.
func (d *decider) tooOld(cause error) Action {
	if d.s.TooOldInARow <= MaxTooOld {
		d.note = TooOld
		return d.deadLetter(dlq.TooOld, cause)
	}
	a := Action{Kind: Halt, Err: fmt.Errorf("after %d in a row: %w", MaxTooOld, cause)}
	if d.s.Caller != Source {
		a.Kind = GiveBack
	}
	return a
}
