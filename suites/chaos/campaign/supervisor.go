package campaign

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"syscall"
	"time"

	"github.com/semel-go/semel/suites/chaos/wire"
)

const (
	pollInterval = 20 * time.Millisecond

	// eventBuffer lets the children report while a scenario waits for the database or a broker.
	eventBuffer = 1024
)

var errStuck = errors.New("no progress")

// A scenario decides when children are armed and killed, and counts the results.
// There is one for each kind of child: [group], [clients], [archivers] and [fleet].
// Its supervisor calls these methods from within await.
type scenario interface {
	// reported handles a report of a running child.
	reported(ctx context.Context, p *process, r wire.Report) error

	// killed handles the exit of a child at its crash point. The supervisor then replaces the child.
	killed(ctx context.Context, p *process) error

	// tick is called every pollInterval, for the deadlines of the scenario.
	tick()

	// remaining describes the unfinished work, for the error of a run without progress.
	remaining() string
}

// supervisor keeps the children of one scenario running. It replaces a child that
// was killed as planned, and fails the run at any other exit.
//
// One goroutine owns a supervisor and its scenario. Others only send to events.
type supervisor struct {
	scenario scenario

	// role names a child in errors.
	role string

	binary   string
	versions versions
	setup    wire.Setup
	queue    broker

	// stallTimeout is how long await waits without progress.
	stallTimeout time.Duration

	// crashSignal, if set, is a signal by which a child ends itself at the crash point.
	crashSignal syscall.Signal

	// children are the running processes, oldest first.
	children []*process

	events       chan event
	retiring     bool
	lastProgress time.Time
}

// run starts n children, calls play, and then shuts the children down. No child
// is left when it returns.
func (s *supervisor) run(ctx context.Context, n int, play func(context.Context) error) error {
	s.events = make(chan event, eventBuffer)
	defer s.killAll()
	for range n {
		if err := s.spawn(); err != nil {
			return err
		}
	}
	if err := play(ctx); err != nil {
		return err
	}
	s.retiring = true
	for _, p := range s.children {
		p.terminate()
	}
	return s.await(ctx, "shut down each remaining "+s.role, func() (bool, error) { return len(s.children) == 0, nil })
}

func (s *supervisor) spawn() error {
	p, err := start(s.versions.next(s.binary), s.setup, s.queue, s.events)
	if err != nil {
		return err
	}
	s.children = append(s.children, p)
	return nil
}

// await handles events until done returns true. It fails if the run makes no
// progress within the supervisor's stallTimeout.
func (s *supervisor) await(ctx context.Context, what string, done func() (bool, error)) error {
	poll := time.NewTicker(pollInterval)
	defer poll.Stop()
	s.progressed()
	for {
		if is, err := done(); is || err != nil {
			return err
		}
		select {
		case e := <-s.events:
			if err := s.apply(ctx, e); err != nil {
				return err
			}
		case <-poll.C:
			s.scenario.tick()
			if time.Since(s.lastProgress) > s.stallTimeout {
				return fmt.Errorf("%s: %w (for %s; %s)", what, errStuck, s.stallTimeout, s.scenario.remaining())
			}
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

// progressed records that the run has advanced. An exit always counts. The scenario
// decides about reports, because a relay may repeat the same events forever.
func (s *supervisor) progressed() { s.lastProgress = time.Now() }

func (s *supervisor) apply(ctx context.Context, e event) error {
	s.versions.observe(e)
	if !e.ended {
		return s.scenario.reported(ctx, e.process, e.report)
	}
	defer s.progressed() // afterwards, because the checks of a scenario may be slow
	return s.reap(ctx, e.process)
}

// reap removes an exited child, and replaces it if it was killed as planned.
func (s *supervisor) reap(ctx context.Context, p *process) error {
	s.remove(p)
	switch {
	case p.killPending && p.KilledBy(syscall.SIGKILL), p.KilledBy(s.crashSignal):
		if err := s.scenario.killed(ctx, p); err != nil {
			return err
		}
		if s.retiring {
			return nil
		}
		return s.spawn()
	case s.retiring && (p.Wait() == nil || p.KilledBy(syscall.SIGTERM)): // a new process may not handle SIGTERM yet
		return nil
	default:
		return fmt.Errorf("%s %d exited unexpectedly: %s; last output: %s", s.role, p.PID(), p.Status(), p.lastOutput())
	}
}

func (s *supervisor) remove(p *process) {
	s.children = slices.DeleteFunc(s.children, func(other *process) bool { return other == p })
}

// killAll kills the remaining children, and waits until their brokers are detached.
func (s *supervisor) killAll() {
	for _, p := range s.children {
		p.Kill()
	}
	for len(s.children) > 0 {
		if e := <-s.events; e.ended {
			s.remove(e.process)
		}
	}
}

// arm gives the order to the chosen children, and disarms the others.
func (s *supervisor) arm(order wire.Order, chosen ...*process) {
	for _, p := range s.children {
		if slices.Contains(chosen, p) {
			p.order(order)
		} else {
			p.order(wire.Order{})
		}
	}
}

// disarm disarms all children.
func (s *supervisor) disarm() { s.arm(wire.Order{}) }

// dying reports whether a child is about to be killed.
func (s *supervisor) dying() bool {
	return slices.ContainsFunc(s.children, func(p *process) bool { return p.terminated || p.killPending })
}
