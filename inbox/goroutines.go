package inbox

import (
	"time"
)

// goroutineIdleTimeout is short, so that idle goroutines have exited before a test's check for leaked
// goroutines gives up.
const goroutineIdleTimeout = 50 * time.Millisecond

// goroutinePool reuses goroutines, because growing a new stack for the database client is
// expensive. A goroutine exits after goroutineIdleTimeout without work, or when ended is closed.
type goroutinePool struct {
	work  chan func()     // work is unbuffered, so a send succeeds only if a goroutine is idle.
	ended <-chan struct{} // ended is nil for the pool of an [Inbox], which has no end.
}

func newGoroutinePool(ended <-chan struct{}) *goroutinePool {
	return &goroutinePool{work: make(chan func()), ended: ended}
}

// goroutines returns the pool of the message's run. A message of a call such as Process belongs to no run,
// and uses the pool of the inbox.
func (m *inflight) goroutines() *goroutinePool {
	if m.run != nil {
		return m.run.goroutines
	}
	return m.in.goroutines
}

// do runs f in another goroutine. It does not block.
func (p *goroutinePool) do(f func()) {
	select {
	case p.work <- f:
	default:
		go p.serve(f)
	}
}

func (p *goroutinePool) serve(f func()) {
	idle := time.NewTimer(goroutineIdleTimeout)
	for {
		f()
		idle.Reset(goroutineIdleTimeout)
		select {
		case f = <-p.work:
		case <-idle.C:
			return
		case <-p.ended:
			return
		}
	}
}
