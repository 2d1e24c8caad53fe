package edifact

import (
	"fmt"
	"strings"
)

// Segment is one segment. Elements and their components are counted from 1.
type Segment struct {
	Tag string

	// Number is the position in the interchange, starting at 1 for UNB. UNA is
	// not counted.
	Number int

	// Offset is the byte offset of the segment in the interchange.
	Offset int

	// raw holds the segment without its terminator.
	raw   []byte
	marks separators
	set   charset
}

// Component returns a component of an element: "EA" of QTY+47:1020:EA is
// Component(1, 3). It is empty if there is none. An element that is not composite has
// one component.
func (s Segment) Component(element, component int) string {
	var data []byte
	s.walk(func(e, c, _ int, b byte) bool {
		if e == element && c == component && b != 0 {
			data = append(data, b)
		}
		return e <= element
	})
	return s.set.text(data)
}

// Components returns all components of an element, without empty ones at its end.
func (s Segment) Components(element int) (all []string) {
	var data []byte
	at := 1
	s.walk(func(e, c, _ int, b byte) bool {
		if e != element {
			return e < element
		}
		if c != at {
			all, data, at = append(all, s.set.text(data)), nil, c
		}
		if b != 0 {
			data = append(data, b)
		}
		return true
	})
	all = append(all, s.set.text(data))
	for len(all) > 0 && all[len(all)-1] == "" {
		all = all[:len(all)-1]
	}
	return all
}

// Elements returns the number of elements.
func (s Segment) Elements() (n int) {
	s.walk(func(e, _, _ int, _ byte) bool {
		n = e
		return true
	})
	return n
}

// Decimal returns a numeric component with its decimal mark normalized to a
// point. It returns an error if the component is not a number.
func (s Segment) Decimal(element, component int) (string, error) {
	const limit = 35 // longest number in the EDIFACT directories
	text := s.Component(element, component)
	number := strings.NewReplacer(",", ".", string(s.marks.decimal), ".").Replace(text)
	whole, fraction, hasPoint := strings.Cut(strings.TrimPrefix(number, "-"), ".")
	if len(text) > limit || !isDigits(whole) || hasPoint && !isDigits(fraction) {
		return "", s.Errorf(element, "%q is not a number", shorten(text))
	}
	return number, nil
}

// PriceBasis returns the quantity that the price of a PRI segment is for: "100" of
// PRI+AAA:12.50:::100. It is empty if the segment states none. A basis that is not a
// positive number is an error.
func (s Segment) PriceBasis() (string, error) {
	text := s.Component(1, 5)
	if text == "" {
		return "", nil
	}
	basis, err := s.Decimal(1, 5)
	if err != nil || basis[0] == '-' || strings.Trim(basis, "0.") == "" {
		return "", s.Errorf(1, "the price basis is %s, it must be a positive number", quote(text))
	}
	return basis, nil
}

// Errorf returns an error at an element, or at the whole segment if element is
// 0.
func (s Segment) Errorf(element int, format string, args ...any) *Error {
	offset := s.Offset
	if element > 0 {
		found := 0
		s.walk(func(e, _, at int, _ byte) bool {
			if e > found {
				found, offset = e, s.Offset+at
			}
			return e < element
		})
	}
	return &Error{Segment: s.Number, Tag: s.Tag, Element: element, Offset: offset, Text: fmt.Sprintf(format, args...)}
}

// walk calls visit for each data byte with its element, component and offset.
// Element 0 is the tag. The start of an element or component is reported as
// byte 0, which is never data. The walk stops when visit returns false.
func (s Segment) walk(visit func(element, component, at int, b byte) bool) {
	element, component, released := 0, 1, false
	if !visit(element, component, 0, 0) {
		return
	}
	for i, b := range s.raw {
		data := byte(0)
		at := i
		switch {
		case isLineBreak(b):
			continue
		case released:
			data, released = b, false
		case b == s.marks.release && b != 0:
			released = true
			continue
		case b == s.marks.element:
			element, component, at = element+1, 1, i+1
		case b == s.marks.component:
			component, at = component+1, i+1
		default:
			data = b
		}
		if !visit(element, component, at, data) {
			return
		}
	}
}

func isDigits(text string) bool {
	return text != "" && strings.Trim(text, "0123456789") == ""
}

// shorten cuts a value for an error.
func shorten(text string) string {
	const limit = 20
	if runes := []rune(text); len(runes) > limit {
		return string(runes[:limit]) + "..."
	}
	return text
}
