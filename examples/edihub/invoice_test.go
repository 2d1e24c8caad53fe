package main

import (
	"encoding/json"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/examples/edifact"
	"github.com/semel-go/semel/internal/testkit/publicdata"
)

func canonicalText(t *testing.T, raw []byte) string {
	t.Helper()
	d, err := canonical(raw)
	require.NoError(t, err)
	text, err := json.Marshal(d)
	require.NoError(t, err)
	return string(text)
}

// Interchanges with different delimiters have the same canonical form.
func TestCanonical(t *testing.T) {
	t.Parallel()

	require.JSONEq(t, `{"interchange": "00000000000778", "sender": "4012345000009", "recipient": "4098765000006", "invoices": [{
		"number": "342459", "date": "2026-01-05", "currency": "EUR", "total": "1612.58",
		"buyer": {"id": "4098765000006", "name": "SEMEL TRADING HOUSE"}, "seller": {"id": "4012345000009", "name": "ACME BOLTS + NUTS"},
		"lines": [
			{"number": "1", "item": "157870", "description": "HEXAGON BOLT M8", "quantity": "1020", "unit": "PCE", "price": "1.179", "amount": "1202.58"},
			{"number": "2", "item": "157871", "description": "NUT, ZINC PLATED", "quantity": "20", "unit": "PCE", "price": "20.5", "amount": "410"}]}]}`,
		canonicalText(t, []byte(invoic)))
	require.JSONEq(t, `{"interchange": "00000000000778", "sender": "4011111000002", "recipient": "4098765000006", "invoices": [{
		"number": "342459-1", "date": "2026-01-05", "currency": "USD", "total": "750.5",
		"buyer": {"id": "4098765000006"}, "seller": {"id": "4011111000002", "name": "WIDGET WORKS O'BRIEN"},
		"lines": [{"number": "1", "item": "4711,001", "description": "WIDGET, 2~3 INCH", "quantity": "1020", "unit": "PCE", "price": "0.75", "amount": "750.5"}]
	}, {
		"number": "342459-2", "date": "2026-01-05", "currency": "USD", "total": "9",
		"buyer": {"id": "4098765000006"}, "seller": {"id": "4011111000002"},
		"lines": [{"number": "1", "item": "4711,002", "quantity": "3", "unit": "PCE", "price": "3", "amount": "9"}]}]}`,
		canonicalText(t, []byte(una)))
}

// Errors name the position for the operator.
func TestCanonical_Refuses(t *testing.T) {
	t.Parallel()
	tests := []struct{ name, old, new, wantText string }{
		{name: "SegmentCount", old: "UNT+20", new: "UNT+22", wantText: "segment 21 (UNT), element 1, byte 460: declares 22 segments, found 20"},
		{name: "Quantity", old: "QTY+47:1020:", new: "QTY+47:1020A:", wantText: `segment 11 (QTY), element 1, byte 300: "1020A" is not a number`},
		{name: "NoQuantity", old: "QTY+47:1020:", new: "QTY+47::", wantText: `segment 11 (QTY), element 1, byte 300: "" is not a number`},
		{name: "Price", old: "INV:1.179", new: "INV:$1.179", wantText: `segment 13 (PRI), element 1, byte 334: "$1.179" is not a number`},
		{name: "Amount", old: "203:410", new: "203:41.0.0", wantText: "segment 17 (MOA), element 1"},
		{name: "Total", old: "39:1612.58", new: "39:1612,", wantText: "segment 20 (MOA), element 1"},
		{name: "Date", old: "20260105:102", new: "20260230:102", wantText: `segment 4 (DTM), element 1, byte 118: invalid date "20260230" for format "102"`},
		{name: "DateFormat", old: "20260105:102", new: "20260105:999", wantText: "segment 4 (DTM)"},
		{name: "NoDate", old: "DTM+3:20260105:102'\n", new: "FTX+A'\n", wantText: "segment 2 (UNH), byte 73: the message has no invoice date"},
		{name: "NoNumber", old: "BGM+380+342459+9", new: "BGM+380", wantText: "segment 2 (UNH), byte 73: the message has no invoice number"},
		{name: "NothingInvoiced", old: "QTY+47:1020:", new: "QTY+46:1020:", wantText: `line "1" of the message has no invoiced quantity`},
		{name: "NotAnInvoice", old: "INVOIC:D", new: "ORDERS:D", wantText: `segment 2 (UNH), element 2, byte 79: a message of type "ORDERS" is not an invoice`},
		{name: "NoTotal", old: "MOA+39", new: "MOA+79", wantText: "the message has no total"},
		{name: "PrepaidWithoutTotal", old: "MOA+39:1612.58'\nUNT+20", new: "MOA+9:1'MOA+113:1611.58'UNT+21", wantText: "the message has no total"},
		{name: "NoLines", old: "LIN+", new: "LOC+", wantText: "the message has no lines"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			raw := strings.ReplaceAll(invoic, tt.old, tt.new)
			require.NotEqual(t, invoic, raw)

			_, err := canonical([]byte(raw))

			var at *edifact.Error
			require.ErrorAs(t, err, &at)
			require.ErrorContains(t, err, tt.wantText)
		})
	}
}

