// Package availability waits out outages. It has one mechanism for the database and
// for each dependency behind a breaker:
//
//  1. A hold in the dispatcher (see package lanes) keeps the affected messages from running.
//  2. If all messages are affected, the sources pause.
//  3. One probe or one message at a time tests the resource.
//  4. The sources resume and the hold ends.
//
// A gate is a dependency that all messages need. An operator's pause takes the same
// steps without the third.
package availability

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/semel-go/semel/breaker"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox/internal/lanes"
)

// Config configures a [Monitor]. Only Gates may be empty.
type Config struct {
	Dispatcher *lanes.Dispatcher
	Gates      []*breaker.Breaker

	// Probe tests the database.
	Probe func(context.Context) error

	// HasBacklog reports whether stored messages wait for a breaker. The poller then lets them test the
	// dependency (see package backlogs), so the monitor needs no message for that.
	HasBacklog func(*breaker.Breaker) bool

	// Report is called when an outage begins. The monitor calls the returned function when the wait ends.
	Report func(context.Context, Outage) (ended func(recovered bool))

	// ReportPause is Report for [Monitor.Pause].
	ReportPause func(context.Context) (ended func(lifted bool))

	// Delay and MaxDelay are the first and the highest bound of the random backoff between two tests.
	Delay, MaxDelay time.Duration

	// RetrialDelay is the time until the same message may test a gate again.
	RetrialDelay time.Duration
}

// Outage describes an unavailable resource.
type Outage struct {
	Breaker    *breaker.Breaker // Breaker is nil for the database.
	AffectsAll bool             // AffectsAll reports that all messages wait, so the sources pause.
	Err        error            // Err is the error of the database.
}

// Monitor serves all sources of one consumer. It is safe for concurrent use, and
// has goroutines only while it has sources.
type Monitor struct {
	cfg Config

	membership sync.Mutex         // serializes Add and Remove
	running    sync.WaitGroup     // running counts the monitor's goroutines.
	stop       context.CancelFunc // stop ends them when the last source is removed.

	mu        sync.Mutex                  // guards the fields below; held while a source is paused or resumed
	spawn     func(func(context.Context)) // spawn starts a goroutine of the monitor. The first Add sets it.
	sources   []*Source
	outages   map[*breaker.Breaker]*outage // outages has the current ones. The key nil is the database.
	recovered time.Time                    // recovered is the end of the database's last outage.

	// pause is nil unless [Monitor.Pause] is in force.
	pause *pause
}

// Source is a source of messages that the monitor can pause.
type Source struct {
	Pauser  handler.Pauser // Pauser is nil if the source cannot pause.
	Blocked func()         // Blocked is called when an outage of all messages, or a pause, begins.

	// Monitor.mu guards these fields. interruptions counts the open calls of [Monitor.Interrupt].
	interruptions int
	paused        bool
}

// New returns a monitor without sources.
func New(cfg Config) *Monitor {
	return &Monitor{cfg: cfg, outages: make(map[*breaker.Breaker]*outage)}
}

// Add includes a source until [Monitor.Remove]. Only the values of ctx are used.
func (m *Monitor) Add(ctx context.Context, s *Source) {
	m.membership.Lock()
	defer m.membership.Unlock()
	m.change(func() {
		m.sources = append(m.sources, s)
		if len(m.sources) > 1 {
			return
		}

		// The first source starts the monitor's goroutines.
		ctx, m.stop = context.WithCancel(context.WithoutCancel(ctx))
		m.spawn = func(f func(context.Context)) { m.running.Go(func() { f(ctx) }) }
		if m.pause != nil {
			m.reportPause()
		}
		for _, gate := range m.cfg.Gates {
			if gate.State() != breaker.Closed { // before the first message can start
				m.begin(gate, nil)
			}
			m.spawn(func(ctx context.Context) { m.watch(ctx, gate) })
		}
	})
}

// Remove takes a source out of the monitor, and resumes it so that it can run again. The source's messages
// must have left the dispatcher.
func (m *Monitor) Remove(s *Source) {
	m.membership.Lock()
	defer m.membership.Unlock()
	m.change(func() {
		m.sources = slices.DeleteFunc(m.sources, func(other *Source) bool { return other == s })
		s.setPaused(false)
	})
	if len(m.sources) == 0 { // only Add and Remove change m.sources, so membership guards this read
		m.stop()
		m.running.Wait()
	}
}

