package schedule

import "sync"

// group is the entries that share one slot. The slot is free when the last one frees it.
type group struct {
	expected sync.WaitGroup // members that have neither called Together nor left
	done     sync.WaitGroup // the function of Together

	// Guarded by Schedule.mu.
	running int
	arrived []*Entry
}

// SetGroupSize lets up to n ready entries of one intake share their first slot. The
// schedule never waits for more entries. They differ in key, because each leads its lane.
func (s *Schedule) SetGroupSize(n int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.groupSize = n
}

// InGroup reports whether a running entry shares its slot. After [Schedule.Rest] its
// next slot is its own. Only the goroutine that runs e may call it.
func (e *Entry) InGroup() bool { return e.group != nil }

// Together waits until each member of e's group has called it or has freed the slot.
// The first caller then runs its f with all callers, and they return when f has.
// An entry may call it once.
func (s *Schedule) Together(e *Entry, f func([]*Entry)) {
	s.mu.Lock()
	g := e.group
	first := len(g.arrived) == 0
	g.arrived, e.arrived = append(g.arrived, e), true
	s.mu.Unlock()

	if g.expected.Done(); !first {
		g.done.Wait()
		return
	}
	defer g.done.Done()
	g.expected.Wait()
	f(g.arrived)
}

// nextGroup returns the number of ready entries that get the next slot. For one entry the group is nil.
func (s *Schedule) nextGroup() (*group, int) {
	head, n := s.ready.head, 0
	for e := head; e != nil && n < s.groupSize; e = e.links[byState].next {
		if !e.Shares || e.started || e.trial != nil || e.Intake != head.Intake || s.holds(e) {
			break
		}
		n++
	}
	if n < 2 {
		return nil, 1
	}
	g := &group{running: n, arrived: make([]*Entry, 0, n)}
	g.expected.Add(n)
	g.done.Add(1)
	return g, n
}

// leaveGroup reports whether e was the last user of its slot.
func (e *Entry) leaveGroup() bool {
	g := e.group
	if g == nil {
		return true
	}
	if e.group = nil; !e.arrived {
		g.expected.Done()
	}
	g.running--
	return g.running == 0
}
