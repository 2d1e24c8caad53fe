package manual

import (
	"context"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/handler"
)

// SubscriptionEvents returns a handler that accepts Stripe's events of a subscription in any order.
func SubscriptionEvents(versions dedup.Store) handler.Func {
	newest := versions.VersionGuard(dedup.GuardConfig{Kind: "subscription", Version: dedup.ByTime})
	save := newest(handler.JSON(saveSubscription))
	return handler.Mux(map[string]handler.Func{
		"customer.subscription.created": save,
		"customer.subscription.updated": save,
		"customer.subscription.deleted": save,
	}, nil)
}

type subscriptionEvent struct {
	Data struct{ Object struct{ ID, Status string } }
}

// saveSubscription creates the row from whichever event comes first. The WHERE clause decides between
// events of the same second: no subscription returns to its beginning, and a canceled one stays canceled.
func saveSubscription(ctx context.Context, tx pgx.Tx, e subscriptionEvent, msg *handler.Message) error {
	isBeginning := msg.Type == "customer.subscription.created" || e.Data.Object.Status == "incomplete"
	_, err := tx.Exec(ctx, `
		INSERT INTO stripe_subscriptions AS s (id, status) VALUES ($1, $2)
		ON CONFLICT (id) DO UPDATE SET status = excluded.status
		WHERE NOT $3 AND s.status <> 'canceled'`,
		e.Data.Object.ID, e.Data.Object.Status, isBeginning)
	return err
}