// WaitFor makes e, a running message in the dispatcher, give up its slot: its right to a worker. The message
// waits until the dependency behind b is available, or until it is chosen to test that dependency. A nil b is
// the database. In that case, cause is the error of a probe that began at probed.
func (m *Monitor) WaitFor(e *lanes.Entry, b *breaker.Breaker, cause error, probed time.Time) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.isOver(b, probed) { // Rest frees the slot, and Resume queues the message for the next one
		m.cfg.Dispatcher.Rest(e)
		m.cfg.Dispatcher.Resume(e)
		return
	}
	m.cfg.Dispatcher.WaitAt(e, m.begin(b, cause).hold)
}

// Notice begins an outage of b's dependency, unless b is closed. It serves a message that waits in the inbox,
// in the backlog of b, and so does not call [Monitor.WaitFor].
//
// The caller must work for a source that is between [Monitor.Add] and [Monitor.Remove]. An outage needs a
// goroutine, and the monitor runs goroutines only while it has sources.
func (m *Monitor) Notice(b *breaker.Breaker) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if b.State() != breaker.Closed {
		m.begin(b, nil)
	}
}

// Unavailable begins an outage of the database. Cause is the error of a probe that began at probed.
// As with [Monitor.Notice], the caller must work for a source of the monitor.
func (m *Monitor) Unavailable(cause error, probed time.Time) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if !m.isOver(nil, probed) {
		m.begin(nil, cause)
	}
}

// isOver reports whether the outage that a message has met has ended meanwhile. The caller holds mu.
func (m *Monitor) isOver(b *breaker.Breaker, probed time.Time) bool {
	if b == nil {
		return probed.Before(m.recovered)
	}
	return b.State() == breaker.Closed
}

// Interrupt pauses one source for a reason of the caller, until resume is called.
func (m *Monitor) Interrupt(s *Source) (resume func()) {
	m.change(func() { s.interruptions++ })
	return func() { m.change(func() { s.interruptions-- }) }
}

// DatabaseIsDown reports whether an outage of the database is being reported.
func (m *Monitor) DatabaseIsDown() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.outages[nil] != nil
}

// Blocked reports whether the database or a gate is unavailable, or an operator has paused the consumer.
func (m *Monitor) Blocked() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.allowsNoTrial() || slices.ContainsFunc(m.cfg.Gates, func(gate *breaker.Breaker) bool { return m.outages[gate] != nil })
}

// allowsNoTrial reports whether all messages wait, even those that could test a gate. The caller holds mu.
func (m *Monitor) allowsNoTrial() bool { return m.outages[nil] != nil || m.pause != nil }

// InterruptedByGate reports whether a gate keeps the sources paused.
func (m *Monitor) InterruptedByGate() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.interruptedByGate()
}

// interruptedByGate reports whether a gate is unavailable, and no gate needs the sources to deliver a
// message for its trial. The caller holds mu.
func (m *Monitor) interruptedByGate() (paused bool) {
	for _, gate := range m.cfg.Gates {
		if o := m.outages[gate]; o != nil {
			if o.needsMessage {
				return false
			}
			paused = true
		}
	}
	return paused
}

// change runs f under the lock, then pauses or resumes the sources to match.
func (m *Monitor) change(f func()) {
	m.mu.Lock()
	defer m.mu.Unlock()
	f()
	all := m.allowsNoTrial() || m.interruptedByGate()
	for _, s := range m.sources {
		s.setPaused(all || s.interruptions > 0)
	}
}

func (s *Source) setPaused(paused bool) {
	switch {
	case s.Pauser == nil || paused == s.paused:
	case paused:
		s.Pauser.Pause()
	default:
		s.Pauser.Resume()
	}
	s.paused = paused
}

// watch begins an outage whenever a gate's breaker opens, even if code outside this consumer has opened it.
func (m *Monitor) watch(ctx context.Context, gate *breaker.Breaker) {
	for ctx.Err() == nil {
		next := gate.Changed()
		m.mu.Lock()
		if gate.State() != breaker.Closed {
			next = m.begin(gate, nil).ended
		}
		m.mu.Unlock()
		select {
		case <-next:
		case <-ctx.Done():
		}
	}
}