// Partners wrap long lines, and send characters that their header does not declare.
func TestCanonical_WrappedWithUndeclaredCharacters(t *testing.T) {
	t.Parallel()
	var wrapped []byte
	text := strings.NewReplacer("\n", "", "UNOC", "UNOA", "TRADING", "MÜHLEN").Replace(invoic)
	for line := range slices.Chunk([]rune(text), 40) {
		wrapped = append(wrapped, string(line)+"\r\n"...)
	}

	want := strings.Replace(canonicalText(t, []byte(invoic)), "TRADING", "MÜHLEN", 1)
	require.JSONEq(t, want, canonicalText(t, wrapped))
}

// These interchanges come from a third party, and some of them are invalid.
func TestCanonical_PublicFiles(t *testing.T) {
	t.Parallel()
	for name, want := range map[string]string{ // part of the document or of the error
		"invoic_d97b.edi":         `"name":"BÜTTNER WIDGET COMPANY"`,
		"invoic_d97b_una.edi":     `"total":"2137.58"`,
		"wrapped_invoic_d97b.edi": `"total":"2137.58"`,
		"invoic_d93a_una.edi":     `"total":"901.78"`,
		"invoic_d97b_bad.edi":     `segment 11 (QTY), element 1`,
		"orders-with-group.edi":   `segment 20 (UNT), element 1, byte 549: declares 21 segments, found 18`,
		"pnrgov.edi":              `is not an invoice`,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			raw := publicdata.Read(t, "edifact/"+name)

			d, err := canonical(raw)

			text, _ := json.Marshal(d)
			if err != nil {
				text = []byte(err.Error())
			}
			require.Contains(t, string(text), want)
		})
	}
}

// Any input yields a document or an error.
func FuzzCanonical(f *testing.F) {
	f.Add([]byte(invoic))
	f.Add([]byte(una))
	f.Fuzz(func(t *testing.T, raw []byte) {
		d, err := canonical(raw)
		if err != nil {
			return
		}
		text, err := json.Marshal(d)
		require.NoError(t, err)
		require.NotContains(t, string(text), "\\ufffd")
	})
}

// An invoice uses NAD+SU, MOA+77, a price basis or other common qualifiers.
// The document has the right parties, prices and total.
func TestCanonical_Qualifiers(t *testing.T) {
	t.Parallel()

	same := canonicalText(t, []byte(invoic))
	tests := []struct{ name, old, new, want string }{
		{"Supplier", "NAD+SE", "NAD+SU", same},
		{"Invoicee", "NAD+BY", "NAD+IV", same},
		{"InvoiceAmount", "MOA+39", "MOA+77", same},
		{"MessageTotal", "MOA+39", "MOA+86", same},
		{"AmountDue", "MOA+39", "MOA+9", same},
		{"SeveralTotals", "MOA+39:1612.58", "MOA+9:1'MOA+77:1612.58'MOA+128:2", same},
		{"Prepaid", "MOA+39:1612.58", "MOA+9:1'MOA+113:1611.58'MOA+77:1612.58", same},
		{"GrossPrice", "PRI+INV:20.5", "PRI+AAA:20.5'PRI+AAB:25", same},
		{"SegmentsOfALine", "PRI+INV:20.5", "PRI+INV:20.5'IMD+C++CU'MOA+77:1'NAD+SE+1'DTM+3:20200101:102", same},
		{"PriceBasis", "PRI+INV:20.5", "PRI+AAA:2050:::100:PCE", `"price":"2050","price_basis":"100","price_unit":"PCE"`},
		{"CreditNote", "BGM+380", "BGM+381", `"type":"381"`},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			require.Contains(t, invoic, tt.old)

			raw := strings.NewReplacer(tt.old, tt.new, "UNT+20", "UNT+"+strconv.Itoa(20+strings.Count(tt.new, "'"))).Replace(invoic)

			require.Contains(t, canonicalText(t, []byte(raw)), tt.want)
		})
	}
}
