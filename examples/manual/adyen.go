package manual

import (
	"context"
	"fmt"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/handler"
)

// adyenItem has signed fields of a NotificationRequestItem.
type adyenItem struct {
	OrderID string `json:"merchantReference"`
	Success string `json:"success"` // Adyen sends "true" or "false" as text
}

func authorised(ctx context.Context, tx pgx.Tx, item adyenItem, _ *handler.Message) error {
	if item.Success != "true" {
		return nil // a refused payment has the type AUTHORISATION too
	}
	tag, err := tx.Exec(ctx, `UPDATE orders SET status = 'PAID' WHERE id = $1`, item.OrderID)
	if err == nil && tag.RowsAffected() == 0 {
		return fmt.Errorf("there is no order %q", item.OrderID) // Semel retries the message
	}
	return err
}

// AdyenRoutes returns the handler for Adyen's standard webhooks. List its type in webhook.Config.Types,
// so that the endpoint drops all others.
func AdyenRoutes() handler.Func {
	return handler.Mux(map[string]handler.Func{"AUTHORISATION": handler.JSON(authorised)}, nil)
}
