package inboxmodel_test

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/transports/kafka"
)

const topicName = "mixed"

// topic replaces the queue in a history with AutoRecover. Its broker ends with the child process.
type topic struct {
	brokers  kgo.Opt
	producer *kgo.Client
	records  int

	// err holds the failures of publish.
	err error
}

func newTopic() (*topic, error) {
	cluster, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.SeedTopics(2, topicName))
	if err != nil {
		return nil, err
	}
	tp := &topic{brokers: kgo.SeedBrokers(cluster.ListenAddrs()...)}
	tp.producer, err = kgo.NewClient(tp.brokers, kgo.ProducerLinger(0))
	return tp, err
}

func (tp *topic) publish(ctx context.Context, reference *handler.Message) {
	r := &kgo.Record{Topic: topicName, Key: reference.Key, Headers: []kgo.RecordHeader{{Key: handler.HeaderID, Value: []byte(reference.ID)}}}
	tp.err = errors.Join(tp.err, tp.producer.ProduceSync(ctx, r).FirstErr())
	tp.records++
}

// isReadToItsEnd asks the database, because the group's offsets stay at the end after a restore.
func (w *world) isReadToItsEnd(ctx context.Context) bool {
	var settled int
	err := w.pool.QueryRow(ctx, `SELECT coalesce(sum(next_offset), 0) FROM partition_offsets`).Scan(&settled)
	return err == nil && settled == w.topic.records
}

// kafkaSource is the real source. It turns the topic's references into messages.
type kafkaSource struct {
	*kafka.Source
	c *consumer
}

func (c *consumer) kafkaClient() kafkaSource {
	cfg := kafka.SourceConfig{
		Group: "service", Topics: []string{topicName}, AutoRecover: true,
		Logger: slog.New(slog.NewTextHandler(c.w.seen, &slog.HandlerOptions{Level: slog.LevelWarn})),
	}
	const soon = 200 * time.Millisecond
	src := kafka.NewSource(cfg, c.w.topic.brokers, kgo.HeartbeatInterval(soon), kgo.FetchMaxWait(soon), kgo.SessionTimeout(10*time.Second))
	return kafkaSource{Source: src, c: c}
}

func (s kafkaSource) Run(ctx context.Context, sink handler.Sink) error {
	return s.Source.Run(ctx, kafkaSink{Sink: sink, c: s.c})
}

type kafkaSink struct {
	handler.Sink
	c *consumer
}

func (s kafkaSink) Deliver(ctx context.Context, reference *handler.Delivery) error {
	d := s.c.delivery(reference)
	s.c.w.seen.handOver(d, s.c.life, "")
	return s.Sink.Deliver(ctx, d)
}
