package lines

import (
	"slices"
	"strings"

	"github.com/semel-go/semel/breaker"
	"github.com/semel-go/semel/internal/msgrow"
	"github.com/semel-go/semel/internal/provider/request"
)

// A line has the name of its breaker. But two transports may both name their breakers after an
// account, and in one line the outage of one provider would hold up the other. So the second
// breaker of a name gets the line "name (2)".
//
// Processes can meet the breakers in different orders. A message therefore only moves to a higher
// number, or two processes would pass it back and forth.

// suffixes is short, because a program may create a breaker for each message. Further breakers share the last line.
var suffixes = [...]string{"", " (2)", " (3)", " (4)", " (5)", " (6)"}

// Name returns the line for a message that b holds. The message is in the line current, which may
// be empty. clashes reports that Name had to skip the line of another breaker with the same name.
func (s *scheduler) Name(b *breaker.Breaker, current string) (name string, clashes bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	names := namesOf(b)
	names = names[max(slices.Index(names, current), 0):]
	if i := s.indexOfOwn(names, b); i >= 0 {
		return names[i], false
	}
	for i, name := range names {
		if l := s.byName[name]; l == nil || !l.belongsToOther(b) {
			return name, i > 0
		}
	}
	return names[len(names)-1], true
}

// Has reports whether messages wait for b in a line.
func (s *scheduler) Has(b request.Breaker) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.indexOfOwn(namesOf(b), b) >= 0
}

// IsInherited reports whether line has the name of b, although b has held none of its messages.
// The breaker of another process has then done so.
func (s *scheduler) IsInherited(line string, b request.Breaker) bool {
	return slices.Contains(namesOf(b), line) && !s.Has(b)
}

// indexOfOwn finds the first of these lines that b holds. The caller holds mu.
func (s *scheduler) indexOfOwn(names []string, b request.Breaker) int {
	return slices.IndexFunc(names, func(name string) bool {
		l := s.byName[name]
		return l != nil && l.breaker == b
	})
}

// namesOf returns all names that a line of b can have, in rising order.
func namesOf(b request.Breaker) []string {
	base, names := msgrow.Printable(b.Name()), make([]string, len(suffixes))
	for i, suffix := range suffixes {
		names[i] = base + suffix
	}
	return names
}

func isLastName(name string) bool { return strings.HasSuffix(name, suffixes[len(suffixes)-1]) }

// belongsToOther reports whether another breaker than b holds the line. An HTTP transport evicts closed
// breakers and creates them again, so b may be the successor of the line's breaker. b counts as the successor,
// and inherits the line, if two conditions hold. Both breakers are closed, because only a closed one is evicted
// and a new one starts closed. And b was created, or last closed, after the old breaker held its last message.
func (l *line) belongsToOther(b *breaker.Breaker) bool {
	if l.breaker == nil || l.breaker == b {
		return false
	}
	areClosed := l.breaker.State() == breaker.Closed && b.State() == breaker.Closed
	return !areClosed || !b.ClosedAt().After(l.lastJoin)
}
