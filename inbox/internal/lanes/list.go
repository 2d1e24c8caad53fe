package lanes

// An [Entry], which is one message in flight, can be in one list of each kind at the same time.
const (
	byState  = iota // The list has the ready entries, or those that an outage, a pause or a shutdown holds.
	byKey           // The list is a lane.
	byIntake        // The list has those entries of one source (an [Intake]) that have not started yet.
	kinds           // kinds is their number.
)

type link struct{ prev, next *Entry }

// list is linked through its entries, so that queueing allocates nothing.
type list struct {
	kind       int // kind selects the element of Entry.links that this list uses.
	head, tail *Entry
}

// insert puts e in front of next, or at the end if next is nil.
func (l *list) insert(e, next *Entry) {
	prev := *l.before(next)
	e.links[l.kind] = link{prev, next}
	*l.after(prev), *l.before(next) = e, e
}

func (l *list) remove(e *Entry) {
	at := e.links[l.kind]
	*l.after(at.prev), *l.before(at.next) = at.next, at.prev
	e.links[l.kind] = link{}
}

// after returns the pointer to the entry after e. For nil that is the head.
func (l *list) after(e *Entry) **Entry {
	if e == nil {
		return &l.head
	}
	return &e.links[l.kind].next
}

// before returns the pointer to the entry before e. For nil that is the tail.
func (l *list) before(e *Entry) **Entry {
	if e == nil {
		return &l.tail
	}
	return &e.links[l.kind].prev
}

// first returns the first entry that matches, or nil.
func (l list) first(match func(*Entry) bool) *Entry {
	e := l.head
	for e != nil && !match(e) {
		e = e.links[l.kind].next
	}
	return e
}

func (l list) filter(match func(*Entry) bool) (found []*Entry) {
	for e := l.head; e != nil; e = e.links[l.kind].next {
		if match(e) {
			found = append(found, e)
		}
	}
	return found
}
