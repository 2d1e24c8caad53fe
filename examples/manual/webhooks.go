package manual

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/semel-go/semel"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/transports/webhook"
)

func invoicePaid(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
	var event struct {
		Data struct{ Object struct{ ID string } }
	}
	if err := json.Unmarshal(msg.Payload, &event); err != nil {
		return handler.Permanent(err)
	}
	tag, err := tx.Exec(ctx, `UPDATE invoices SET status = 'PAID' WHERE id = $1`, event.Data.Object.ID)
	if err == nil && tag.RowsAffected() == 0 {
		return fmt.Errorf("there is no invoice %q", event.Data.Object.ID) // Semel retries the message
	}
	return err
}

// Receive listens on addr, such as ":8080", and handles the stored webhooks until ctx ends.
func Receive(ctx context.Context, pool *pgxpool.Pool, addr, secret string) error {
	routes := handler.Mux(map[string]handler.Func{"invoice.paid": invoicePaid}, nil)
	mux := http.NewServeMux()
	service, err := semel.New(pool, semel.Config{
		Consumers: []semel.Consumer{{Name: "billing", Handler: routes}},
		Servers:   []*http.Server{{Addr: addr, Handler: mux, ReadHeaderTimeout: 5 * time.Second}},
		Migrate:   true, // creates Semel's tables
	})
	if err != nil {
		return err
	}
	hook, err := webhook.NewHandler(service.Inbox("billing"), webhook.Stripe(secret), webhook.Config{Types: []string{"invoice.paid"}})
	if err != nil {
		return err
	}
	mux.Handle("POST /webhooks/stripe", hook)
	return service.Run(ctx)
}

// CatchUp passes Stripe's events to the endpoint, and returns how many of them it had missed.
// events holds the field data of all pages of GET /v1/events.
func CatchUp(ctx context.Context, hook *webhook.Handler, events []json.RawMessage) (missed int, err error) {
	for _, event := range slices.Backward(events) { // Stripe lists the newest first
		outcome, err := hook.AcceptFetched(ctx, event)
		if err != nil {
			return missed, err
		}
		if outcome == handler.Stored {
			missed++
		}
	}
	return missed, nil
}

// WebhookRelay posts the events of the outbox to url.
func WebhookRelay(url, secret string) (semel.Relay, error) {
	publisher, err := webhook.NewPublisher(url, secret, webhook.PublisherConfig{})
	return semel.Relay{Publisher: publisher}, err
}
