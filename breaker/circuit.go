package breaker

import (
	"errors"
	"fmt"
	"time"

	"github.com/sony/gobreaker/v2"
)

// This file passes calls and their verdicts to gobreaker, which counts them and changes the state.

// Results reported to gobreaker for a call without a response.
var (
	errFailed  = errors.New("failed")
	errIgnored = errors.New("ignored")
)

func (b *Breaker) newCircuit() *gobreaker.TwoStepCircuitBreaker[struct{}] {
	return gobreaker.NewTwoStepCircuitBreaker[struct{}](gobreaker.Settings{
		Name:    b.name,
		Timeout: 1, // 1 ns, so gobreaker allows a trial at once, and notBefore decides when one starts
		ReadyToTrip: func(c gobreaker.Counts) bool {
			return b.refused || b.confirmed || c.ConsecutiveFailures >= b.cfg.Failures
		},
		IsExcluded:    func(err error) bool { return errors.Is(err, errIgnored) },
		OnStateChange: func(_ string, from, to gobreaker.State) { b.transition(State(from.String()), State(to.String())) },
	})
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
