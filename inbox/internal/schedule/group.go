package schedule

// maxPassedOver bounds the search for the members of a group, which holds the schedule's lock.
const maxPassedOver = 1000

// group is the entries that share one slot. The slot is free when the last one frees it.
type group struct {
	members []*Entry
	running int // running counts the members that still use the slot. Schedule.mu guards it.
}

// SetGroupSize lets up to n ready entries of one intake, or of [Schedule.Submit], share
// their first slot. Only the first of them is passed to its start function. The schedule
// never waits for more entries. They differ in key, because each leads its lane.
func (s *Schedule) SetGroupSize(n int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.groupSize = n
}

// Group returns the entries that got their slot together with e, including e. It returns nil
// if e has a slot of its own, as after [Schedule.Rest]. Only the goroutine that runs e may call it.
func (e *Entry) Group() []*Entry {
	if e.group == nil {
		return nil
	}
	return e.group.members
}

// groupFrom returns the group that shares the slot of the ready entry head, or nil if head runs alone.
func (s *Schedule) groupFrom(head *Entry) *group {
	if s.groupSize < 2 || !head.mayJoinGroup() {
		return nil
	}
	n := 0
	s.eachMember(head, func(*Entry) { n++ })
	if n < 2 {
		return nil
	}
	g := &group{members: make([]*Entry, 0, n), running: n}
	s.eachMember(head, func(e *Entry) { g.members = append(g.members, e) })
	return g
}

// eachMember visits the entries that can share the slot of head. They start in the order of their
// intake. But they pass over other intakes and over entries that have run before, which lose no
// slot by that. Otherwise the rows and the deliveries of a line would cut each other's groups.
func (s *Schedule) eachMember(head *Entry, visit func(*Entry)) {
	members, passed := 0, 0
	for e := head; e != nil && members < s.groupSize && passed <= maxPassedOver; e = e.links[byState].next {
		switch {
		case e.Intake != head.Intake, e.started:
			passed++
		case !e.mayJoinGroup(), s.isHeld(e):
			return
		default:
			members++
			visit(e)
		}
	}
}

// mayJoinGroup reports whether e may share the slot that it waits for. That must be its
// first slot, and a trial runs alone.
func (e *Entry) mayJoinGroup() bool {
	awaitsStart := e.start != nil && !e.started
	return e.Shares && awaitsStart && e.trial == nil
}

// leaveGroup reports whether e was the last user of its slot.
func (e *Entry) leaveGroup() bool {
	g := e.group
	if g == nil {
		return true
	}
	e.group = nil
	g.running--
	return g.running == 0
}
