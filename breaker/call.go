package breaker

import (
	"context"
	"time"

	"github.com/semel-go/semel/internal/provider/request"
	"github.com/semel-go/semel/internal/provider/twopass"
	"github.com/semel-go/semel/internal/redact"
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

// Start admits a call, or returns an [OpenError]. Use it instead of [Breaker.Do] if the call
// outlives a function, for example because the response is read later.
func (b *Breaker) Start() (*Call, error) {
	now := time.Now()
	b.mu.Lock()
	b.expireTrial(now)
	call, err := b.start(now)
	b.unlockAndNotify()
	return call, err
}

// Trial reports whether the call is the probe of a half-open breaker.
func (c *Call) Trial() bool { return c.trial }

// Done ends the call with its error, or nil on success. ctx is the caller's
// context; its cancellation is not a failure. Done returns a [FailureError] if
// err counted as a failure, and otherwise err.
func (c *Call) Done(ctx context.Context, err error) error {
	confirms := err != nil && c.noteOtherOutage(ctx, err)
	verdict := judge(c.evidence(ctx, err, confirms), c.breaker.cfg.IsFailure)
	err = redact.URLs(err) // the inbox logs and stores the cause of an open breaker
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
	// held is the time at which the other process made the message wait, or zero. OutageSeenElsewhere must run
	// before the lock is taken, because it calls the inbox, which locks breakers.
	held := request.BacklogsOf(ctx).OutageSeenElsewhere(b, err)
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
// fault. The call is not counted, and another half-open probe may start.
func (c *Call) Withdraw() { c.end(unknown, nil) }

// evidence collects the facts on which the call is judged. ctx is the caller's context.
func (c *Call) evidence(ctx context.Context, err error, confirms bool) evidence {
	if err == nil {
		return evidence{}
	}
	b := c.breaker
	return evidence{
		err:             err,
		callerErr:       ctx.Err(),
		hadTime:         c.trial || time.Since(c.began) >= b.cfg.Patience,
		askedForStep:    twopass.Asked(ctx),
		mayBeStored:     request.SuspectsStoredReply(ctx, err),
		isOutageEvident: confirms || b.State() != Closed,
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
