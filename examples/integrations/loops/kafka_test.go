package loops_test

import (
	"context"
	"crypto/rand"
	"errors"
	"strings"
	"testing"

	"github.com/IBM/sarama"
	ckafka "github.com/confluentinc/confluent-kafka-go/v2/kafka"
	"github.com/segmentio/kafka-go"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/semel-go/semel/examples/integrations/loops/confluent"
	"github.com/semel-go/semel/examples/integrations/loops/franz"
	"github.com/semel-go/semel/examples/integrations/loops/kafkago"
	saramaloop "github.com/semel-go/semel/examples/integrations/loops/sarama"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/testkit/brokertest"
	"github.com/semel-go/semel/internal/testkit/services"
)

// newTopic creates a topic with one partition. Its name also serves as the group's.
func newTopic(t *testing.T) (b broker, addresses []string, name string) {
	t.Helper()
	addresses, name = services.RealKafka(t), "semel-loops-"+rand.Text()
	client, err := kgo.NewClient(kgo.SeedBrokers(addresses...))
	require.NoError(t, err)
	t.Cleanup(client.Close)
	admin := kadm.NewClient(client)
	require.NoError(t, brokertest.CreateTopic(t.Context(), admin, name, 1, nil))
	t.Cleanup(func() {
		_, _ = admin.DeleteGroup(context.Background(), name)
		_, _ = admin.DeleteTopic(context.Background(), name)
	})
	published := 0
	b.publish = func(id, payload string) {
		record := &kgo.Record{Topic: name, Value: []byte(payload), Headers: []kgo.RecordHeader{{Key: handler.HeaderID, Value: []byte(id)}}}
		require.NoError(t, client.ProduceSync(t.Context(), record).FirstErr())
		published++
	}
	b.unacknowledged = func() int {
		offsets, _ := admin.FetchOffsets(t.Context(), name) // the group may not exist yet
		committed, _ := offsets.Lookup(name, 0)
		return published - int(committed.At)
	}
	return b, addresses, name
}

func saramaConfig() *sarama.Config {
	cfg := sarama.NewConfig()
	cfg.Consumer.Offsets.Initial = sarama.OffsetOldest
	return cfg
}

func TestFranz(t *testing.T) {
	t.Parallel()

	b, addresses, name := newTopic(t)
	runScenario(t, b, func(ctx context.Context, s *service) error {
		client, err := kgo.NewClient(kgo.SeedBrokers(addresses...), kgo.ConsumerGroup(name), kgo.ConsumeTopics(name),
			kgo.DisableAutoCommit(), kgo.BlockRebalanceOnPoll())
		if err != nil {
			return err
		}
		defer client.Close()
		return franz.Run(ctx, client, s.open(s.ship))
	})
}

func TestKafkaGo(t *testing.T) {
	t.Parallel()

	b, addresses, name := newTopic(t)
	runScenario(t, b, func(ctx context.Context, s *service) error {
		reader := kafka.NewReader(kafka.ReaderConfig{Brokers: addresses, GroupID: name, Topic: name})
		return errors.Join(kafkago.Consume(ctx, reader, s.open(s.ship)), reader.Close())
	})
}

func TestSarama(t *testing.T) {
	t.Parallel()

	b, addresses, name := newTopic(t)
	runScenario(t, b, func(ctx context.Context, s *service) error {
		group, err := sarama.NewConsumerGroup(addresses, name, saramaConfig())
		if err != nil {
			return err
		}
		h := saramaloop.Handler{Inbox: s.open(s.ship)}
		for err == nil && ctx.Err() == nil {
			err = group.Consume(ctx, []string{name}, h)
		}
		return errors.Join(err, group.Close())
	})
}

func TestConfluent(t *testing.T) {
	t.Parallel()

	b, addresses, name := newTopic(t)
	runScenario(t, b, func(ctx context.Context, s *service) error {
		c, err := ckafka.NewConsumer(&ckafka.ConfigMap{
			"bootstrap.servers": strings.Join(addresses, ","), "group.id": name,
			"enable.auto.offset.store": false, "auto.offset.reset": "earliest",
		})
		if err != nil {
			return err
		}
		if err = c.Subscribe(name, nil); err == nil {
			err = confluent.Consume(ctx, c, s.open(s.ship))
		}
		return errors.Join(err, c.Close())
	})
}
