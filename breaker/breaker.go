// Package breaker provides a circuit breaker and a retry budget.
//
// A circuit breaker guards the calls to one dependency, such as a payment service. After several
// failures in a row, the breaker opens, and rejects further calls without sending them. From time
// to time it lets a single call through, called a half-open probe, to find out whether the
// dependency has recovered. To use a breaker, wrap each call in [Breaker.Do]:
//
//	err := b.Do(ctx, func(ctx context.Context) error { return client.Charge(ctx, order) })
//
// For a dependency that uses HTTP, see [github.com/semel-go/semel/breaker/httpbreaker].
//
// # States
//
// A breaker is in one of three states:
//
//   - A closed breaker allows all calls. It opens after [Config.Failures] failures in a row, or
//     after the credentials have been rejected [Config.Refusals] times in a row.
//   - An open breaker rejects all calls for the time that [Breaker.RetryIn] returns.
//   - A half-open breaker allows one probe. If the probe receives a response, the breaker closes.
//     If the probe fails, the breaker opens again for a longer time.
//
// Here, a response means either a success, or an error that is not the dependency's fault.
// [Config.IsFailure] decides which errors are its fault. The following table shows how each result
// affects a closed breaker, and how it affects the breaker if the call was a probe:
//
//	result                 while closed           as a probe
//	response               resets the counts      closes
//	failure                counts                 opens
//	credentials refused    counts separately      opens if refusals opened it, else closes
//	rate limit             none                   admits the next probe
//	cancelled by caller    none                   admits the next probe
//	caller's deadline      counts after Patience  opens
//	panic, Goexit          none                   opens
//	never returns          none                   admits the next probe after TrialTimeout
//
// The following errors give no information about the dependency, so they have the same effect as
// "cancelled by caller":
//
//   - handler.ErrNotPrepared, which a handler returns to ask the inbox to run it a second time.
//   - An error that a middleware returns in place of ErrNotPrepared.
//   - The [ErrOpen] of another breaker.
//   - An error from the call ledger of package dedup/calls, if no request was sent to the provider,
//     either to make the call or to ask about it.
//   - An error for which IsFailure returns false, and whose method NotSent() bool returns true.
//
// If the caller's deadline has expired, only ErrNotPrepared still has that effect. The other errors
// in this list then count as "caller's deadline".
//
// If the breaker's state changes while a call is running, the result of that call does not affect
// the state.
//
// # Several processes
//
// A message that must wait for a breaker can be stored in the inbox. Such a message is called
// throttled, or "held" in Go names. Each process has its own breakers, but it also handles messages
// that other processes have throttled.
//
// Suppose that process A throttles a message, and process B later takes that message from the
// inbox. If B's breaker has seen no response since the message was throttled, the dependency is
// probably still down. B's breaker therefore treats the message's call like a probe, and opens
// after a single failure or a single rejection of the credentials. A 403 does not open it, because
// that status may apply to only one request.
//
// # Stored errors
//
// A provider may store an error under an idempotency key, and return that error whenever the
// request is repeated. A stored error does not show that the provider is failing. So an error whose
// method Replayed() bool returns true counts as a response.
//
// Some providers store a 500 in this way without marking it as stored. A repeated request may then
// receive a 500 from a provider that has already recovered. So when the call ledger of package
// dedup/calls repeats a call, a closed breaker does not count a 500 as a failure. The breaker reads
// the status from the error's method HTTPStatusCode() int.
package breaker

import (
	"strings"
	"sync"
	"time"

	"github.com/sony/gobreaker/v2"

	"github.com/semel-go/semel/internal/jitter"
)

// State determines which calls a breaker admits.
type State string

// The states.
const (
	Closed   State = "closed"    // admits all calls
	Open     State = "open"      // rejects all calls
	HalfOpen State = "half-open" // admits one probe
)

// maxHold caps HoldUntil, so that a dependency cannot postpone trials
// indefinitely.
const maxHold = 5 * time.Minute

// Breaker protects one dependency. Make one with [New]. It is safe for
// concurrent use, and starts no goroutine.
type Breaker struct {
	name string
	cfg  Config

	// mu guards the fields below.
	mu sync.Mutex

	// circuit counts the results and changes the state. Breaker controls the
	// timing.
	circuit *gobreaker.TwoStepCircuitBreaker[struct{}]

	state State

	// generation grows with each change of state. It identifies calls that began
	// in an earlier state.
	generation uint64

	// since is the time of the last change of state, and closedAt that of the last change to Closed.
	since    time.Time
	closedAt time.Time

	// answered is the start of the latest call that has got an answer.
	answered time.Time

	// notBefore is the end of the open period. No trial starts before it.
	notBefore time.Time

	// hold is the time from HoldUntil. No trial starts before it either.
	hold time.Time

	// trial is the trial in progress, or nil.
	trial *Call

	// failedTrials counts the consecutive trials that did not close the breaker.
	failedTrials int

	// refusals counts the refusals of credentials since the last answer.
	refusals int

	// refused is set if refusals opened the breaker.
	refused bool

	// confirmed is set if a failure has confirmed the outage that another process met. That one failure
	// opens the breaker: see [Call.noteOtherOutage].
	confirmed bool

	// last is the most recent failure, and cause the one that opened the breaker.
	last  error
	cause error

	// changed is the result of [Breaker.Changed]. announce closes and replaces it.
	changed chan struct{}

	// pending holds the changes that OnChange has not received yet.
	pending []change

	// notifying is set while a goroutine calls OnChange.
	notifying bool

	stats Stats
}

