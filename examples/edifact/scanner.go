package edifact

import (
	"bytes"
	"strings"
)

// maxSegments limits the resources spent on one interchange.
const maxSegments = 500_000

// scanner splits an interchange into segments.
type scanner struct {
	data []byte
	// at is the offset of the next segment, or of the line breaks before it.
	at int
	// number is the number of the segment that was read last.
	number     int
	marks      separators
	repetition byte // repetition separator, used only by syntax version 4
	set        charset
}

func newScanner(data []byte) (*scanner, error) {
	// The scanner assumes Latin-1 until it has read UNB.
	s := &scanner{data: data, set: latin1}
	if bytes.Contains(data[:min(len(data), 4)], []byte{0}) {
		return nil, &Error{Text: "the interchange is UTF-16, UTF-32 or binary: save it as UTF-8 or ISO 8859-1"}
	}
	s.at = len(data) - len(bytes.TrimPrefix(data, []byte("\ufeff")))
	s.skip()
	marks, repetition, size, err := readSeparators(data[s.at:])
	if err != nil {
		return nil, &Error{Tag: "UNA", Offset: s.at, Text: err.Error()}
	}
	s.marks, s.repetition = marks, repetition
	s.at += size
	return s, nil
}

// declare applies the character set and syntax version from UNB.
func (s *scanner) declare(set charset, version string) {
	s.set = set
	if set == latin1 && isUTF8(s.data) { // editors change the encoding and leave UNOC in the header
		s.set = utf8Text
	}
	if version >= "4" {
		s.marks.repetition = s.repetition
	}
}

// skip passes over white space and the end-of-file mark of DOS.
func (s *scanner) skip() {
	for s.at < len(s.data) && strings.IndexByte("\r\n \t\x1a", s.data[s.at]) >= 0 {
		s.at++
	}
}

// ended reports whether the input is exhausted.
func (s *scanner) ended() bool {
	s.skip()
	return s.at >= len(s.data)
}

// next returns the next segment.
func (s *scanner) next() (Segment, error) {
	if s.ended() {
		return Segment{}, s.fail(s.at, "the interchange is truncated: there is no UNZ")
	}
	s.number++
	if s.number > maxSegments {
		return Segment{}, s.fail(s.at, "too many segments")
	}
	begin, released := s.at, false
	for i := begin; i < len(s.data); i++ {
		switch b := s.data[i]; {
		case isLineBreak(b):
		case released:
			released = false
		case b == s.marks.release && b != 0:
			released = true
		case b == s.marks.repetition && b != 0:
			return Segment{}, s.fail(i, "repeated elements are not supported")
		case b == s.marks.terminator:
			s.at = i + 1
			return s.segment(begin, i)
		}
	}
	return Segment{}, s.fail(begin, "the segment has no terminator: the interchange is truncated, or its separators do not match UNA")
}

func (s *scanner) segment(begin, end int) (Segment, error) {
	seg := Segment{Number: s.number, Offset: begin, raw: s.data[begin:end], marks: s.marks, set: s.set}
	tag := seg.Component(0, 1)
	if len(tag) != 3 || strings.ContainsFunc(tag, func(r rune) bool { return r > 0x7f || !isAlphanumeric(byte(r)) }) {
		return seg, s.fail(begin, "a segment must begin with a tag of three letters, not with "+quote(tag))
	}
	seg.Tag = tag
	return seg, nil
}

// check returns an error if the segment has a character outside the character
// set.
func (s *scanner) check(seg Segment) *Error {
	at := s.set.indexInvalid(seg.raw)
	if at < 0 {
		return nil
	}
	element := 0
	seg.walk(func(e, _, here int, _ byte) bool {
		if here <= at {
			element = e
		}
		return here <= at
	})
	err := seg.Errorf(0, "byte 0x%02x is not allowed in the interchange's syntax: %s", seg.raw[at], s.set.cause(seg.raw[at]))
	err.Element, err.Offset = element, seg.Offset+at
	return err
}

// fail returns an error for a segment that could not be scanned.
func (s *scanner) fail(at int, text string) *Error {
	return &Error{Segment: s.number, Offset: at, Text: text}
}
