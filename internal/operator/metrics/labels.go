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

// Labels bounds the values of one label. An admitted value stays admitted, so that a
// counter never moves between series. The zero value is ready. It is safe for concurrent use.
type Labels struct {
	// mu guards admitted.
	mu       sync.Mutex
	admitted map[string]bool
}

// Of returns the [Text] of value, or [Others].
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

// Text returns valid UTF-8 of at most 255 bytes. One invalid text would fail a whole export.
func Text(value string) string {
	if len(value) > maxText {
		value = strings.Clone(value[:maxText]) // releases the long text
	}
	return strings.ToValidUTF8(value, "?")
}
