package schedule

// busy limits the running entries that need a connection. Its zero value sets no limit.
//
// Further entries wait in the schedule, where a hold or a shutdown reaches them. In the
// pool's queue they would count as running, and start long after a pause has begun.
type busy struct{ limit, away int }

// LimitBusy lets an entry get a slot only while fewer than n run without being away. Call it before the first entry.
func (s *Schedule) LimitBusy(n int) { s.busy.limit = n }

// StepAway notes that a running entry needs no connection until [Schedule.StepBack].
func (s *Schedule) StepAway() { s.addAway(1) }

// StepBack never waits, so more entries than the limit can be busy after it.
func (s *Schedule) StepBack() { s.addAway(-1) }

func (s *Schedule) addAway(n int) {
	if s.busy.limit > 0 {
		s.mu.Lock()
		defer s.unlock()
		s.busy.away += n
	}
}

func (s *Schedule) hasFreeSlot() bool {
	return s.running < s.slots && (s.busy.limit == 0 || s.running-s.busy.away < s.busy.limit)
}
