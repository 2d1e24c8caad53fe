package campaign

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/internal/testkit/provider"
)

// receipt is a row that a handler inserted.
type receipt struct{ Message, Number, Invoice string }

// isLeftOut reports that the handler was told that its message made no call.
func (r receipt) isLeftOut() bool { return r.Invoice == "" }

// count compares the provider's file with the receipts table. It relies on
// neither the provider's API nor the ledger of calls.
func (g *clients) count(ctx context.Context, r *Result) error {
	entries, err := provider.Read(g.ledger)
	if err != nil {
		return err
	}
	var receipts []receipt
	var dead []deadLetter
	var orders []struct{ Number string }
	err = errors.Join(
		collect(ctx, g.store.pool, g.store.sql("receipts"), &receipts),
		collect(ctx, g.store.pool, g.store.sql("dead_letters"), &dead),
		collect(ctx, g.store.pool, g.store.sql("cancelled"), &orders),
	)
	if err != nil {
		return fmt.Errorf("read the receipts in schema %q: %w", g.store.name, err)
	}
	ids := make([]string, len(g.sent))
	for i, m := range g.sent {
		ids[i] = m.ID
	}
	longest := time.Duration(0)
	for _, e := range entries {
		switch {
		case e.Fault == provider.Unauthorized:
			r.Revoked++
		case e.Kind == provider.Called:
			r.Calls++
			longest = max(longest, e.Waited)
		case e.Kind == provider.Made:
			r.Effects++
		}
	}
	g.log("the provider crashed %d times; the longest wait of a call was %s", g.provider.Deaths(), longest.Round(time.Millisecond))
	r.Tally, r.Repeats = countInvoices(ids, entries, receipts, dead), countRepeats(len(ids), entries, dead)
	cancelled := map[string]bool{}
	for _, o := range orders {
		cancelled[o.Number] = true
	}
	r.Cancellations = countCancellations(&r.Tally, receipts, cancelled)
	countNeedless(&r.Tally, len(ids), entries)
	return nil
}

// countInvoices expects one invoice and one matching row for each message. A
// message whose outcome the caller cannot learn has at most one invoice, and a
// dead letter instead of the row. A message whose call was left out has no invoice.
func countInvoices(sent []string, entries []provider.Entry, receipts []receipt, dead []deadLetter) (t Tally) {
	made := map[string][]string{} // invoices by number
	for _, e := range entries {
		if e.Kind == provider.Made {
			made[e.Number] = append(made[e.Number], e.ID)
		}
	}
	noted := map[string][]receipt{}
	for _, r := range receipts {
		noted[r.Message] = append(noted[r.Message], r)
	}
	reasons := map[string]string{}
	for _, d := range dead {
		reasons[d.Message] = d.Reason
	}
	for n, id := range sent {
		number := numberOf(n)
		invoices, rows := made[number], noted[id]
		switch {
		case needsOperator(n) && reasons[id] == string(dlq.CallUnknown) && len(rows) == 0:
		case reasons[id] != "":
			t.Lost++
			t.note("lost: %s is dead, reason %s, with %d invoices and %d rows", id, reasons[id], len(invoices), len(rows))
		case len(invoices) == 0 && len(rows) > 0 && rows[0].isLeftOut():
		case len(invoices) == 0 || len(rows) == 0:
			t.Lost++
			t.note("lost: %s has %d invoices at the provider and %d rows here: %s", id, len(invoices), len(rows), timeline(entries, number))
		case rows[0].Number != number || !slices.Contains(invoices, rows[0].Invoice):
			t.Lost++
			t.note("lost: %s has invoice %s, and its row says %q", id, invoices[0], rows[0].Invoice)
		}
		if more := max(len(invoices)-1, 0) + max(len(rows)-1, 0); more > 0 {
			t.Doubled += more
			t.note("doubled: %s has %d invoices at the provider and %d rows here: %s", id, len(invoices), len(rows), timeline(entries, number))
		}
		delete(made, number)
		delete(noted, id)
	}
	for number, invoices := range made {
		t.Doubled += len(invoices)
		t.note("%d invoices without a message: %q", len(invoices), number)
	}
	for id, rows := range noted {
		t.Doubled += len(rows)
		t.note("%d rows of a message that was never sent: %q", len(rows), id)
	}
	return t
}

// slow is the wait above which the provider counts as stalled.
const slow = 100 * time.Millisecond

// timeline formats the ledger entries for one invoice number.
func timeline(entries []provider.Entry, number string) string {
	var parts []string
	var first time.Time
	for _, e := range entries {
		if e.Number != number {
			continue
		}
		if first.IsZero() {
			first = e.At
		}
		parts = append(parts, strings.TrimSpace(fmt.Sprintf("%s %s %s", e.At.Sub(first).Round(time.Millisecond), e.Kind, e.Fault)))
		if e.Waited > slow {
			parts = append(parts, fmt.Sprintf("had waited %s", e.Waited.Round(time.Millisecond)))
		}
	}
	return strings.Join(parts, ", ")
}
