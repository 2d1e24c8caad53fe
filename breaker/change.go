package breaker

// change holds the arguments of one OnChange call.
type change struct{ from, to State }

// announce wakes the receivers of Changed. It is called with mu held.
func (b *Breaker) announce() {
	close(b.changed)
	b.changed = make(chan struct{})
}

// unlockAndNotify releases mu and passes the pending changes to OnChange. One
// goroutine at a time drains the queue, which keeps the order even if OnChange
// causes another change.
func (b *Breaker) unlockAndNotify() {
	defer b.mu.Unlock()
	for len(b.pending) > 0 && !b.notifying {
		next := b.pending[0]
		b.pending = b.pending[1:]
		b.notifying = true
		b.mu.Unlock()
		b.notify(next) // returns with mu held again
	}
}

// notify calls OnChange and then acquires mu, even after a panic.
func (b *Breaker) notify(c change) {
	defer func() {
		b.mu.Lock()
		b.notifying = false
	}()
	b.cfg.OnChange(c.from, c.to)
}
