package availability

import (
	"context"
	"slices"
	"time"

	"github.com/semel-go/semel/breaker"
	"github.com/semel-go/semel/inbox/internal/lanes"
	"github.com/semel-go/semel/internal/jitter"
)

// outage is the wait for one resource: the database, or a dependency behind a breaker. Each outage has a
// goroutine, which runs [Monitor.waitOut].
type outage struct {
	Outage
	hold  *lanes.Hold   // hold keeps the affected messages from running.
	ended chan struct{} // ended is closed after the hold is released.

	// needsMessage reports that a gate has no message to be tested with, so the sources
	// must run. Monitor.mu guards it.
	needsMessage bool
}

// begin returns the current outage of a resource, or a new one. The caller holds mu.
func (m *Monitor) begin(b *breaker.Breaker, cause error) *outage {
	if o := m.outages[b]; o != nil {
		return o
	}

	// An ordinary dependency holds only the messages that wait for it. The database holds all messages. A gate
	// does so too, except for its trials: the single messages that test it.
	scope, await := lanes.Waiters, m.awaitDependency
	switch {
	case b == nil:
		scope, await = lanes.All, m.awaitDatabase
	case slices.Contains(m.cfg.Gates, b):
		scope = lanes.AllButTrials
	}
	o := &outage{
		Outage: Outage{Breaker: b, AffectsAll: scope != lanes.Waiters, Err: cause},
		hold:   m.cfg.Dispatcher.Hold(scope),
		ended:  make(chan struct{}),
	}
	m.outages[b] = o
	m.spawn(func(ctx context.Context) { m.waitOut(ctx, o, await) })
	return o
}

// waitOut reports an outage, pauses the sources if necessary, and calls await. When await returns, it ends
// the outage, so that the sources and the messages continue.
func (m *Monitor) waitOut(ctx context.Context, o *outage, await func(context.Context, *outage) (recovered bool)) {
	ended := m.cfg.Report(ctx, o.Outage)
	var sources []*Source
	m.change(func() { sources = slices.Clone(m.sources) }) // change also pauses the sources

	// Tell each source that no message can run. A source that is shutting down then stops waiting for its
	// messages, and gives them back.
	if o.AffectsAll {
		for _, s := range sources {
			s.Blocked()
		}
	}
	ended(await(ctx, o))
	m.change(func() {
		delete(m.outages, o.Breaker)
		if o.Breaker == nil {
			m.recovered = time.Now()
		}
	})
	m.cfg.Dispatcher.Release(o.hold)
	close(o.ended)
}

// awaitDatabase probes with a backoff until a probe succeeds. It returns false if ctx ends first.
func (m *Monitor) awaitDatabase(ctx context.Context, _ *outage) bool {
	for n := 1; sleepOrWake(ctx, jitter.Draw(m.cfg.Delay, m.cfg.MaxDelay, n), nil); n++ {
		if m.cfg.Probe(ctx) == nil {
			return true
		}
	}
	return false
}

// awaitDependency lets one message at a time test a dependency until its breaker
// closes. Unless it is a gate, the wait also ends when no message needs it.
func (m *Monitor) awaitDependency(ctx context.Context, o *outage) bool {
	// fruitless counts the recent trials whose message made no call and still waits. It lengthens the backoff.
	for fruitless := 0; ctx.Err() == nil; {
		changed := o.Breaker.Changed()
		if o.Breaker.State() == breaker.Closed {
			return true
		}

		// The breaker lets no call through yet, so a trial would be useless.
		if wait := min(o.Breaker.RetryIn(), m.cfg.MaxDelay); wait > 0 {
			m.needMessage(o, false)
			fruitless = 0
			sleepOrWake(ctx, wait, changed)
			continue
		}

		// If no message in memory waits for an ordinary dependency, only a backlog keeps its outage going.
		trial := m.nextTrial(ctx, o, changed)
		if trial == nil && !o.AffectsAll {
			if !m.cfg.HasBacklog(o.Breaker) {
				break
			}
			sleepOrWake(ctx, m.cfg.RetrialDelay, changed)
			continue
		}
		select {
		case <-ctx.Done():
		case <-changed:
		case left := <-trial:
			// The trial has ended without a change of the breaker, so the message is taken to have made no call.
			// If it runs again, it must not do so in a busy loop.
			fruitless++
			if left { // the message has left the dispatcher
				fruitless = 0
			} else {
				sleepOrWake(ctx, jitter.Draw(m.cfg.Delay, m.cfg.MaxDelay, fruitless), changed)
			}
		}
	}
	return o.Breaker.State() == breaker.Closed
}

// nextTrial lets one waiting message test the dependency. It returns the trial's channel of
// [lanes.Dispatcher.Try], or nil if it has started no trial.
//
// The message of the last trial may itself be the cause of the failures. So for a gate, nextTrial waits up
// to RetrialDelay for a different message, and resumes the sources to get one.
func (m *Monitor) nextTrial(ctx context.Context, o *outage, changed <-chan struct{}) <-chan bool {
	retrial := time.After(m.cfg.RetrialDelay)

	// again lets Try choose the message of the last trial once more. Of the dependencies, only a gate has
	// AffectsAll set.
	for again := !o.AffectsAll; ; {
		trial, arrival := m.cfg.Dispatcher.Try(o.hold, again)
		if trial != nil || !o.AffectsAll {
			return trial
		}
		m.needMessage(o, true)
		select {
		case <-arrival:
		case <-retrial:
			again = true
		case <-changed:
			return nil
		case <-ctx.Done():
			return nil
		}
	}
}

func (m *Monitor) needMessage(o *outage, needs bool) { m.change(func() { o.needsMessage = needs }) }

// sleepOrWake waits for d or wake. It returns false if ctx has ended.
func sleepOrWake(ctx context.Context, d time.Duration, wake <-chan struct{}) bool {
	select {
	case <-time.After(d):
	case <-wake:
	case <-ctx.Done():
	}
	return ctx.Err() == nil
}
