// Package edifact parses UN/EDIFACT interchanges (ISO 9735, syntax versions 1
// to 4). It validates the envelope's counts and references. Errors name the
// segment, element and byte.
//
// It does not interpret messages. Components are accessed by position, numbered
// as in the EDIFACT directories:
//
//	for _, s := range message.Segments {
//		if s.Tag == "QTY" && s.Component(1, 1) == "21" { // QTY+21:288'
//			quantity, err := s.Decimal(1, 2)
//
// Line breaks are ignored everywhere, and text is returned as UTF-8.
// Concatenated, interactive and encrypted interchanges are not supported, nor
// are repeated elements (syntax version 4).
//
// A UTF-8 byte order mark is skipped. An interchange that declares UNOC and is valid
// UTF-8 is read as UTF-8. UTF-16 is refused.
package edifact

// Interchange is one transmission between partners, from UNB to UNZ.
type Interchange struct {
	// Syntax names the character set, such as UNOA or UNOC. Version is the
	// syntax version.
	Syntax, Version string

	// Sender and Recipient are the partners' IDs. The optional qualifier names
	// the ID scheme, such as 14 for GS1.
	Sender, SenderQualifier       string
	Recipient, RecipientQualifier string

	// ControlRef is unique among the interchanges of the sender to this recipient.
	ControlRef string

	// Header is the complete UNB segment.
	Header Segment

	// Messages holds at least one message, in input order.
	Messages []Message

	// Warnings lists the problems that a lenient [Parser] accepted.
	Warnings []*Error
}

// Message is one message, UNH to UNT.
type Message struct {
	// Ref is its reference, unique in the interchange.
	Ref string

	// Type, Version and Release are, for example, ORDERS, D and 96A.
	Type, Version, Release string

	// Segments are those between UNH and UNT.
	Segments []Segment

	// Header is the complete UNH segment.
	Header Segment

	// Raw holds the original bytes from UNH to UNT, in the interchange's
	// encoding. It aliases the parsed data.
	Raw []byte
}

// Text returns Raw converted to UTF-8.
func (m Message) Text() string { return m.Header.set.text(m.Raw) }

// ParseHeader parses only the UNB segment. It identifies an interchange even if
// the rest is invalid.
func ParseHeader(data []byte) (*Interchange, error) {
	scan, err := newScanner(data)
	if err != nil {
		return nil, err
	}
	e := envelope{scanner: scan, lenient: true, in: &Interchange{}}
	if err := e.header(); err != nil {
		return nil, err
	}
	return e.in, nil
}

// Parser reads interchanges. The zero value is strict.
type Parser struct {
	// Lenient turns two errors into warnings: a wrong segment count in UNT, and
	// non-ASCII characters under UNOA or UNOB. Such text is read as UTF-8 if
	// the whole interchange is valid UTF-8, otherwise as ISO 8859-1.
	Lenient bool

	// MaxBytes bounds an interchange. Defaults to 16 MB.
	MaxBytes int
}

// Parse reads one interchange strictly. Errors are an [*Error]. The data must not be
// changed afterwards.
func Parse(data []byte) (*Interchange, error) { return Parser{}.Parse(data) }

// Parse reads one interchange. Errors are an [*Error]. The data must not be changed
// afterwards.
func (p Parser) Parse(data []byte) (*Interchange, error) {
	limit := p.MaxBytes
	if limit == 0 {
		limit = 16 << 20
	}
	if len(data) > limit {
		return nil, &Error{Offset: limit, Text: "the interchange exceeds the size limit"}
	}
	scan, err := newScanner(data)
	if err != nil {
		return nil, err
	}
	e := envelope{scanner: scan, lenient: p.Lenient, in: &Interchange{}, refs: make(map[string]bool)}
	if err := e.read(); err != nil {
		return nil, err
	}
	return e.in, nil
}
