package handwritten

import (
	"context"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/semel-go/semel/handler"
)

// ToKafka returns the Publish function of a [Relay] to a topic. With its default options, the
// client writes idempotently and waits for all in-sync replicas, as Semel's publisher demands.
func ToKafka(client *kgo.Client, topic string) PublishFunc {
	return func(ctx context.Context, msgs []*handler.Message) error {
		records := make([]*kgo.Record, len(msgs))
		for i, msg := range msgs {
			records[i] = &kgo.Record{
				Topic: topic, Key: msg.Key, Value: msg.Payload,
				Headers: []kgo.RecordHeader{
					{Key: handler.HeaderID, Value: []byte(msg.ID)},
					{Key: handler.HeaderType, Value: []byte(msg.Type)},
				},
			}
		}
		return client.ProduceSync(ctx, records...).FirstErr()
	}
}
