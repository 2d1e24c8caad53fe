package display

import (
	"strings"
	"sync"
)

// The type of a message may contain an id, so there can be any number of types. A [TypeLog] therefore
// bounds the number and the size of those that it remembers.
const (
	maxLoggedTypes = 200
	maxTypeBytes   = 200
)

// TypeLog lets a caller log only the first message of each type. Its zero value is ready to use.
// It is safe for concurrent use.
type TypeLog struct {
	mu   sync.Mutex // guards seen
	seen map[string]bool
}

// First reports whether a type is new, and returns its text for the log. For the first type beyond
// maxLoggedTypes, the text says that further types are not logged. No type is new after that.
func (l *TypeLog) First(kind string) (text string, isFirst bool) {
	kind = Cut(kind, maxTypeBytes)
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.seen[kind] || len(l.seen) > maxLoggedTypes {
		return "", false
	}
	if l.seen == nil {
		l.seen = make(map[string]bool)
	}
	kind = strings.Clone(kind) // the caller may reuse its memory, and a shortened kind would keep its whole text
	l.seen[kind] = true
	if len(l.seen) > maxLoggedTypes {
		return "(further types are not logged)", true
	}
	return kind, true
}
