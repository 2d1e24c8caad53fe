package backlogs

import (
	"slices"
	"strings"

	"github.com/semel-go/semel/breaker"
	"github.com/semel-go/semel/internal/msgrow"
	"github.com/semel-go/semel/internal/provider/request"
)

// A backlog has the name of its breaker. But two transports may both name their breakers after an
// account, and in one backlog the outage of one provider would hold up the other. So the second
// breaker of a name gets the backlog "name (2)".
//
// Processes can meet the breakers in different orders. A message therefore only moves to a higher
// number, or two processes would pass it back and forth.

// suffixes is short, because a program may create a breaker for each message. Further breakers share the last
// backlog.
var suffixes = [...]string{"", " (2)", " (3)", " (4)", " (5)", " (6)"}

// Name returns the backlog for a message that b holds. The message is in the backlog current, which may
// be empty. clashes reports that Name had to skip the backlog of another breaker with the same name.
func (s *scheduler) Name(b *breaker.Breaker, current string) (name string, clashes bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	names := namesOf(b)
	names = names[max(slices.Index(names, current), 0):]
	if i := s.indexOfOwn(names, b); i >= 0 {
		return names[i], false
	}
	for i, name := range names {
		if bl := s.byName[name]; bl == nil || !bl.belongsToOther(b) {
			return name, i > 0
		}
	}
	return names[len(names)-1], true
}

// Has reports whether messages wait for b in a backlog.
func (s *scheduler) Has(b request.Breaker) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.indexOfOwn(namesOf(b), b) >= 0
}

// IsInherited reports whether backlog has the name of b, although b has held none of its messages.
// The breaker of another process has then done so.
func (s *scheduler) IsInherited(backlog string, b request.Breaker) bool {
	return slices.Contains(namesOf(b), backlog) && !s.Has(b)
}

// indexOfOwn finds the first of these backlogs that b holds. The caller holds mu.
func (s *scheduler) indexOfOwn(names []string, b request.Breaker) int {
	return slices.IndexFunc(names, func(name string) bool {
		bl := s.byName[name]
		return bl != nil && bl.breaker == b
	})
}

// namesOf returns all names that a backlog of b can have, in rising order.
func namesOf(b request.Breaker) []string {
	base, names := msgrow.Printable(b.Name()), make([]string, len(suffixes))
	for i, suffix := range suffixes {
		names[i] = base + suffix
	}
	return names
}

func isLastName(name string) bool { return strings.HasSuffix(name, suffixes[len(suffixes)-1]) }

// belongsToOther reports whether another breaker than b holds the backlog. An HTTP transport evicts closed
// breakers and creates them again, so b may be the successor of the backlog's breaker. b counts as the successor,
// and inherits the backlog, if two conditions hold. Both breakers are closed, because only a closed one is evicted
// and a new one starts closed. And b was created, or last closed, after the old breaker held its last message.
func (bl *backlog) belongsToOther(b *breaker.Breaker) bool {
	if bl.breaker == nil || bl.breaker == b {
		return false
	}
	areClosed := bl.breaker.State() == breaker.Closed && b.State() == breaker.Closed
	return !areClosed || !b.ClosedAt().After(bl.lastJoin)
}
