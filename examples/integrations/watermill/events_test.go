package watermill_test

import (
	"context"
	"errors"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/ThreeDotsLabs/watermill"
	"github.com/ThreeDotsLabs/watermill/message"
	"github.com/ThreeDotsLabs/watermill/message/router/middleware"
	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/outbox"
)

const events = 20

// background runs f until the test ends.
func (b *testBundle) background(f func(context.Context) error) {
	var running sync.WaitGroup
	b.t.Cleanup(running.Wait)
	running.Go(func() {
		if err := f(b.t.Context()); err != nil {
			b.t.Error(err)
		}
	})
}

func (b *testBundle) serve(cfg semel.Config) {
	service, err := semel.New(b.db.Pool, cfg)
	require.NoError(b.t, err)
	b.background(func(ctx context.Context) error { return service.Run(ctx) })
}

// relayEvents writes events with new ids to the outbox, and starts a relay.
func (b *testBundle) relayEvents(event func(id string) outbox.Event) {
	for range events {
		id := watermill.NewUUID()
		b.want = append(b.want, id)
		require.NoError(b.t, pgx.BeginFunc(b.t.Context(), b.db.Pool, func(tx pgx.Tx) error {
			return outbox.NewWriter(b.Schema).Write(b.t.Context(), tx, event(id))
		}))
	}
	relay, err := outbox.NewRelay(b.db.Pool, b.relay, outbox.RelayConfig{Schema: b.Schema})
	require.NoError(b.t, err)
	b.background(relay.Run)
}

// A Watermill service that deduplicates by UUID found none in a relay's events, and dropped all but the first.
func TestRelayToUnchangedService(t *testing.T) {
	t.Parallel()

	onEachBroker(t, 0, func(t *testing.T, b *testBundle) {
		b.relayEvents(func(id string) outbox.Event {
			m := message.NewMessage(id, []byte("body"))
			m.Metadata.Set("name", "OrderShipped")
			return Event(b.Topic, "7", m)
		})
		subscriber, err := b.newSubscriber()
		require.NoError(t, err)
		router := message.NewDefaultRouter(nil)
		byUUID := middleware.Deduplicator{KeyFactory: func(m *message.Message) (string, error) { return m.UUID, nil }, Timeout: time.Minute}
		router.AddMiddleware(byUUID.Middleware)
		router.AddConsumerHandler("billing", b.Topic, subscriber, func(m *message.Message) error {
			if string(m.Payload) != "body" || m.Metadata.Get("name") != "OrderShipped" {
				t.Errorf("the service got %+v", m)
			}
			_, err := b.db.Pool.Exec(m.Context(), `INSERT INTO shipments VALUES ($1)`, m.UUID)
			return err
		})

		b.background(func(ctx context.Context) error { return errors.Join(router.Run(ctx), subscriber.Close()) })

		b.awaitShipments()
		require.ElementsMatch(t, b.want, b.texts(`SELECT id FROM shipments`))
	})
}

func TestRelayToMiddleware(t *testing.T) {
	t.Parallel()

	onEachBroker(t, 0, func(_ *testing.T, b *testBundle) {
		b.relayEvents(func(id string) outbox.Event {
			return outbox.Event{ID: id, AggregateType: b.Topic, AggregateID: "7", Type: "order.paid", Version: 1}
		})

		b.finish(b.spawn())
	})
}

func TestUnchangedServiceToSource(t *testing.T) {
	t.Parallel()

	onEachBroker(t, 0, func(t *testing.T, b *testBundle) {
		for n := range events {
			id := strconv.Itoa(n)
			b.order(id, id)
			b.publish(id, id)
		}
		b.order("last", "last")

		b.serve(semel.Config{Consumers: []semel.Consumer{{
			Name: "shipping", Source: b.source, Config: inbox.Config{Schema: b.Schema, ID: WatermillID},
			Handler: func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
				_, err := tx.Exec(ctx, `INSERT INTO shipments VALUES ($1)`, string(msg.Payload))
				return err
			},
		}}})

		b.awaitShipments()
		b.awaitAcknowledgements()
		require.ElementsMatch(t, b.want, b.texts(`SELECT id FROM shipments`))
		require.Empty(t, b.letters())
	})
}
