package watermill_test

import (
	"context"
	"testing"

	"github.com/ThreeDotsLabs/watermill"
	"github.com/ThreeDotsLabs/watermill/components/cqrs"
	"github.com/ThreeDotsLabs/watermill/message"
	"github.com/ThreeDotsLabs/watermill/pubsub/gochannel"
	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/handler/pgxtx"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/inbox/semelmill"
)

type orderPaid struct{ ID string }

func TestCQRS(t *testing.T) {
	t.Parallel()

	b := setup(t, broker{})
	channel := gochannel.NewGoChannel(gochannel.Config{BlockPublishUntilSubscriberAck: true}, watermill.NopLogger{})
	router, bridge := message.NewDefaultRouter(nil), semelmill.New(semelmill.Config{})
	processor, err := cqrs.NewEventProcessorWithConfig(router, cqrs.EventProcessorConfig{
		GenerateSubscribeTopic: func(cqrs.EventProcessorGenerateSubscribeTopicParams) (string, error) { return "orders", nil },
		SubscriberConstructor:  func(cqrs.EventProcessorSubscriberConstructorParams) (message.Subscriber, error) { return channel, nil },
		Marshaler:              cqrs.JSONMarshaler{},
	})
	require.NoError(t, err)
	h, err := processor.AddHandler(cqrs.NewEventHandler("shipping", func(ctx context.Context, paid *orderPaid) error {
		_, err := pgxtx.From(ctx, b.db.Pool).Exec(ctx, `INSERT INTO shipments VALUES ($1)`, paid.ID)
		return err
	}))
	require.NoError(t, err)
	h.AddMiddleware(bridge.Middleware)
	in, err := inbox.New(b.db.Pool, "shipping", func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		return bridge.Handle(pgxtx.With(ctx, b.db.Pool, tx), msg)
	}, inbox.Config{Schema: b.Schema})
	require.NoError(t, err)
	b.background(func(ctx context.Context) error { return bridge.Run(ctx, in) })
	b.background(router.Run)
	<-router.Running()
	m, err := cqrs.JSONMarshaler{}.Marshal(orderPaid{ID: "7"})
	require.NoError(t, err)

	require.NoError(t, channel.Publish("orders", m, m.Copy()))

	require.Equal(t, []string{"7"}, b.texts(`SELECT id FROM shipments`))
}
