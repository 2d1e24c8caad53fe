package edifact

import (
	"bytes"
	"cmp"
	"strconv"
	"strings"
)

// maxRef bounds partners' ids and references, as the standard does.
const maxRef = 35

// envelope parses the headers and trailers of the interchange, its groups and
// its messages.
type envelope struct {
	*scanner
	lenient bool
	in      *Interchange
	refs    map[string]bool // message references seen so far
}

func (e *envelope) read() error {
	if err := e.header(); err != nil {
		return err
	}
	groups, inGroup := 0, 0 // inGroup counts the messages of the open group
	var group *Segment
	for {
		seg, err := e.nextChecked()
		if err != nil {
			return err
		}
		switch seg.Tag {
		case "UNG":
			if group != nil || groups == 0 && len(e.in.Messages) > 0 {
				return seg.Errorf(0, "a group cannot start inside a group or after ungrouped messages")
			}
			groups, inGroup, group = groups+1, 0, &seg
		case "UNE":
			if group == nil {
				return seg.Errorf(0, "UNE without a matching UNG")
			}
			if err := e.checkTrailer(seg, "messages", inGroup, group.Component(5, 1)); err != nil {
				return err
			}
			group = nil
		case "UNH":
			if group == nil && groups > 0 {
				return seg.Errorf(0, "the message is outside of any group")
			}
			if err := e.message(seg); err != nil {
				return err
			}
			inGroup++
		case "UNZ":
			if group != nil {
				return seg.Errorf(0, "the last group has no UNE")
			}
			return e.end(seg, groups)
		default:
			return seg.Errorf(0, "the segment is outside of any message")
		}
	}
}

// header reads UNB.
func (e *envelope) header() error {
	if e.ended() {
		return e.fail(e.at, "the interchange is empty")
	}
	seg, err := e.next()
	if err != nil {
		return err
	}
	if seg.Tag != "UNB" {
		return seg.Errorf(0, "an interchange must begin with UNB, or UNA and UNB")
	}
	in := e.in
	in.Header = seg
	in.Syntax, in.Version = seg.Component(1, 1), seg.Component(1, 2)
	set, known := charsetOf(in.Syntax)
	if !known {
		return seg.Errorf(1, "the syntax is %q, expected UNOA, UNOB, UNOC, UNOW or IATA", shorten(in.Syntax))
	}
	if len(in.Version) != 1 || in.Version < "1" || in.Version > "4" {
		return seg.Errorf(1, "the syntax version is %q, expected 1 to 4", shorten(in.Version))
	}
	e.declare(set, in.Version)
	if err := e.checkCharacters(seg); err != nil {
		return err
	}
	seg.set = e.set
	in.Header = seg
	in.Sender, in.SenderQualifier = seg.Component(2, 1), seg.Component(2, 2)
	in.Recipient, in.RecipientQualifier = seg.Component(3, 1), seg.Component(3, 2)
	in.ControlRef = seg.Component(5, 1)
	return cmp.Or(
		checkRef(seg, 2, "sender", in.Sender),
		checkRef(seg, 3, "recipient", in.Recipient),
		checkRef(seg, 5, "control reference", in.ControlRef),
	)
}

// message reads the message that starts with unh.
func (e *envelope) message(unh Segment) error {
	m := Message{
		Ref: unh.Component(1, 1), Header: unh,
		Type: unh.Component(2, 1), Version: unh.Component(2, 2), Release: unh.Component(2, 3),
	}
	if err := cmp.Or(checkRef(unh, 1, "message reference", m.Ref), checkRef(unh, 2, "message type", m.Type)); err != nil {
		return err
	}
	if e.refs[m.Ref] {
		return unh.Errorf(1, "another message of the interchange has the reference %q", shorten(m.Ref))
	}
	e.refs[m.Ref] = true
	for {
		seg, err := e.nextChecked()
		if err != nil {
			return err
		}
		switch seg.Tag {
		case "UNT":
			m.Raw, m.Header.set = e.data[unh.Offset:e.at], e.set // lenient parsing may have changed the charset
			e.in.Messages = append(e.in.Messages, m)
			return e.checkTrailer(seg, "segments", len(m.Segments)+2, m.Ref)
		case "UNA", "UNB", "UNG", "UNH", "UNE", "UNZ":
			return seg.Errorf(0, "message %q has no UNT", shorten(m.Ref))
		}
		m.Segments = append(m.Segments, seg)
	}
}

// end validates UNZ and checks that no data follows it.
func (e *envelope) end(unz Segment, groups int) error {
	if len(e.in.Messages) == 0 {
		return unz.Errorf(0, "there is no message in the interchange")
	}
	what, n := "messages", len(e.in.Messages)
	if groups > 0 {
		what, n = "groups", groups
	}
	if err := e.checkTrailer(unz, what, n, e.in.ControlRef); err != nil {
		return err
	}
	switch {
	case e.ended():
		return nil
	case bytes.HasPrefix(e.data[e.at:], []byte("UNA")), bytes.HasPrefix(e.data[e.at:], []byte("UNB")):
		return &Error{Offset: e.at, Text: "a second interchange begins after the first: send one at a time"}
	default:
		return &Error{Offset: e.at, Text: "unexpected data after the end of the interchange"}
	}
}

// checkTrailer compares a trailer's count and reference with the actual values.
func (e *envelope) checkTrailer(seg Segment, what string, n int, ref string) error {
	if declared := seg.Component(2, 1); declared != ref {
		return seg.Errorf(2, "its reference is %q, but the header has %q", shorten(declared), shorten(ref))
	}
	declared, err := strconv.Atoi(seg.Component(1, 1))
	if err != nil || declared < 0 {
		return seg.Errorf(1, "invalid number of %s: %q", what, shorten(seg.Component(1, 1)))
	}
	if declared == n {
		return nil
	}
	problem := seg.Errorf(1, "declares %d %s, found %d", declared, what, n)
	if e.lenient && seg.Tag == "UNT" {
		e.in.Warnings = append(e.in.Warnings, problem)
		return nil
	}
	return problem
}

// nextChecked returns the next segment after validating its characters.
func (e *envelope) nextChecked() (Segment, error) {
	seg, err := e.next()
	if err != nil {
		return seg, err
	}
	if err := e.checkCharacters(seg); err != nil {
		return seg, err
	}
	seg.set = e.set // lenient parsing may have changed the charset
	return seg, nil
}

// checkCharacters validates a segment's characters. At the first non-ASCII
// byte, a lenient parser switches from ASCII to UTF-8 or ISO 8859-1. Text is
// almost never valid UTF-8 by accident.
func (e *envelope) checkCharacters(seg Segment) error {
	problem := e.check(seg)
	if problem == nil {
		return nil
	}
	if !e.lenient || e.set != ascii {
		return problem
	}
	e.set = latin1
	if isUTF8(e.data) {
		e.set = utf8Text
	}
	if err := e.check(seg); err != nil {
		return err
	}
	e.in.Warnings = append(e.in.Warnings, problem)
	return nil
}

// checkRef validates an ID or a reference.
func checkRef(seg Segment, element int, what, value string) error {
	switch {
	case strings.TrimSpace(value) == "":
		return seg.Errorf(element, "the %s is missing", what)
	case len(value) > maxRef:
		return seg.Errorf(element, "the %s has %d bytes, it must have %d at most", what, len(value), maxRef)
	}
	return nil
}

func quote(text string) string { return strconv.Quote(shorten(text)) }
