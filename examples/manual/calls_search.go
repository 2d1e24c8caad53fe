package manual

import (
	"context"
	"errors"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/dedup/calls"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/provider"
)

type sale struct {
	Order string `json:"order"`
}

type taxInvoice struct {
	Number string `json:"number"`
}

// TaxInvoices returns a handler for a provider that has no idempotency keys, but finds an invoice by your reference.
// The Config of office has a URL, no KeyHeader, and calls.NoKeys as its Calls.KeyTTL.
func TaxInvoices(office *provider.Provider) handler.Func {
	issue := provider.Call[sale, taxInvoice]{
		Options: func(o *calls.Options) { o.AskFirst = true },
		RequestWithKey: func(key string, s sale) provider.Request {
			return provider.Request{Path: "/invoices", Body: map[string]string{"reference": key, "order": s.Order}}
		},
		WasItDone: func(ctx context.Context, call calls.Call, _ sale) (taxInvoice, calls.Answer, error) {
			found, err := provider.Get[taxInvoice](ctx, office, provider.Request{Path: "/invoices/{reference}", Params: []string{call.Key}})
			switch {
			case errors.Is(err, provider.ErrNotFound):
				return found, calls.No, nil
			case err != nil:
				return found, calls.Unclear, err
			}
			return found, calls.Yes, nil
		},
		Then: saveTaxInvoice,
	}
	return issue.At(office).Func()
}

func saveTaxInvoice(ctx context.Context, tx pgx.Tx, s sale, i taxInvoice, _ *handler.Message) error {
	_, err := tx.Exec(ctx, `INSERT INTO tax_invoices (order_id, number) VALUES ($1, $2)`, s.Order, i.Number)
	return err
}
