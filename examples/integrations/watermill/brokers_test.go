package watermill_test

import (
	"context"
	"testing"
	"time"

	"github.com/ThreeDotsLabs/watermill"
	wmamqp "github.com/ThreeDotsLabs/watermill-amqp/v3/pkg/amqp"
	wmkafka "github.com/ThreeDotsLabs/watermill-kafka/v3/pkg/kafka"
	wmnats "github.com/ThreeDotsLabs/watermill-nats/v2/pkg/nats"
	"github.com/ThreeDotsLabs/watermill/message"
	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/brokertest"
	"github.com/semel-go/semel/transports/jetstream"
	"github.com/semel-go/semel/transports/kafka"
	"github.com/semel-go/semel/transports/rabbitmq"
)

// longestDeadline covers a RabbitMQ that checks its consumer timeout only once a minute.
const longestDeadline = 3 * time.Minute

// broker is a topic, a queue or a stream.
type broker struct {
	settings

	// publisher and newSubscriber have Watermill's defaults.
	publisher     message.Publisher
	newSubscriber func() (message.Subscriber, error)

	// relay and source are Semel's transport.
	relay  handler.Publisher
	source handler.Source

	// waiting counts the unacknowledged messages. RabbitMQ excludes those that a consumer holds.
	waiting func(context.Context) (int, error)

	// outlastDeadline returns when the broker has taken back a message that the consumer holds.
	outlastDeadline func()
}

// newBrokerFunc makes a broker whose deadline is that of [settings].
type newBrokerFunc func(t *testing.T, deadline time.Duration) broker

func newKafka(t *testing.T, deadline time.Duration) broker {
	t.Helper()
	topic := brokertest.NewTopic(t, brokertest.TopicConfig{})
	publisher, err := wmkafka.NewPublisher(wmkafka.PublisherConfig{Brokers: topic.Brokers, Marshaler: wmkafka.DefaultMarshaler{}}, nil)
	require.NoError(t, err)
	t.Cleanup(func() { _ = publisher.Close() })
	return broker{
		settings:  settings{Kafka: topic.Brokers, Topic: topic.Name, Group: topic.Group, Deadline: deadline},
		publisher: publisher, relay: topic.Publisher, source: topic.Source(kafka.SourceConfig{}), waiting: topic.Waiting,
		newSubscriber: func() (message.Subscriber, error) {
			config, _ := Kafka(topic.Brokers)
			config.ConsumerGroup = topic.Group
			return wmkafka.NewSubscriber(config, nil)
		},
		// Kafka's deadline runs only in a rebalance. So another member joins, and waits for the partition.
		outlastDeadline: func() {
			member, err := topic.NewClient(kgo.ConsumerGroup(topic.Group), kgo.ConsumeTopics(topic.Name),
				kgo.Balancers(kgo.RangeBalancer()), kgo.RebalanceTimeout(deadline), kgo.DisableAutoCommit())
			require.NoError(t, err)
			defer member.Close()
			ctx, cancel := context.WithTimeout(t.Context(), longestDeadline)
			defer cancel()
			require.NoError(t, member.PollRecords(ctx, 1).Err())
		},
	}
}

func newRabbitMQ(t *testing.T, deadline time.Duration) broker {
	t.Helper()
	s := settings{Deadline: deadline}
	queue := brokertest.NewQueue(t, brokertest.QueueConfig{Arguments: s.queueArguments()})
	s.RabbitMQ, s.Topic = queue.URL, queue.Name
	config := wmamqp.NewDurableQueueConfig(queue.URL)
	config.Queue.Arguments, config.Publish.ConfirmDelivery = s.queueArguments(), true
	publisher, err := wmamqp.NewPublisher(config, watermill.NopLogger{})
	require.NoError(t, err)
	t.Cleanup(func() { _ = publisher.Close() })
	return broker{
		settings: s, publisher: publisher, relay: queue.Publisher, source: queue.Source(rabbitmq.SourceConfig{}), waiting: queue.Waiting,
		newSubscriber: func() (message.Subscriber, error) { return wmamqp.NewSubscriber(config, watermill.NopLogger{}) },
		outlastDeadline: func() {
			testkit.AwaitEvery(t, "the consumer timeout", longestDeadline, time.Second, func() bool {
				state, err := queue.Channel.QueueDeclarePassive(queue.Name, true, false, false, false, nil)
				require.NoError(t, err)
				return state.Consumers == 0
			})
		},
	}
}

func newNATS(t *testing.T, deadline time.Duration) broker {
	t.Helper()
	srv, err := server.NewServer(&server.Options{Host: "127.0.0.1", Port: server.RANDOM_PORT, NoSigs: true, JetStream: true, StoreDir: t.TempDir()})
	require.NoError(t, err)
	srv.Start()
	t.Cleanup(func() { srv.Shutdown(); srv.WaitForShutdown() })
	require.True(t, srv.ReadyForConnections(testkit.Timeout))
	conn, err := nats.Connect(srv.ClientURL())
	require.NoError(t, err)
	t.Cleanup(conn.Close)
	js, err := conn.JetStream(nats.MaxWait(testkit.Timeout))
	require.NoError(t, err)
	_, err = js.AddStream(&nats.StreamConfig{Name: "orders"})
	require.NoError(t, err)
	require.NoError(t, CreateConsumer(js))
	require.NoError(t, CreateConsumer(js), "each start of a service may repeat it")
	consumer := func() *nats.ConsumerInfo {
		info, err := js.ConsumerInfo("orders", "shipping")
		require.NoError(t, err)
		return info
	}

	// After a kill or a deploy, a message comes again only after AckWait, by default 30 s.
	config := consumer().Config
	config.AckWait = max(deadline, testkit.ShortTimeout)
	_, err = js.UpdateConsumer("orders", &config)
	require.NoError(t, err)

	publisher, err := wmnats.NewPublisher(wmnats.PublisherConfig{URL: srv.ClientURL()}, nil)
	require.NoError(t, err)
	t.Cleanup(func() { _ = publisher.Close() })
	relay := jetstream.NewPublisher(jetstream.PublisherConfig{URL: srv.ClientURL(), Subject: "orders"})
	t.Cleanup(func() { _ = relay.Close() })
	_, err = js.AddConsumer("orders", &nats.ConsumerConfig{Durable: "pull", AckPolicy: nats.AckExplicitPolicy})
	require.NoError(t, err)
	return broker{
		settings: settings{NATS: srv.ClientURL(), Topic: "orders", Deadline: deadline}, publisher: publisher,
		relay: relay, source: jetstream.NewSource(jetstream.SourceConfig{URL: srv.ClientURL(), Stream: "orders", Consumer: "pull"}),
		newSubscriber: func() (message.Subscriber, error) {
			config, _ := NATS(srv.ClientURL())
			return wmnats.NewSubscriber(config, nil)
		},
		waiting: func(context.Context) (int, error) {
			stream, err := js.StreamInfo("orders")
			if err != nil {
				return 0, err
			}
			info := consumer()
			if pull, err := js.ConsumerInfo("orders", "pull"); err == nil && pull.Delivered.Stream > 0 {
				info = pull // the test reads with Semel's source
			}
			return int(stream.State.LastSeq-info.Delivered.Stream) + info.NumAckPending, nil
		},
		outlastDeadline: func() {
			testkit.AwaitWithin(t, "a redelivery", longestDeadline, func() bool { return consumer().NumRedelivered > 0 })
			time.Sleep(deadline + deadline/3) // the subscriber's own deadline has no visible effect
		},
	}
}
