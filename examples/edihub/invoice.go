package main

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/semel-go/semel/examples/edifact"
)

// document is the canonical form of an interchange. It is independent of the
// sender's delimiters, decimal mark and qualifiers.
type document struct {
	Interchange string    `json:"interchange"`
	Sender      string    `json:"sender"`
	Recipient   string    `json:"recipient"`
	Invoices    []invoice `json:"invoices"`
}

// invoice is one INVOIC message. Numbers stay strings to avoid floating-point
// rounding.
type invoice struct {
	Number   string        `json:"number"`
	Type     string        `json:"type,omitempty"` // the code of BGM unless it is 380, an invoice; 381 is a credit note
	Date     string        `json:"date"`
	Buyer    party         `json:"buyer"`
	Seller   party         `json:"seller"`
	Currency string        `json:"currency,omitempty"`
	Lines    []invoiceLine `json:"lines"`
	Total    string        `json:"total"`
}

type party struct {
	ID   string `json:"id,omitempty"`
	Name string `json:"name,omitempty"`
}

type invoiceLine struct {
	Number      string `json:"number"`
	Item        string `json:"item"`
	Description string `json:"description,omitempty"`
	Quantity    string `json:"quantity"`
	Unit        string `json:"unit,omitempty"`
	Price       string `json:"price,omitempty"`
	PriceBasis  string `json:"price_basis,omitempty"` // the quantity that Price is for; empty means 1
	PriceUnit   string `json:"price_unit,omitempty"`
	Amount      string `json:"amount,omitempty"`
}

// canonical converts an interchange to a document. Its errors name the segment.
// It accepts undeclared non-ASCII letters, which are common. It refuses a wrong
// segment count, because segments may have been lost.
func canonical(raw []byte) (*document, error) {
	in, err := edifact.Parser{Lenient: true}.Parse(raw)
	if err != nil {
		return nil, err
	}
	for _, warning := range in.Warnings {
		if warning.Tag == "UNT" {
			return nil, warning
		}
	}
	d := &document{Interchange: in.ControlRef, Sender: in.Sender, Recipient: in.Recipient}
	for _, m := range in.Messages {
		if m.Type != "INVOIC" {
			return nil, m.Header.Errorf(2, "a message of type %q is not an invoice", m.Type)
		}
		i, err := readInvoice(m)
		if err != nil {
			return nil, err
		}
		d.Invoices = append(d.Invoices, *i)
	}
	return d, nil
}

// section is the header of a message, one of its lines, or its summary.
type section []edifact.Segment

func split(m edifact.Message) (header section, lines []section, summary section) {
	current := &header
	for _, s := range m.Segments {
		switch s.Tag {
		case "LIN":
			lines = append(lines, nil)
			current = &lines[len(lines)-1]
		case "UNS":
			current = &summary
		}
		*current = append(*current, s)
	}
	return header, lines, summary
}

// find returns the first segment with the tag and the most preferred qualifier.
// The qualifier "" matches any. Without a match, all components of the result are empty.
func (sec section) find(tag string, preferred ...string) edifact.Segment {
	for _, qualifier := range preferred {
		for _, s := range sec {
			if s.Tag == tag && (qualifier == "" || s.Component(1, 1) == qualifier) {
				return s
			}
		}
	}
	return edifact.Segment{}
}

// readInvoice reads a message. Senders use different qualifiers for the same fact.
func readInvoice(m edifact.Message) (*invoice, error) {
	header, lines, summary := split(m)
	bgm := header.find("BGM", "")
	i := &invoice{
		Number:   bgm.Component(2, 1),
		Buyer:    readParty(header.find("NAD", "BY", "IV")),       // buyer, invoicee
		Seller:   readParty(header.find("NAD", "SE", "SU", "II")), // seller, supplier, issuer
		Currency: section(m.Segments).find("CUX", "").Component(1, 2),
	}
	if code := bgm.Component(1, 1); code != "380" {
		i.Type = code
	}
	var err error
	if date := header.find("DTM", "3", "137"); date.Tag != "" {
		i.Date, err = readDate(date)
		if err != nil {
			return nil, err
		}
	}
	for _, sec := range lines {
		line, err := readLine(sec)
		if err != nil {
			return nil, err
		}
		i.Lines = append(i.Lines, line)
	}
	if summary == nil && len(lines) > 0 { // without UNS, the totals follow the last line
		summary = lines[len(lines)-1]
	}
	i.Total, err = readTotal(slices.Concat(summary, header))
	if err != nil {
		return nil, err
	}
	return i, i.check(m.Header)
}

func readLine(sec section) (invoiceLine, error) {
	quantity, price := sec.find("QTY", "47"), sec.find("PRI", "AAA", "INV", "") // the net price first
	line := invoiceLine{
		Number: sec[0].Component(1, 1), Item: sec[0].Component(3, 1),
		Unit: quantity.Component(1, 3), PriceUnit: price.Component(1, 6),
	}
	var description []string
	for _, s := range sec {
		if text := s.Component(3, 4) + s.Component(3, 5); s.Tag == "IMD" && text != "" {
			description = append(description, text)
		}
	}
	line.Description = strings.Join(description, " ")
	var errs [4]error
	line.Quantity, errs[0] = readNumber(quantity)
	line.Amount, errs[1] = readNumber(sec.find("MOA", "203", "66"))
	line.Price, errs[2] = readNumber(price)
	line.PriceBasis, errs[3] = price.PriceBasis()
	return line, cmp.Or(errs[:]...)
}

func readTotal(sec section) (string, error) {
	totals := []string{"77", "39", "86", "128"}
	if sec.find("MOA", "113").Tag == "" { // without a prepayment, the amount due is the total
		totals = append(totals, "9")
	}
	return readNumber(sec.find("MOA", totals...))
}

// readNumber returns the number after the qualifier, or "" for a missing segment.
func readNumber(s edifact.Segment) (string, error) {
	if s.Tag == "" {
		return "", nil
	}
	return s.Decimal(1, 2)
}

// check reports a missing required field at the message's UNH segment.
func (i *invoice) check(unh edifact.Segment) error {
	switch {
	case i.Number == "":
		return unh.Errorf(0, "the message has no invoice number (BGM)")
	case i.Date == "":
		return unh.Errorf(0, "the message has no invoice date (DTM+3 or DTM+137)")
	case len(i.Lines) == 0:
		return unh.Errorf(0, "the message has no lines (LIN)")
	case i.Total == "":
		return unh.Errorf(0, "the message has no total (MOA+77, 39, 86 or 128; MOA+9 counts only without a prepayment, MOA+113)")
	}
	for _, line := range i.Lines {
		if line.Quantity == "" {
			return unh.Errorf(0, "line %q of the message has no invoiced quantity (QTY+47)", line.Number)
		}
	}
	return nil
}

func readParty(s edifact.Segment) party {
	p := party{ID: s.Component(2, 1), Name: s.Component(4, 1)}
	if p.Name == "" {
		p.Name = s.Component(3, 1) // unstructured
	}
	return p
}

// readDate reads a date of format 102 or 203.
func readDate(s edifact.Segment) (string, error) {
	layout, ok := map[string]string{"102": "20060102", "203": "200601021504"}[s.Component(1, 3)]
	date, err := time.Parse(layout, s.Component(1, 2))
	if !ok || err != nil {
		return "", s.Errorf(1, "invalid date %.40q for format %.10q", s.Component(1, 2), s.Component(1, 3))
	}
	return date.Format(time.DateOnly), nil
}
