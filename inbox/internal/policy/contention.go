package policy

import (
	"fmt"
	"time"

	"github.com/semel-go/semel/inbox/internal/result"
)

// This file decides about a message that must wait for another transaction or process.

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
