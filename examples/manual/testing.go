package manual

import (
	"context"
	"errors"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/semel-go/semel"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/transports/memory"
)

// RunOn runs a consumer until it has acknowledged all msgs.
func RunOn(ctx context.Context, pool *pgxpool.Pool, consumer semel.Consumer, msgs ...*handler.Message) error {
	queue := memory.NewQueue("payments")
	if err := errors.Join(queue.Publish(ctx, msgs)...); err != nil {
		return err
	}
	consumer.Source = memory.NewSource(queue)
	service, err := semel.New(pool, semel.Config{Consumers: []semel.Consumer{consumer}})
	if err != nil {
		return err
	}
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	go func() {
		_ = queue.Wait(ctx) // until all are acknowledged, or ctx ends
		stop()
	}()
	return service.Run(ctx)
}
