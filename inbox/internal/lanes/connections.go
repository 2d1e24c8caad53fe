package lanes

// connectionLimit limits the running entries that need a database connection. A running entry that
// needs none for a while, as during a call to a provider, is "away", and does not count. The zero value sets
// no limit.
//
// At the limit, further entries wait in the dispatcher, where a pause (see [Hold]) or a shutdown can stop
// them. Without the limit they would wait in the connection pool's queue. There they would count as running,
// and could start long after a pause has begun.
type connectionLimit struct{ limit, away int }

// LimitConnections lets an entry get a slot only while fewer than n running entries need a connection. Call it
// before the first entry.
func (d *Dispatcher) LimitConnections(n int) { d.connections.limit = n }

// StepAway notes that a running entry needs no connection until [Dispatcher.StepBack].
func (d *Dispatcher) StepAway() { d.addAway(1) }

// StepBack notes that the entry needs a connection again. It never waits, so the entries that need one can
// then exceed the limit.
func (d *Dispatcher) StepBack() { d.addAway(-1) }

func (d *Dispatcher) addAway(n int) {
	if d.connections.limit > 0 {
		d.mu.Lock()
		defer d.unlock()
		d.connections.away += n
	}
}

func (d *Dispatcher) hasFreeSlot() bool {
	return d.running < d.slots && (d.connections.limit == 0 || d.running-d.connections.away < d.connections.limit)
}
