package systemtest_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/testkit/brokertest"
	"github.com/semel-go/semel/transports/kafka"
	"github.com/semel-go/semel/transports/rabbitmq"
)

const (
	onKafka    = "Kafka"
	onRabbitMQ = "RabbitMQ"
)

// broker is one topic, or one queue, that belongs to a test.
type broker interface {
	handler.Publisher

	// left returns the number of unacknowledged messages. On RabbitMQ it
	// excludes those that a consumer holds.
	left(t *testing.T) int

	// sourceSpec says how to consume from it.
	sourceSpec() sourceSpec
}

// destination configures a test's topic or queue. The zero value is one
// partition, and a plain queue.
type destination struct {
	// partitions applies only to a topic.
	partitions int32

	// singleActive gives a queue one active consumer at a time.
	singleActive bool

	// deliveryLimit, if set, creates a quorum queue with this limit and a dead
	// letter exchange.
	deliveryLimit int
}

func newBroker(t *testing.T, kind string, p destination) broker {
	t.Helper()
	if kind == onKafka {
		return newTopic(t, p)
	}
	return newQueue(t, p)
}

// eachBroker runs a test on Kafka and on RabbitMQ.
func eachBroker(t *testing.T, test func(t *testing.T, kind string)) {
	t.Helper()
	for _, kind := range []string{onKafka, onRabbitMQ} {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			test(t, kind)
		})
	}
}

// sourceSpec says how to make a source, in this process or in a child.
type sourceSpec struct {
	Kind string

	// Kafka.
	Topic   brokertest.TopicAddress
	Session time.Duration // how soon the group notices a killed member

	// RabbitMQ.
	Queue     brokertest.QueueAddress
	Prefetch  int
	Exclusive bool
}

func (r sourceSpec) source(logger *slog.Logger) handler.Source {
	if r.Kind == onRabbitMQ {
		return rabbitmq.NewSource(r.rabbitmq(logger))
	}
	return r.Topic.Source(kafka.SourceConfig{Logger: logger},
		kgo.SessionTimeout(r.Session),
		kgo.HeartbeatInterval(250*time.Millisecond),
		kgo.RebalanceTimeout(20*time.Second),
	)
}

func (r sourceSpec) rabbitmq(logger *slog.Logger) rabbitmq.SourceConfig {
	return rabbitmq.SourceConfig{URL: r.Queue.URL, Queue: r.Queue.Name, Prefetch: r.Prefetch, Exclusive: r.Exclusive, Logger: logger}
}

func send(t *testing.T, b broker, msgs ...*handler.Message) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), waitTimeout)
	defer cancel()
	require.NoError(t, errors.Join(b.Publish(ctx, msgs)...))
}

// messages returns n small messages, the first one with number from.
func messages(from, n int) []*handler.Message {
	msgs := make([]*handler.Message, n)
	for i := range msgs {
		msgs[i] = &handler.Message{ID: fmt.Sprintf("evt_%05d", from+i), Type: "order.paid", Payload: []byte(`{"amount":1}`)}
	}
	return msgs
}

func ids(msgs []*handler.Message) []string {
	all := make([]string, len(msgs))
	for i, msg := range msgs {
		all[i] = msg.ID
	}
	return all
}
