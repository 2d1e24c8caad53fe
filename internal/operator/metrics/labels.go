package metrics

import (
	"strings"
	"sync"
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
	admitted map[string]bool
}

// Of returns the [Text] of value. If [MaxLabels] other values were admitted before, it returns [Others].
func (l *Labels) Of(value string) string {
	value = Text(value)
	l.mu.Lock()
	defer l.mu.Unlock()
	switch {
	case l.admitted[value]:
		return value
	case len(l.admitted) == MaxLabels:
		return Others
	case l.admitted == nil:
		l.admitted = make(map[string]bool)
	}
	l.admitted[value] = true
	return value
}

// Text turns value into valid UTF-8 of at most 255 bytes, because one invalid label would fail a whole export.
func Text(value string) string {
	if len(value) > maxText {
		value = strings.Clone(value[:maxText]) // a copy, so that the label does not keep the long text in memory
	}
	return strings.ToValidUTF8(value, "?")
}
