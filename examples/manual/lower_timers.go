package manual

import (
	"context"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
)

// setExpiry sets a timer for the consumer of [Orders], or moves it. It has no type, and its payload is no JSON.
func setExpiry(ctx context.Context, tx pgx.Tx, id string) error {
	timers := inbox.NewTimers("", "orders") // the default schema, and the consumer that handles the timers
	return timers.Set(ctx, tx, inbox.Timer{ID: "expire:" + id, After: 30 * time.Minute, Payload: []byte(id)})
}

// OrdersWithOldTimers is [Orders] for the time in which timers of setExpiry still exist.
func OrdersWithOldTimers() semel.Consumer {
	consumer := orderJobs.Consumer(expiry.Handle(expireOrder))
	handleJob := consumer.Handler
	consumer.Handler = func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		if msg.Type == "" { // an old timer, whose payload is the order's id
			return expireOrder(ctx, tx, order{ID: string(msg.Payload)}, msg)
		}
		return handleJob(ctx, tx, msg)
	}
	return consumer
}
