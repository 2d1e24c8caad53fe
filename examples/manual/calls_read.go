package manual

import (
	"context"
	"encoding/json"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/provider"
)

// planChanged is the payload of a webhook that says only which plan has changed.
type planChanged struct {
	Plan string `json:"plan"`
}

type plan struct {
	Status string `json:"status"`
}

// Plans returns the consumer that copies the current status of a plan from the provider.
func Plans(psp *provider.Provider) semel.Consumer {
	refresh := provider.Read[planChanged, plan]{
		Request: func(c planChanged) provider.Request {
			return provider.Request{Path: "/plans/{id}", Params: []string{c.Plan}}
		},
		Then: func(ctx context.Context, tx pgx.Tx, c planChanged, p plan, _ *handler.Message) error {
			_, err := tx.Exec(ctx, `
				INSERT INTO plans (id, status) VALUES ($1, $2)
				ON CONFLICT (id) DO UPDATE SET status = excluded.status`, c.Plan, p.Status)
			return err
		},
	}
	byPlan := func(msg *handler.Message) []byte {
		var c planChanged
		_ = json.Unmarshal(msg.Payload, &c) // the handler refuses an invalid payload
		return []byte(c.Plan)
	}
	return semel.Consumer{
		Name:    "plans",
		Handler: refresh.At(psp).Func(),
		Config:  inbox.Config{Key: byPlan, Ordering: inbox.ViaInbox}, // one read of a plan at a time
	}
}
