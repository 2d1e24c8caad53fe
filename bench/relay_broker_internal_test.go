package main

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/bench/handwritten"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/testkit/services"
)

func TestCheckDelivery(t *testing.T) {
	t.Parallel()

	m := newMessages(3)
	keyless := &handler.Message{ID: m[1].ID, Type: m[1].Type, Payload: m[1].Payload}
	check := func(got ...*handler.Message) error { return checkDelivery(m[:2], got) }

	require.NoError(t, check(m[1], m[0]))
	require.ErrorContains(t, check(m[0]), "1 of 2 events did not arrive")
	require.ErrorContains(t, check(m[0], m[0]), "arrived twice")
	require.ErrorContains(t, check(m[0], m[1], m[2]), "or was never written")
	require.ErrorContains(t, check(m[0], keyless), "another type, key or payload")
}

// Both sides deliver all that a receiver needs, and a round that delivers nothing fails.
func TestDelivering(t *testing.T) {
	services.Slow(t)
	services.RealKafka(t)
	services.RabbitMQ(t)
	t.Parallel()

	topic, err := newTopic(t.Context())
	require.NoError(t, err)
	t.Cleanup(topic.drop)
	queue, err := newQueue(nil)
	require.NoError(t, err)
	t.Cleanup(queue.drop)

	for name, o := range map[string]destination{"Kafka": topic, "RabbitMQ": queue} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			msgs := newMessages(20)
			round := func(publish handwritten.PublishFunc) error {
				s := side{measure: func(ctx context.Context) (float64, error) { return 0, publish(ctx, msgs) }}
				_, err := delivering(o, msgs, s).measure(t.Context())
				return err
			}
			ours, closeOurs, err := o.publishers(1)
			require.NoError(t, err)
			t.Cleanup(closeOurs)
			plain, closePlain, err := o.plainClient()
			require.NoError(t, err)
			t.Cleanup(closePlain)

			require.NoError(t, round(plain))
			require.NoError(t, round(publishWith(ours[0])))
			require.ErrorContains(t, round(publishWith(null{})), "20 of 20 events did not arrive")
		})
	}
}

// RabbitMQ confirms a message that reaches no queue. The handwritten relay must not mark its event.
func TestHandwrittenRelay_KeepsUnroutableEvents(t *testing.T) {
	services.Postgres(t)
	url := services.RabbitMQ(t)
	t.Parallel()

	ctx := t.Context()
	db, err := newDatabase(ctx, 1)
	require.NoError(t, err)
	t.Cleanup(db.drop)
	l, err := db.newBacklog(ctx, "backlog", 3, newMessage)
	require.NoError(t, err)
	publish, done, err := (&queue{url: url, name: db.schema}).plainClient()
	require.NoError(t, err)
	t.Cleanup(done)

	_, err = l.drainedThrough(batch, []handwritten.PublishFunc{publish})(ctx)

	require.ErrorContains(t, err, "returned 3 messages as unroutable")
	require.ErrorContains(t, db.checkNone(ctx, pendingOutgoing), "3 rows are left")
}
