package clusters_test

import (
	"context"
	"log/slog"
	"slices"
	"sync"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit/brokertest"
	"github.com/semel-go/semel/transports/kafka"
	"github.com/semel-go/semel/transports/rabbitmq"
)

// transport carries the events from the relays to the consumers. A situation may bring its own.
type transport interface {
	// publisher returns the publisher of one relay. It ends with the test.
	publisher(t *testing.T, log *slog.Logger) handler.Publisher

	// consume runs one consumer until ctx ends.
	consume(ctx context.Context, in *inbox.Inbox, log *slog.Logger) error
}

// copying is a publisher that begins each call with copies of the events that it has published last.
type copying struct {
	handler.Publisher

	mu        sync.Mutex // guards published
	published []*handler.Message
}

func (c *copying) Publish(ctx context.Context, msgs []*handler.Message) []error {
	c.mu.Lock()
	copies := c.published
	c.published = nil
	c.mu.Unlock()
	errs := c.Publisher.Publish(ctx, slices.Concat(copies, msgs))[len(copies):]
	c.mu.Lock()
	defer c.mu.Unlock()
	for i, err := range errs {
		if err == nil {
			c.published = append(c.published, new(*msgs[i]))
		}
	}
	return errs
}

const partitions = 4

// kafkaTopic is a topic and its group.
type kafkaTopic struct {
	brokertest.TopicAddress

	// producerOptions and consumerOptions are further options of the relays' and the consumers' clients.
	producerOptions, consumerOptions []kgo.Opt

	autoRecover bool
	buckets     *kafka.Buckets
}

// sharedKafka creates a topic on the broker of "make services-up".
func sharedKafka(t *testing.T) *kafkaTopic {
	t.Helper()
	return &kafkaTopic{TopicAddress: brokertest.NewTopic(t, brokertest.TopicConfig{Partitions: partitions}).TopicAddress}
}

func (k *kafkaTopic) publisher(t *testing.T, _ *slog.Logger) handler.Publisher {
	t.Helper()
	const defaultAttemptTimeout = 5 * time.Second
	client, err := k.NewClient(append(kafka.WithinAttempt(defaultAttemptTimeout), k.producerOptions...)...)
	require.NoError(t, err)
	t.Cleanup(client.Close)
	return kafka.NewPublisher(client).To(k.Name)
}

func (k *kafkaTopic) consume(ctx context.Context, in *inbox.Inbox, log *slog.Logger) error {
	return in.Run(ctx, k.Source(kafka.SourceConfig{AutoRecover: k.autoRecover, Buckets: k.buckets, Logger: log}, k.consumerOptions...))
}

// rabbitQueue is a quorum queue with a single active consumer.
type rabbitQueue struct{ brokertest.QueueAddress }

// sharedRabbitMQ declares a queue on the broker of "make services-up".
func sharedRabbitMQ(t *testing.T) *rabbitQueue {
	t.Helper()
	queue := brokertest.NewQueue(t, brokertest.QueueConfig{SingleActive: true, Arguments: amqp.Table{"x-queue-type": "quorum"}})
	return &rabbitQueue{queue.QueueAddress}
}

func (q *rabbitQueue) publisher(t *testing.T, log *slog.Logger) handler.Publisher {
	t.Helper()
	publisher := q.NewPublisher(rabbitmq.PublisherConfig{Logger: log})
	t.Cleanup(func() { _ = publisher.Close(context.Background()) })
	return publisher
}

func (q *rabbitQueue) consume(ctx context.Context, in *inbox.Inbox, log *slog.Logger) error {
	return in.Run(ctx, q.Source(rabbitmq.SourceConfig{SingleActiveConsumer: true, Logger: log}))
}
