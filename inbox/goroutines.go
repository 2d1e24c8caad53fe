package inbox

import (
	"time"
)

// goroutineIdleTimeout is short, so that a check for leaked goroutines outlasts it.
const goroutineIdleTimeout = 50 * time.Millisecond

// goroutinePool reuses goroutines, because growing a new stack for the database client is
// expensive. A goroutine exits after goroutineIdleTimeout without work, or when ended is closed.
type goroutinePool struct {
	work  chan func()
	ended <-chan struct{}
}

func newGoroutinePool(ended <-chan struct{}) *goroutinePool {
	return &goroutinePool{work: make(chan func()), ended: ended}
}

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
