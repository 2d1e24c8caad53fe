package breaker

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/semel-go/semel/internal/provider/request"
	"github.com/semel-go/semel/internal/provider/twopass"
)

// Call is a call that a breaker admitted. The caller must end it with Done,
// Withdraw or Abort. Only the first of these has an effect.
type Call struct {
	breaker    *Breaker
	report     func(error) // passes the result to gobreaker: nil, errFailed or errIgnored
	generation uint64      // the breaker's generation when the call began
	trial      bool
	began      time.Time

	// The breaker's mu guards the fields below.
	ended bool

	// confirms is set if one failure of this call opens the breaker: see [Call.noteOtherOutage].
	confirms bool
}

// Start admits a call or returns an [OpenError]. Use it instead of [Breaker.Do]
// when the call outlives a function, such as a response that is read later.
func (b *Breaker) Start() (*Call, error) {
	now := time.Now()
	b.mu.Lock()
	b.expireTrial(now)
	call, err := b.start(now)
	b.unlockAndNotify()
	return call, err
}

// start admits or rejects a call. It is called with mu held.
func (b *Breaker) start(now time.Time) (*Call, error) {
	wait := b.retryIn(now)
	if wait > 0 {
		b.stats.Refused++
		return nil, &OpenError{Breaker: b, RetryIn: wait}
	}
	report, err := b.circuit.Allow()
	// gobreaker can still refuse if the clock has not advanced since it opened, because it compares times
	// strictly.
	if err != nil {
		b.stats.Refused++
		return nil, &OpenError{Breaker: b}
	}
	call := &Call{breaker: b, report: report, generation: b.generation, trial: b.state == HalfOpen, began: now}
	b.stats.Calls++
	if call.trial {
		b.stats.Trials++
		b.trial = call
	}
	return call, nil
}

// Allow admits a call whose result the caller classifies, or returns an error
// that wraps [ErrOpen]. The caller must call done once, with false if the
// dependency failed.
func (b *Breaker) Allow() (done func(ok bool), err error) {
	call, err := b.Start()
	if err != nil {
		return nil, err
	}
	return func(ok bool) {
		if ok {
			call.end(answered, nil)
			return
		}
		call.end(failed, errFailed)
	}, nil
}

// Trial reports whether the call is the trial of a half-open breaker.
func (c *Call) Trial() bool { return c.trial }

// Done ends the call with its error, or nil on success. ctx is the caller's
// context; its cancellation is not a failure. Done returns a [FailureError] if
// err counted as a failure, and otherwise err.
func (c *Call) Done(ctx context.Context, err error) error {
	confirms := err != nil && c.noteOtherOutage(ctx, err)
	verdict := c.classify(ctx, err, confirms)
	c.end(verdict, err)
	// Refused credentials count as a failure only while the breaker is open or half open.
	if verdict == failed || verdict == refused && c.breaker.State() != Closed {
		return &FailureError{Breaker: c.breaker, Err: err}
	}
	return err
}

// noteOtherOutage reports whether one failure of this call is enough to open the breaker. That is so if
// another process has made the call's message wait for an outage of the same dependency, and this breaker
// has had no answer since. Waiting for more failures would use up that message's attempts.
func (c *Call) noteOtherOutage(ctx context.Context, err error) (confirms bool) {
	b := c.breaker
	// held is the time at which the other process made the message wait, or zero. HeldElsewhere must run
	// before the lock is taken, because it calls the inbox, which locks breakers.
	held := request.LinesOf(ctx).HeldElsewhere(b, err)
	b.mu.Lock()
	defer b.mu.Unlock()
	c.confirms = !c.trial && held.After(b.answered)
	return c.confirms
}

// Abort ends a call that panicked or whose goroutine exited. It does nothing
// after Done, so it can be deferred.
func (c *Call) Abort() {
	if c.trial {
		c.end(failed, errAborted)
		return
	}
	c.end(unknown, nil)
}

// Withdraw ends a call that was not made, or that failed through the caller's
// fault. The call is not counted, and another trial may start.
func (c *Call) Withdraw() { c.end(unknown, nil) }

// verdict classifies the result of a call.
type verdict int8

const (
	// unknown means that the call says nothing about the dependency.
	unknown verdict = iota

	// answered means that the dependency works.
	answered

	// failed means that the dependency does not work.
	failed

	// refused means that the dependency refused the credentials.
	refused

	// limited means that the dependency asks for a wait. That says nothing about its health.
	limited
)

