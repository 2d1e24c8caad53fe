package main

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"

	"github.com/IBM/sarama"
	"github.com/ThreeDotsLabs/watermill"
	wmkafka "github.com/ThreeDotsLabs/watermill-kafka/v3/pkg/kafka"
	"github.com/ThreeDotsLabs/watermill/message"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	baseline "github.com/semel-go/semel/bench/handwritten"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/testkit/brokertest"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/transports/kafka"
)

func kafkaSides() []side {
	settings := fmt.Sprintf("one consumer group on %d partitions, acknowledged offsets committed once a second", partitions)
	return serviceSides("kafka", openTopic, settings, "github.com/ThreeDotsLabs/watermill-kafka/v3", "github.com/IBM/sarama")
}

// topic is a [broker]. Its consumer group has the name of the topic.
type topic struct {
	name   string
	seeds  []string
	client *kgo.Client
}

// openTopic creates a partition for each of Semel's workers, because Watermill's subscriber
// handles one message of each partition at a time.
func openTopic(ctx context.Context) (broker, error) {
	if !services.IsGiven(services.KafkaVariable) {
		return nil, errors.New(services.KafkaVariable + " is not set: use make bench-peers")
	}
	t := &topic{name: "semel-peers-" + rand.Text(), seeds: services.SplitBrokers(os.Getenv(services.KafkaVariable))}
	var err error
	t.client, err = kgo.NewClient(kgo.SeedBrokers(t.seeds...))
	if err != nil {
		return nil, fmt.Errorf("create a Kafka client: %w", err)
	}
	if err := brokertest.CreateTopic(ctx, kadm.NewClient(t.client), t.name, partitions, nil); err != nil {
		t.client.Close()
		return nil, err
	}
	return t, nil
}

func (t *topic) publish(ctx context.Context, msgs []*handler.Message) error {
	return baseline.ToKafka(t.client, t.name)(ctx, msgs)
}

func (t *topic) source() handler.Source {
	return kafka.NewSource(kafka.SourceConfig{Group: t.name, Topics: []string{t.name}, Logger: errorLogger()}, kgo.SeedBrokers(t.seeds...))
}

// subscribe leaves Sarama's automatic commits on. They include only acknowledged messages, so they
// are safe. Without them, the subscriber would wait for a commit of its offset after each message.
func (t *topic) subscribe(router *message.Router, h message.NoPublishHandlerFunc) (message.Subscriber, error) {
	config := wmkafka.DefaultSaramaSubscriberConfig()
	config.Version = sarama.DefaultVersion // Watermill's default is the protocol of Kafka 1.0
	config.Consumer.Offsets.Initial = sarama.OffsetOldest
	subscriber, err := wmkafka.NewSubscriber(wmkafka.SubscriberConfig{
		Brokers:               t.seeds,
		ConsumerGroup:         t.name,
		Unmarshaler:           recordUnmarshaler{},
		OverwriteSaramaConfig: config,
	}, watermill.NopLogger{})
	if err != nil {
		return nil, err
	}
	router.AddConsumerHandler("payments", t.name, subscriber, h)
	return subscriber, nil
}

func (t *topic) remove(ctx context.Context) error {
	defer t.client.Close()
	return brokertest.DeleteTopic(ctx, kadm.NewClient(t.client), t.name)
}

// recordUnmarshaler takes the id from the header that Semel reads, so that all sides get the same records.
type recordUnmarshaler struct{ wmkafka.DefaultMarshaler }

// Unmarshal implements [wmkafka.Unmarshaler].
func (u recordUnmarshaler) Unmarshal(record *sarama.ConsumerMessage) (*message.Message, error) {
	msg, err := u.DefaultMarshaler.Unmarshal(record)
	if err != nil {
		return nil, err
	}
	msg.UUID = msg.Metadata.Get(handler.HeaderID)
	return msg, nil
}