// New returns a closed breaker. The name appears in errors, logs and [Stats].
func New(name string, cfg Config) *Breaker {
	now := time.Now()
	b := &Breaker{
		name: strings.Clone(name), cfg: cfg.withDefaults(),
		state: Closed, since: now, closedAt: now, changed: make(chan struct{}),
	}
	b.circuit = b.newCircuit()
	return b
}

// Name returns the name given to [New].
func (b *Breaker) Name() string { return b.name }

// State returns the current state. An open breaker stays open until a half-open probe
// starts.
func (b *Breaker) State() State {
	b.lock()
	defer b.mu.Unlock()
	return b.state
}

// Since returns the time of the last state change, or else the creation time.
func (b *Breaker) Since() time.Time {
	b.lock()
	defer b.mu.Unlock()
	return b.since
}

// ClosedAt returns when the breaker last closed, or its creation time if it
// never opened. Earlier failures do not reflect the current health of the
// dependency.
func (b *Breaker) ClosedAt() time.Time {
	b.lock()
	defer b.mu.Unlock()
	return b.closedAt
}

// Cause returns the error that last opened the breaker, or nil. It wraps
// [ErrRefused] if consecutive credential refusals opened it.
func (b *Breaker) Cause() error {
	b.lock()
	defer b.mu.Unlock()
	return b.cause
}

// RetryIn returns how long to wait before the next call. It is 0 if the breaker
// is closed or a half-open probe may start. During a probe it is at most OpenFor, and
// [Breaker.Changed] signals the result sooner.
func (b *Breaker) RetryIn() time.Duration {
	b.lock()
	defer b.mu.Unlock()
	return b.retryIn(time.Now())
}

// Changed returns a channel that is closed when the state changes or a half-open probe
// ends without a result. No timer closes it when a probe becomes due or times
// out, so also wait for [Breaker.RetryIn].
func (b *Breaker) Changed() <-chan struct{} {
	b.lock()
	defer b.mu.Unlock()
	return b.changed
}

// HoldUntil postpones half-open probes until t, by at most five minutes. Use it when the
// dependency requests a delay. It does not open a closed breaker, but applies
// once failures open it.
func (b *Breaker) HoldUntil(t time.Time) {
	b.lock()
	defer b.mu.Unlock()
	now := time.Now()
	if hold := now.Add(min(t.Sub(now), maxHold)); hold.After(b.hold) {
		b.hold = hold
	}
}

// lock acquires mu and expires an overdue trial.
func (b *Breaker) lock() {
	b.mu.Lock()
	b.expireTrial(time.Now())
}

// expireTrial abandons a trial that exceeded TrialTimeout. The wait for the next
// trial counts from the start of the abandoned one, because the breaker has rejected
// all other calls since then. It is called with mu held.
func (b *Breaker) expireTrial(now time.Time) {
	hung := b.trial
	if hung == nil || now.Sub(hung.began) < b.cfg.TrialTimeout {
		return
	}
	b.fail(hung, errHung)
	hung.report(errIgnored) // a failure would start a new open period
	hung.ended, b.cause = true, errHung
	b.notBefore = hung.began.Add(max(b.cfg.TrialTimeout, b.wait()))
	b.releaseTrial()
}

// releaseTrial admits another trial. It is called with mu held.
func (b *Breaker) releaseTrial() {
	b.trial = nil
	b.announce()
}

// retryIn returns how long a caller should wait, or 0 if a call may start. It is
// called with mu held.
func (b *Breaker) retryIn(now time.Time) time.Duration {
	switch {
	case b.state == Closed:
		return 0
	case b.trial != nil:
		return min(b.cfg.OpenFor, b.trial.began.Add(b.cfg.TrialTimeout).Sub(now))
	case b.hold.After(b.notBefore):
		return max(0, b.hold.Sub(now))
	default:
		return max(0, b.notBefore.Sub(now))
	}
}

// transition records a state change of gobreaker. It is called with mu held.
func (b *Breaker) transition(from, to State) {
	b.state, b.since = to, time.Now()
	b.generation++
	switch to {
	case Open:
		b.notBefore, b.cause = b.since.Add(b.wait()), b.last
		if from == Closed {
			b.stats.Opened++
		}
	case Closed:
		b.closedAt, b.hold = b.since, time.Time{}
		b.failedTrials, b.refused, b.confirmed = 0, false, false
	}
	if b.cfg.OnChange != nil {
		b.pending = append(b.pending, change{from, to})
	}
	b.announce()
}

// wait returns the open period. It starts at OpenFor and doubles after each
// failed trial, with jitter in the upper half.
func (b *Breaker) wait() time.Duration {
	if b.refused {
		return b.cfg.RefusedFor
	}
	if b.failedTrials == 0 {
		return b.cfg.OpenFor
	}

	half := jitter.Longest(b.cfg.OpenFor, b.cfg.OpenMax/2, b.failedTrials)
	return half + jitter.Draw(half, half, 1) // Draw returns a random time from 0 to half
}