// classify decides what err says about the dependency. The first matching case applies. ctx is the
// caller's context, and confirms is the result of [Call.noteOtherOutage].
func (c *Call) classify(ctx context.Context, err error, confirms bool) verdict {
	cfg := &c.breaker.cfg
	switch ended := ctx.Err(); {
	// This error only asks the inbox to run the message's handler a second time: see package twopass.
	// The breaker judges that second run.
	case errors.Is(err, twopass.ErrPending):
		return unknown
	case err == nil:
		return answered
	case errors.Is(ended, context.DeadlineExceeded):
		// A call that had less time than Patience is no evidence against the dependency, unless it is the trial.
		if c.trial || time.Since(c.began) >= cfg.Patience {
			return failed
		}
		return unknown
	case ended != nil, errors.Is(err, ErrOpen): // the caller has cancelled, or another breaker has rejected the call
		return unknown
	// As in the first case, but middleware has replaced ErrPending by another error. This case comes after
	// the one for the deadline, because no second run follows an expired deadline.
	case twopass.Asked(ctx):
		return unknown
	case request.IsStoredReply(err): // the provider works: it has resent the error that it stored for this idempotency key
		return answered
	case request.IsRefusal(err):
		return limited
	case isRefused(err):
		return refused
	case cfg.IsFailure == nil || cfg.IsFailure(err):
		if request.SuspectsStoredReply(ctx, err) && c.breaker.State() == Closed && !confirms {
			// This 500 answers a repeated call, so the provider may have stored it under the idempotency
			// key. One key must not open the breaker for all others. The 500 does count if there is other
			// evidence of an outage: the breaker is not closed, or another process has met that outage.
			return unknown
		}
		return failed
	case isNotSent(err):
		return unknown
	default:
		return answered
	}
}

// end applies v, unless the call has ended already or has expired as a trial.
func (c *Call) end(v verdict, err error) {
	b := c.breaker
	b.mu.Lock()
	b.expireTrial(time.Now())
	if !c.ended {
		c.ended = true
		b.conclude(c, v, err)
	}
	b.unlockAndNotify()
}

// conclude applies the verdict of a call. It is called with mu held.
func (b *Breaker) conclude(c *Call, v verdict, err error) {
	if b.trial == c {
		b.trial = nil
	}
	switch v {
	case answered:
		if c.generation == b.generation {
			b.refusals = 0
		}
		if c.began.After(b.answered) {
			b.answered = c.began
		}
		c.report(nil)

	case failed:
		b.fail(c, err)
		// With confirmed set, the report below opens the breaker at once. A call that began in an earlier
		// state of the breaker must not do that.
		b.confirmed = c.confirms && c.generation == b.generation
		c.report(errFailed)

	case refused:
		b.refuse(c, err)

	default:
		if v == limited {
			b.stats.RateLimited++
		}
		c.report(errIgnored)
		if c.trial { // the state stays half-open, so no transition tells the callers that another trial may start
			b.announce()
		}
	}
}

// fail records a failure. It is called with mu held.
func (b *Breaker) fail(c *Call, err error) {
	b.stats.Failures++
	b.stats.LastError = kind(err)
	b.last = err
	if c.trial {
		b.failedTrials++
	}
}

// refuse counts a credential refusal. If other failures opened the breaker, a
// refused trial shows that the dependency is reachable again. It is called with
// mu held.
func (b *Breaker) refuse(c *Call, err error) {
	b.stats.Denied++
	b.stats.LastError = kind(ErrRefused)
	if c.generation != b.generation { // the state has changed since the call began
		return
	}
	b.refusals++

	// The credentials count as wrong in three cases: there were enough refusals, refusals have opened the
	// breaker already, or this one confirms the outage that another process met.
	isCertain := b.refusals >= b.cfg.Refusals || b.refused || c.confirms
	switch {
	case isCertain && b.cfg.Refusals > 0: // with a negative setting, refusals never open the breaker
		b.refused = true
		b.last = fmt.Errorf("%w %d times in a row: %w", ErrRefused, b.refusals, err)
		if c.confirms {
			b.last = fmt.Errorf("%w for a message that another process has held: %w", ErrRefused, err)
		}
		if c.trial {
			b.failedTrials++
		}
		c.report(errFailed)
	case c.trial: // the dependency is reachable again, so the breaker closes
		c.report(nil)
	default:
		c.report(errIgnored)
	}
}
