package metrics

import (
	"strings"
	"sync"

	"github.com/semel-go/semel/internal/display"
)

const (
	// MaxLabels is the number of values that one [Labels] admits.
	MaxLabels = 200

	// Others replaces all further values. Package httpbreaker uses the same name.
	Others = "(others)"

	maxText = 255
)

// Labels bounds the number of values of one label, because each value makes a series of its own. An admitted
// value stays admitted, so that a counter never moves between series. The zero value is ready. It is safe for
// concurrent use.
type Labels struct {
	// mu guards admitted.
	mu       sync.Mutex
	admitted map[string]string // each value, mapped to the copy that Of returns
}

// Of returns the [Text] of value. If [MaxLabels] other values were admitted before, it returns [Others].
func (l *Labels) Of(value string) string {
	value = shorten(value)
	l.mu.Lock()
	defer l.mu.Unlock()
	switch kept, isAdmitted := l.admitted[value]; {
	case isAdmitted:
		return kept
	case len(l.admitted) == MaxLabels:
		return Others
	case l.admitted == nil:
		l.admitted = make(map[string]string)
	}
	value = strings.Clone(value)
	l.admitted[value] = value
	return value
}

// Text turns value into valid UTF-8 of at most 255 bytes, because one invalid label would fail a whole export.
// It returns a copy, because the caller may reuse the memory of value before that export.
func Text(value string) string { return strings.Clone(shorten(value)) }

func shorten(value string) string { return strings.ToValidUTF8(display.Cut(value, maxText), "?") }
