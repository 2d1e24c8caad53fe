package semel

import (
	"context"
	"errors"
	"fmt"
	"runtime/debug"

	"github.com/semel-go/semel/internal/redact"
)

// stage is a set of goroutines that stop together, through one context. A [run] has four stages, and stops
// them one after another (see [run.shutDown]). Only the goroutine of Run spawns and awaits the members, so they
// need no lock.
type stage struct {
	ctx     context.Context //nolint:containedctx // It is the life of the stage.
	stop    context.CancelFunc
	fail    func(error) // fail receives the error of a member, and begins the shutdown.
	members []*member
}

// member is one goroutine of a stage.
type member struct {
	name string
	done chan struct{}
}

func newStage(ctx context.Context, fail func(error)) *stage {
	ctx, stop := context.WithCancel(ctx)
	return &stage{ctx: ctx, stop: stop, fail: fail}
}

// spawn runs f in a goroutine, and reports its failure. A panic is a failure too, so
// that the other parts still shut down in order.
func (s *stage) spawn(name string, f func(context.Context) error) *member {
	m := &member{name: name, done: make(chan struct{})}
	s.members = append(s.members, m)
	go func() {
		defer close(m.done)
		err := errors.New("it called runtime.Goexit") // stays only if f neither returns nor panics
		defer func() {
			if value := recover(); value != nil {
				err = fmt.Errorf("panic: %v\n%s", value, debug.Stack())
			}
			if err != nil && !s.isStop(err) {
				s.fail(fmt.Errorf("%s: %w", name, redact.URLs(err)))
			}
		}()
		err = f(s.ctx)
	}()
	return m
}

// isStop reports whether err only says that the stage was stopped.
func (s *stage) isStop(err error) bool {
	return s.ctx.Err() != nil && (errors.Is(err, s.ctx.Err()) || errors.Is(err, context.Cause(s.ctx)))
}

// await waits until all members have returned, or ctx ends.
func (s *stage) await(ctx context.Context) {
	for _, m := range s.members {
		m.await(ctx)
	}
}

func (m *member) await(ctx context.Context) {
	select {
	case <-m.done:
	case <-ctx.Done():
	}
}

// running returns the names of the members that have not returned.
func (s *stage) running() (names []string) {
	for _, m := range s.members {
		if !isClosed(m.done) {
			names = append(names, m.name)
		}
	}
	return names
}

func isClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}
