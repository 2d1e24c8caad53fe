package display

import (
	"strings"
	"sync"
)

// A type may contain an id, so a [TypeLog] bounds their number and their size.
const (
	maxLoggedTypes = 200
	maxTypeBytes   = 200
)

// TypeLog chooses the first message of each type for the log. Its zero value is ready to use.
// It is safe for concurrent use.
type TypeLog struct {
	mu   sync.Mutex // guards seen
	seen map[string]bool
}

// First reports whether a type is new, and returns its text for the log. One last text stands for all types beyond the bound.
func (l *TypeLog) First(kind string) (text string, isFirst bool) {
	kind = kind[:min(len(kind), maxTypeBytes)]
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.seen[kind] || len(l.seen) > maxLoggedTypes {
		return "", false
	}
	if l.seen == nil {
		l.seen = make(map[string]bool)
	}
	l.seen[strings.Clone(kind)] = true
	if len(l.seen) > maxLoggedTypes {
		return "(further types are not logged)", true
	}
	return kind, true
}
