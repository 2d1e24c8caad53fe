package main

import (
	"cmp"
	"context"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/brokers/relayhint"
	"github.com/semel-go/semel/outbox"
	"github.com/semel-go/semel/transports/kafka"
)

// Sizes in bytes.
const (
	// usualBatchBytes is the client's default, which fits a topic with Kafka's defaults.
	usualBatchBytes = 1_000_012

	// largeEventBytes limits an event without -kafka-batch-bytes. An attempt must be able to
	// send the whole event before the broker can refuse it.
	largeEventBytes = 32 << 20

	minBatchBytes = 1024
	maxBatchBytes = 1_000_000_000

	// requestOverhead covers the header of a request and the name of a topic.
	requestOverhead = 1024
)

// producerFlags configure publishing to Kafka.
type producerFlags struct {
	connection                 kafkaFlags
	topic, prefix, compression string
	batchBytes                 int
}

// compressions holds the values of -kafka-compression. The client sends no compression
// to a broker whose protocol is too old for the chosen one.
var compressions = map[string]kgo.CompressionCodec{
	"none": kgo.NoCompression(), "gzip": kgo.GzipCompression(), "snappy": kgo.SnappyCompression(),
	"lz4": kgo.Lz4Compression(), "zstd": kgo.ZstdCompression(),
}

func (c *invocation) producerFlags() *producerFlags {
	f := &producerFlags{}
	c.kafkaFlags(&f.connection, "publish to Kafka")
	c.flags.StringVar(&f.topic, "topic", "", "Kafka: the `topic` of all events (default the aggregate type of each)")
	c.flags.StringVar(&f.prefix, "topic-prefix", "", "Kafka: `text` before the aggregate type in a topic's name")
	c.flags.StringVar(&f.compression, "kafka-compression", "", "Kafka: compress with this `codec`: none, gzip, snappy, lz4 or zstd (default snappy)")
	c.flags.IntVar(&f.batchBytes, "kafka-batch-bytes", 0, "Kafka: the most `bytes` of a batch, and so of an event (default batches of 1 MB; an event of up to 32 MB is sent alone)")
	return f
}

func (f *producerFlags) given() bool { return *f != producerFlags{} }

func (f *producerFlags) topicOf(msg *handler.Message) string {
	return cmp.Or(f.topic, f.prefix+outbox.AggregateType(msg))
}

func (c *invocation) kafkaTarget(f *producerFlags, cfg outbox.RelayConfig) (*target, error) {
	codec, known := compressions[cmp.Or(f.compression, "snappy")]
	switch {
	case f.topic != "" && f.prefix != "":
		return nil, c.usage("-topic and -topic-prefix are mutually exclusive")
	case !known:
		return nil, c.usage("-kafka-compression %q: must be none, gzip, snappy, lz4 or zstd", f.compression)
	case f.batchBytes != 0 && (f.batchBytes < minBatchBytes || f.batchBytes > maxBatchBytes):
		return nil, c.usage("-kafka-batch-bytes is %d; it must be from %d to %d", f.batchBytes, minBatchBytes, maxBatchBytes)
	}
	cluster, err := c.kafkaCluster(&f.connection)
	if err != nil {
		return nil, err
	}
	opts := append(kafka.WithinAttempt(cfg.AttemptTimeout),
		kgo.ClientID("semel-relay"), kgo.ProducerBatchCompression(codec, kgo.NoCompression()), kgo.RequestTimeoutOverhead(brokerTimeout(cfg)))
	if f.batchBytes > 0 {
		// A request holds the batches of several partitions, and Event Hubs limits their sum.
		opts = append(opts, kgo.BrokerMaxWriteBytes(int32(max(f.batchBytes, usualBatchBytes)+requestOverhead))) //nolint:gosec // checked above
	}
	newClient := func(defaultBytes int) (*kgo.Client, error) {
		return cluster.newClient(append(opts, kgo.ProducerBatchMaxBytes(int32(cmp.Or(f.batchBytes, defaultBytes))))...) //nolint:gosec // checked above
	}
	usual, err := newClient(usualBatchBytes)
	if err != nil {
		return nil, c.usage("%s", err)
	}
	large, err := newClient(largeEventBytes)
	if err != nil {
		usual.Close()
		return nil, c.usage("%s", err)
	}
	publisher := &kafkaPublisher{Publisher: f.publisher(usual), large: f.publisher(large), topicOf: f.topicOf, failure: cluster.failure}
	return &target{name: "kafka " + cluster.String(), publisher: publisher, close: func(context.Context) error {
		usual.Close()
		large.Close()
		return nil
	}}, nil
}

func (f *producerFlags) publisher(client *kgo.Client) *kafka.Publisher {
	if f.topic != "" {
		return kafka.NewPublisher(client).To(f.topic)
	}
	publisher := kafka.NewPublisher(client).Route(f.topicOf)
	relayhint.DestinationOf(publisher).Name.Target = f.prefix + "*"
	return publisher
}
