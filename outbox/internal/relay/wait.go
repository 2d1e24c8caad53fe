package relay

// signal wakes one goroutine. It keeps one wake-up for a goroutine that is busy.
type signal chan struct{}

func newSignal() signal { return make(signal, 1) }

// send never blocks.
func (s signal) send() {
	select {
	case s <- struct{}{}:
	default:
	}
}

// trouble is a fault that lasts. A loop that retries uses it to log only the start and
// the end of the fault.
type trouble struct{ active bool }

// begins notes a failure, and reports whether it is the first in a row.
func (t *trouble) begins() bool {
	first := !t.active
	t.active = true
	return first
}

// ends notes a success, and reports whether a failure preceded it.
func (t *trouble) ends() bool {
	failed := t.active
	t.active = false
	return failed
}
