package manual

import (
	"context"
	"net/http"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/outbox"
	"github.com/semel-go/semel/transports/webhook"
)

func invoicePaid(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
	// For Stripe, the key is the id of the event's object.
	_, err := tx.Exec(ctx, `UPDATE invoices SET status = 'PAID' WHERE id = $1`, string(msg.Key))
	return err
}

// Receive adds the endpoint to your server's mux. Then it handles the stored webhooks until ctx ends.
func Receive(ctx context.Context, pool *pgxpool.Pool, mux *http.ServeMux, secret string) error {
	routes := handler.Mux(map[string]handler.Func{"invoice.paid": invoicePaid}, handler.Skip)
	in, err := inbox.New(pool, "billing", routes, inbox.Config{})
	if err != nil {
		return err
	}
	hook, err := webhook.NewHandler(in, webhook.Stripe(secret), webhook.Config{})
	if err != nil {
		return err
	}
	mux.Handle("POST /webhooks/stripe", hook)
	return in.Work(ctx)
}

// Send posts the events of the outbox to url until ctx ends.
func Send(ctx context.Context, pool *pgxpool.Pool, url, secret string) error {
	publisher, err := webhook.NewPublisher(url, secret, webhook.PublisherConfig{})
	if err != nil {
		return err
	}
	defer publisher.CloseIdleConnections()
	relay, err := outbox.NewRelay(pool, publisher, outbox.RelayConfig{})
	if err != nil {
		return err
	}
	return relay.Run(ctx)
}
