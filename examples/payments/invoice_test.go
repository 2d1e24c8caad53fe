package main

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
)

// Two events of an invoice have the same second and arrive in either order.
// Both run, and the invoice ends with the later status.
func TestInvoice_SameSecond(t *testing.T) {
	t.Parallel()
	b := setup(t)

	type step struct{ kind, status string }
	finalized, paid := step{"invoice.finalized", "open"}, step{"invoice.paid", "paid"}
	tests := []struct {
		earlier, later step
		want           string
	}{
		{finalized, paid, "paid"},
		{step{kind: "invoice.finalized"}, step{kind: "invoice.paid"}, "paid"},
		{step{"invoice.created", "draft"}, finalized, "open"},
		{step{"invoice.payment_failed", "open"}, step{"invoice.updated", "paid"}, "paid"},
		{step{"invoice.marked_uncollectible", "uncollectible"}, paid, "paid"},
		{finalized, step{"invoice.voided", "void"}, "void"},
	}
	for i, tt := range tests {
		for j, steps := range [][]step{{tt.earlier, tt.later}, {tt.later, tt.earlier}} {
			id := fmt.Sprintf("in_%d_%d", i, j)
			for _, s := range steps {
				payload := fmt.Sprintf(`{"data":{"object":{"id":%q,"status":%q}}}`, id, s.status)
				require.Equal(t, handler.Processed, b.processAt(t, id+s.kind, s.kind, payload, time.Unix(1767220000, 0)))
			}
			var status string
			require.NoError(t, b.Pool.QueryRow(t.Context(), `SELECT status FROM provider_invoices WHERE id = $1`, id).Scan(&status))
			require.Equal(t, tt.want, status, "%v", steps)
		}
	}
}
