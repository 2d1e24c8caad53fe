package promise_test

import (
	"context"
	"log/slog"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/outbox"
	"github.com/semel-go/semel/transports/kafka"
)

func TestTheRelayPublishesCommittedEventsInOrder(t *testing.T) {
	t.Parallel()

	b := setup(t)
	topic, client := newTopic(t)
	for _, payload := range []string{"placed", "rolled back", "paid", "shipped"} {
		tx, err := b.Pool.Begin(t.Context())
		require.NoError(t, err)
		event := outbox.Event{AggregateType: "order", AggregateID: "42", Type: "order.changed", Payload: []byte(payload)}
		require.NoError(t, outbox.NewWriter(b.Schema).Write(t.Context(), tx, event))
		end := tx.Commit
		if payload == "rolled back" {
			end = tx.Rollback
		}
		require.NoError(t, end(t.Context()))
	}
	config := outbox.RelayConfig{Schema: b.Schema, Logger: slog.New(slog.DiscardHandler)}
	relay, err := outbox.NewRelay(b.Pool, kafka.NewPublisher(client).To(topic), config)
	require.NoError(t, err)

	background(t, relay.Run)

	ctx, cancel := context.WithTimeout(t.Context(), testkit.Timeout)
	defer cancel()
	var published []string
	for len(published) < 3 {
		fetches := client.PollFetches(ctx)
		require.NoError(t, fetches.Err())
		for _, record := range fetches.Records() {
			published = append(published, string(record.Value))
		}
	}
	require.Equal(t, []string{"placed", "paid", "shipped"}, published)
}
