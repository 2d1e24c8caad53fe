package policy

import (
	"cmp"
	"errors"
	"fmt"
	"time"

	"github.com/semel-go/semel/inbox/internal/result"
)

// This file decides about a database that is unavailable, or only seems so.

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
