package edifact

import (
	"fmt"
	"strings"
)

// Error is a problem at a position in an interchange.
type Error struct {
	// Segment is the segment's number, starting at 1 for UNB, and Tag is its
	// tag. Segment is 0 for an error outside any segment.
	Segment int
	Tag     string

	// Element is the position in the segment, starting at 1. It is 0 for the
	// whole segment.
	Element int

	// Offset is the zero-based byte offset in the interchange.
	Offset int

	// Text describes the problem.
	Text string
}

func (e *Error) Error() string {
	var where strings.Builder
	if e.Segment > 0 {
		fmt.Fprintf(&where, "segment %d", e.Segment)
		if e.Tag != "" {
			fmt.Fprintf(&where, " (%s)", e.Tag)
		}
		if e.Element > 0 {
			fmt.Fprintf(&where, ", element %d", e.Element)
		}
		where.WriteString(", ")
	}
	fmt.Fprintf(&where, "byte %d: %s", e.Offset, e.Text)
	return where.String()
}
