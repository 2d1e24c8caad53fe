package inbox

// crew reuses goroutines, because growing a new stack for the database client is
// expensive. Idle goroutines exit when ended is closed.
type crew struct {
	work  chan func()
	ended <-chan struct{}
}

func newCrew(ended <-chan struct{}) *crew {
	return &crew{work: make(chan func()), ended: ended}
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
	for {
		f()
		select {
		case f = <-c.work:
		case <-c.ended:
			return
		}
	}
}
