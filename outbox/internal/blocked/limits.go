package blocked

import (
	"maps"

	"github.com/semel-go/semel/outbox/internal/lease"
)

// Limits bounds the memory of a [Set], which has a block for each aggregate whose events wait behind a
// failed one. The relay cannot forget a block, or it would publish events out of order. So when an aggregate
// type (kind in the code) has too many stored blocks, the type stops: the relay takes none of its new events
// until there are fewer.
type Limits struct {
	// Stored and Suspects limit the two kinds of blocks of one aggregate type. A stored block is recorded
	// in the row of its failed event. A suspect is an event whose failure may be an outage. Its block
	// exists only in memory, and is called transient.
	Stored, Suspects int

	// AllTypes limits each of these two kinds over all types.
	AllTypes int
}

// LimitsOf returns the limits for the setting outbox.RelayConfig.MaxBlocked, which documents these numbers.
func LimitsOf(maxBlocked int) Limits {
	return Limits{Stored: maxBlocked, Suspects: max(10_000, maxBlocked), AllTypes: max(50_000, 2*maxBlocked)}
}

// tally counts blocks by aggregate type. Its zero value is empty.
type tally struct {
	byKind map[string]int
	all    int
}

func (t *tally) add(kind string) {
	if t.byKind == nil {
		t.byKind = make(map[string]int)
	}
	t.byKind[kind]++
	t.all++
}

// HasRoomForSuspect reports whether the limits allow another suspect of a type.
func (s *Set) HasRoomForSuspect(kind string) bool {
	return s.suspects.byKind[kind] < s.limits.Suspects && s.suspects.all < s.limits.AllTypes
}

// RoomForRows returns how many stored blocks the caller may load for these leases: the limit for
// all types, minus the stored blocks of the other leases.
func (s *Set) RoomForRows(leases lease.Set) int {
	room := s.limits.AllTypes
	for _, b := range s.blocks {
		if !b.transient && !leases.Has(b.head.Lease) {
			room--
		}
	}
	return room
}

// Stops reports whether a type is stopped. The reader then takes none of its events, except the failed
// ones whose retry is due.
func (s *Set) Stops(kind string) bool { return s.stopped[kind] }

// Recount stops each type whose stored blocks are too many, or were not all loaded. It resumes the
// other types, and returns the changes. The relay's reader calls it between two reads. When a type resumes,
// the reader returns to the start of the outbox, because it has passed over that type's events.
func (s *Set) Recount() (stopped, resumed []string) {
	var stored tally
	s.suspects = tally{}
	for a, b := range s.blocks {
		if b.transient {
			s.suspects.add(a.Kind)
		} else {
			stored.add(a.Kind)
		}
	}
	before := s.stopped
	s.stopped = make(map[string]bool)
	for kind := range s.incomplete {
		s.stopped[kind] = true
	}
	for kind, n := range stored.byKind {
		if n >= s.limits.Stored || stored.all >= s.limits.AllTypes {
			s.stopped[kind] = true
		}
	}
	return without(s.stopped, before), without(before, s.stopped)
}

// without returns the types that are in kinds, but not in others.
func without(kinds, others map[string]bool) (rest []string) {
	for kind := range kinds {
		if !others[kind] {
			rest = append(rest, kind)
		}
	}
	return rest
}

// noteIncomplete records the types whose blocks in these leases were not all loaded. That replaces
// the earlier record for these leases.
func (s *Set) noteIncomplete(leases lease.Set, kinds map[string]bool) {
	for kind := range s.incomplete {
		s.incomplete[kind] &^= leases
	}
	for kind := range kinds {
		s.incomplete[kind] |= leases
	}
	maps.DeleteFunc(s.incomplete, func(_ string, left lease.Set) bool { return left == 0 })
}
