package manual

import (
	"context"
	"time"

	"github.com/semel-go/semel"
	"github.com/semel-go/semel/breaker"
	"github.com/semel-go/semel/dedup/calls"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
)

// CapturesWithoutHTTP is [Captures] for a provider with a client of its own, which capture calls.
func CapturesWithoutHTTP(
	ledger *calls.Ledger, source handler.Source, capture func(ctx context.Context, key string, cents int64) ([]byte, error),
) semel.Consumer {
	bank := breaker.New("bank", breaker.Config{}) // one for all messages
	send := func(ctx context.Context, key string, p authorized) (status []byte, err error) {
		err = bank.Do(ctx, func(ctx context.Context) error {
			status, err = capture(ctx, key, p.Cents) // your client
			return err
		})
		return status, err
	}
	return semel.Consumer{
		Name:    "captures",
		Source:  source,
		Handler: handler.Prepared(calls.Step(ledger, "capture", send, calls.Options{KeyTTL: time.Hour}), record),
		Config:  inbox.Config{Gates: []*breaker.Breaker{bank}},
	}
}
