package goal

import (
	"cmp"
	"fmt"
	"strings"
)

// Summary collects the verdicts of a run. Its zero value is ready, and it is not safe for concurrent use.
type Summary struct {
	met int

	// A benchmark's name is in at most one of these lists.
	knownMisses, otherMisses, broken []string
}

// Judge records the value of a benchmark, and returns the verdict for its line.
func (s *Summary) Judge(name string, g Goal, value float64) string {
	switch {
	case !g.reaches(value, g.floor()):
		s.broken = append(s.broken, name)
	case g.bound == 0:
		// The benchmark has no goal to meet or miss.
	case g.reaches(value, g.bound):
		s.met++
	case g.figure != 0 && !g.reaches(g.figure, g.bound):
		s.knownMisses = append(s.knownMisses, name)
	default:
		s.otherMisses = append(s.otherMisses, name)
	}
	return g.verdict(value)
}

// String returns the closing lines of a run, with the most serious one last.
func (s *Summary) String() string {
	list := func(names []string) string { return cmp.Or(strings.Join(names, ", "), "none") }
	return fmt.Sprintf("# goals met: %d\n# goals missed, as published: %s\n# other goals missed: %s\n# floors broken: %s",
		s.met, list(s.knownMisses), list(s.otherMisses), list(s.broken))
}
