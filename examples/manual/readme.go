package manual

import (
	"context"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/semel-go/semel/dedup/calls"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/provider"
)

// Refund is the payload of a message, and the body of its request.
type Refund struct {
	OrderID int64 `json:"order_id"`
	Cents   int64 `json:"cents"`
}

// RefundResult has the fields that you need from the provider's response.
type RefundResult struct {
	ID string `json:"id"`
}

func refundHandler(pool *pgxpool.Pool, url string) (handler.Func, error) {
	psp, err := provider.New(pool, provider.Config{
		URL:       url,
		KeyHeader: "Idempotency-Key",
		Calls:     calls.Options{KeyTTL: 24 * time.Hour}, // how long the provider remembers a key
	})
	if err != nil {
		return nil, err
	}
	call := provider.Call[Refund, RefundResult]{
		Request: func(r Refund) provider.Request { return provider.Request{Path: "/refunds", Body: r} },
		Then: func(ctx context.Context, tx pgx.Tx, r Refund, result RefundResult, _ *handler.Message) error {
			_, err := tx.Exec(ctx, `INSERT INTO refunds (id, order_id) VALUES ($1, $2)`, result.ID, r.OrderID)
			return err
		},
	}
	return call.At(psp).Func(), nil
}
