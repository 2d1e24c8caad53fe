package main

import (
	"cmp"
	"errors"
	"fmt"
	"math/big"
	"slices"

	"github.com/semel-go/semel/examples/edifact"
)

// order is the content of one ORDERS message.
type order struct {
	// ID is derived from the partner and the number, so a resent order keeps it.
	ID string
	// Number is the partner's own number for the order.
	Number   string
	Currency string
	Total    *big.Rat
	Lines    int
	Raw      string
}

// reader reads an ORDERS message.
type reader struct {
	order
	line     *line // the current line
	problems findings
}

// line is one line of an order.
type line struct {
	segment         edifact.Segment
	quantity, price *big.Rat
	unit, priceUnit string
	// invalid means that the line already has an error. Its missing values are then not reported.
	invalid bool
}

// readOrder reads a partner's ORDERS message. The error lists the problems with
// their segments and positions.
func readOrder(partner string, m edifact.Message) (order, error) {
	if m.Type != "ORDERS" {
		return order{}, m.Header.Errorf(2, "message type is %.10q, expected ORDERS", m.Type)
	}
	r := reader{order: order{Total: new(big.Rat), Raw: m.Text()}}
	for _, s := range m.Segments {
		r.read(s)
	}
	r.endLine()
	if r.Number == "" || len(r.Number) > 35 {
		r.problems.add(m.Header.Errorf(0, "the message has no order number of 1 to 35 characters (BGM)"))
	}
	if r.Lines == 0 {
		r.problems.add(m.Header.Errorf(0, "the message has no line (LIN)"))
	}
	r.Currency = cmp.Or(r.Currency, "EUR")
	r.ID = "ORD-" + partner + "-" + r.Number
	return r.order, r.problems.err()
}

func (r *reader) read(s edifact.Segment) {
	qualifier := s.Component(1, 1)
	switch {
	case s.Tag == "BGM":
		r.Number = s.Component(2, 1)
	case s.Tag == "CUX" && (qualifier == "2" || r.Currency == ""):
		currency := s.Component(1, 2)
		if r.Currency != "" && r.Currency != currency {
			r.problems.add(s.Errorf(1, "the order has two currencies, %.10q and %.10q", r.Currency, currency))
		}
		r.Currency = currency
	case s.Tag == "LIN":
		r.endLine()
		r.Lines++
		r.line = &line{segment: s}
	case s.Tag == "QTY" && qualifier == "21" && r.line != nil: // ordered
		r.refuseSecond(s, r.line.quantity)
		r.line.quantity, r.line.unit = r.decimal(s), s.Component(1, 3)
	case s.Tag == "PRI" && qualifier == "AAA" && r.line != nil: // net
		r.refuseSecond(s, r.line.price)
		r.line.price, r.line.priceUnit = r.unitPrice(s), s.Component(1, 6)
	case s.Tag == "UNS": // the summary section follows
		r.endLine()
	case s.Tag == "CNT" && qualifier == "2" && s.Component(1, 2) != fmt.Sprint(r.Lines):
		r.problems.add(s.Errorf(1, "declares %.10q lines, found %d", s.Component(1, 2), r.Lines))
	}
}

// endLine adds the line to the order.
func (r *reader) endLine() {
	l := r.line
	r.line = nil
	switch {
	case l == nil || l.invalid:
	case l.quantity == nil:
		r.problems.add(l.segment.Errorf(0, "the line has no quantity (QTY+21)"))
	case l.price == nil:
		r.problems.add(l.segment.Errorf(0, "the line has no price (PRI+AAA)"))
	case !sameUnit(l.unit, l.priceUnit):
		r.problems.add(l.segment.Errorf(0, "the quantity is in %.10q and the price is per %.10q: use one unit", cmp.Or(l.unit, "PCE"), l.priceUnit))
	default:
		r.Total.Add(r.Total, new(big.Rat).Mul(l.quantity, l.price))
	}
}

// sameUnit reports whether a price applies to a quantity. A quantity without a unit
// counts pieces.
func sameUnit(ofQuantity, ofPrice string) bool {
	pieces := []string{"", "PCE", "EA", "C62", "H87"}
	return ofPrice == "" || ofPrice == ofQuantity || slices.Contains(pieces, ofQuantity) && slices.Contains(pieces, ofPrice)
}

// refuseSecond refuses a value that the line already has: the total would be a guess.
func (r *reader) refuseSecond(s edifact.Segment, first *big.Rat) {
	if first != nil {
		r.problems.add(s.Errorf(1, "the line has a second %s+%s: use one line for each", s.Tag, s.Component(1, 1)))
	}
}

// unitPrice is the price of a PRI segment, divided by its basis.
func (r *reader) unitPrice(s edifact.Segment) *big.Rat {
	price := r.decimal(s)
	text, err := s.PriceBasis()
	if err != nil {
		r.problems.add(err)
	}
	if basis, ok := new(big.Rat).SetString(text); ok && price != nil {
		price.Quo(price, basis)
	}
	return price
}

// decimal returns the number after the qualifier in a segment of the current
// line.
func (r *reader) decimal(s edifact.Segment) *big.Rat {
	text, err := s.Decimal(1, 2)
	number, ok := new(big.Rat).SetString(text)
	if err == nil && (!ok || number.Sign() < 0) {
		err = s.Errorf(1, "%.20q is negative", text)
	}
	if err != nil {
		r.line.invalid = true
		r.problems.add(err)
	}
	return number
}

// findings keeps the first five errors of a message and counts the rest.
type findings struct {
	errs []error
	more int
}

func (f *findings) add(err error) {
	const limit = 5
	if len(f.errs) < limit {
		f.errs = append(f.errs, err)
	} else {
		f.more++
	}
}

func (f *findings) err() error {
	if f.more > 0 {
		f.errs = append(f.errs, fmt.Errorf("and %d more", f.more))
	}
	return errors.Join(f.errs...)
}
