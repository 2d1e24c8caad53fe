package inbox

import "time"

// crewIdle is short, so that a check for leaked goroutines outlasts it.
const crewIdle = 50 * time.Millisecond

// crew reuses goroutines, because growing a new stack for the database client is
// expensive. A goroutine exits after crewIdle without work, or when ended is closed.
type crew struct {
	work  chan func()
	ended <-chan struct{}
}

func newCrew(ended <-chan struct{}) *crew {
	return &crew{work: make(chan func()), ended: ended}
}

func (t *task) crew() *crew {
	if t.run != nil {
		return t.run.crew
	}
	return t.in.shared.crew
}

// do runs f in another goroutine. It does not block.
func (c *crew) do(f func()) {
	select {
	case c.work <- f:
	default:
		go c.serve(f)
	}
}

func (c *crew) serve(f func()) {
	idle := time.NewTimer(crewIdle)
	for {
		f()
		idle.Reset(crewIdle)
		select {
		case f = <-c.work:
		case <-idle.C:
			return
		case <-c.ended:
			return
		}
	}
}
