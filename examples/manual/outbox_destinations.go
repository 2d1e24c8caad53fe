package manual

import (
	"context"
	"database/sql"

	"github.com/semel-go/semel"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/outbox"
	"github.com/semel-go/semel/schema"
)

// AnnounceToBoth writes an event to two outboxes. Both copies commit with tx.
func AnnounceToBoth(ctx context.Context, tx *sql.Tx, event outbox.Event) error {
	if err := outbox.NewWriter(schema.Default).WriteSQL(ctx, tx, event); err != nil {
		return err
	}
	return outbox.NewWriter("partner").WriteSQL(ctx, tx, event)
}

// TwoRelays returns the Relays of a service: one for each outbox.
func TwoRelays(broker, partner handler.Publisher) []semel.Relay {
	return []semel.Relay{
		{Publisher: broker},
		{Publisher: partner, Config: outbox.RelayConfig{Schema: "partner"}},
	}
}
