package main

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/semel-go/semel/cmd/semel/internal/kafkaconn"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/brokers/relayhint"
	"github.com/semel-go/semel/outbox"
	"github.com/semel-go/semel/transports/kafka"
)

const kafkaNote = `Kafka TLS and login:

Certificates and keys must be PEM files, and the key must not be protected by a passphrase. If you
set -kafka-ca, its CAs are used instead of the system CAs. Include any intermediate CA
certificates in the -kafka-cert file. To convert a PKCS #12 file, run:

  openssl pkcs12 -in user.p12 -nodes -out user.pem

The files are reloaded for each new connection, so you can renew a certificate without a restart.
If the certificate and key do not match, new connections fail until they do.

With -kafka-login oauthbearer, the command requests tokens using the OAuth "client credentials"
grant. If the client secret is in a file, the file is reloaded for each token request. The token
endpoint must not redirect, and must use HTTPS unless it is on a loopback address. Its certificate
can be issued by either a system CA or a CA in -kafka-ca.

All connections share one token. Once three quarters of the token's lifetime has elapsed, the
command requests a new token the next time it logs in to a broker. If that request fails, the old
token is used until it expires. If a token has no expires_in field, or a broker has rejected it,
it is reused only until it is one minute old.

The command fails to start if a file is unusable or credentials are missing. Once it is running,
the relay treats each of the following as an outage, and logs which setting to change:

  - A broker or the token endpoint denies access to the relay.
  - The brokers reject the compression codec.
  - There is no topic that the relay has permission to write to.

According to the Kafka documentation, brokers older than version 2.8 also require the
IdempotentWrite permission on the cluster.

Events larger than -kafka-batch-bytes are quarantined. The limit applies to the uncompressed size.
If you set it to 1 MB or more, it also limits the size of each request to Kafka.

`

// Sizes in bytes.
const (
	// usualBatchBytes is the client's default, which fits a topic with Kafka's defaults.
	usualBatchBytes = 1_000_012

	// largeEventBytes limits the size of an event, unless -kafka-batch-bytes is given. A broker can
	// refuse an event only after it has received all of it, so that transfer must fit into one attempt to publish.
	largeEventBytes = 32 << 20

	// The range of -kafka-batch-bytes.
	minBatchBytes = 1024
	maxBatchBytes = 1_000_000_000

	// requestOverhead covers the header of a request and the name of a topic.
	requestOverhead = 1024
)

// producerFlags configure publishing to Kafka.
type producerFlags struct {
	connection                 kafkaconn.Flags
	topic, prefix, compression string
	batchBytes                 int
}

// compressions holds the values of -kafka-compression. If a broker's protocol is too old for the chosen
// codec, the client sends its batches uncompressed.
var compressions = map[string]kgo.CompressionCodec{
	"none": kgo.NoCompression(), "gzip": kgo.GzipCompression(), "snappy": kgo.SnappyCompression(),
	"lz4": kgo.Lz4Compression(), "zstd": kgo.ZstdCompression(),
}

func declareProducer(c *invocation) *producerFlags {
	f := &producerFlags{}
	f.connection.Declare(c.flags, "publish to Kafka")
	c.offer("kafka-login", kafkaconn.Logins()...)
	c.flags.StringVar(&f.topic, "topic", "", "Kafka: publish all events to this `topic` (default: a topic named after each event's aggregate type)")
	c.flags.StringVar(&f.prefix, "topic-prefix", "", "Kafka: `text` to prepend to the aggregate type to form each topic name")
	c.flags.StringVar(&f.compression, "kafka-compression", "", "Kafka: compress with this `codec`: none, gzip, snappy, lz4 or zstd (default snappy)")
	c.offer("kafka-compression", slices.Sorted(maps.Keys(compressions))...)
	c.flags.IntVar(&f.batchBytes, "kafka-batch-bytes", 0, "Kafka: maximum size of a batch, and of a single event, in `bytes`; by default, batches are limited to 1 MB, and larger events of up to 32 MB are sent individually")
	return f
}

func (f *producerFlags) given() bool { return *f != producerFlags{} }

func (f *producerFlags) topicOf(msg *handler.Message) string {
	return cmp.Or(f.topic, f.prefix+outbox.AggregateType(msg))
}

// kafkaTarget returns the target that publishes to Kafka. It has two clients; see [kafkaPublisher].
func kafkaTarget(c *invocation, f *producerFlags, cfg outbox.RelayConfig) (*target, error) {
	codec, known := compressions[cmp.Or(f.compression, "snappy")]
	switch {
	case f.topic != "" && f.prefix != "":
		return nil, c.usage("-topic and -topic-prefix are mutually exclusive")
	case !known:
		return nil, c.usage("-kafka-compression %q: must be none, gzip, snappy, lz4 or zstd", f.compression)
	case f.batchBytes != 0 && (f.batchBytes < minBatchBytes || f.batchBytes > maxBatchBytes):
		return nil, c.usage("-kafka-batch-bytes is %d; it must be from %d to %d", f.batchBytes, minBatchBytes, maxBatchBytes)
	}
	cluster, err := f.connection.Cluster()
	if err != nil {
		return nil, c.usage("%s", err)
	}
	opts := append(kafka.WithinAttempt(cfg.AttemptTimeout),
		kgo.ClientID("semel-relay"), kgo.ProducerBatchCompression(codec, kgo.NoCompression()), kgo.RequestTimeoutOverhead(brokerTimeout(cfg)))
	if f.batchBytes > 0 {
		// Also limit a request. It holds the batches of several partitions, and Azure Event Hubs limits their sum.
		opts = append(opts, kgo.BrokerMaxWriteBytes(int32(max(f.batchBytes, usualBatchBytes)+requestOverhead))) //nolint:gosec // checked above
	}
	newClient := func(defaultBytes int) (*kgo.Client, error) {
		return cluster.NewClient(append(opts, kgo.ProducerBatchMaxBytes(int32(cmp.Or(f.batchBytes, defaultBytes))))...) //nolint:gosec // checked above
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
	publisher := &kafkaPublisher{Publisher: f.publisher(usual), large: f.publisher(large), topicOf: f.topicOf, cluster: cluster}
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
	// The topic differs by event, so the outbox remembers a pattern as its destination.
	relayhint.DestinationOf(publisher).Name.Target = f.prefix + relayhint.ByAggregateType
	return publisher
}

// kafkaPublisher lets each topic decide how large an event may be, and names the flag to
// change in its errors. It is safe for concurrent use.
//
// A client has one limit for batches and for events. With a high limit it would join small
// events into batches that a usual topic refuses. So a second client sends the large events alone.
// Asking a topic for its limit would need another ACL, and the client would keep the answer.
type kafkaPublisher struct {
	*kafka.Publisher // has the usual limit, and gets each event first

	large   *kafka.Publisher // gets the events that were too large for the usual limit
	topicOf func(*handler.Message) string
	cluster *kafkaconn.Cluster
}

// Publish implements [handler.Publisher].
func (p *kafkaPublisher) Publish(ctx context.Context, msgs []*handler.Message) []error {
	errs := p.Publisher.Publish(ctx, msgs)
	for i := range msgs {
		if errors.Is(errs[i], kerr.MessageTooLarge) {
			p.publishLarge(ctx, msgs, errs, i)
		}
		errs[i] = p.cluster.Explain(errs[i])
	}
	return errs
}

// publishLarge publishes msgs[large] alone. Its first failure has held back the later messages of its key,
// with [kafka.ErrBehindFailed]. If it succeeds now, publishLarge publishes those too. It stores all results
// in errs.
func (p *kafkaPublisher) publishLarge(ctx context.Context, msgs []*handler.Message, errs []error, large int) {
	var indexes []int
	var behind []*handler.Message
	for i, msg := range msgs {
		switch {
		case !p.sameKey(msg, msgs[large]): // A message of another key may be published in any order.
		case i < large && errs[i] != nil: // The large message must not overtake this one.
			errs[large] = kafka.ErrBehindFailed
			return
		case errors.Is(errs[i], kafka.ErrBehindFailed):
			indexes, behind = append(indexes, i), append(behind, msg)
		}
	}
	errs[large] = p.large.Publish(ctx, msgs[large:large+1])[0]
	if errs[large] != nil {
		return
	}
	for n, err := range p.Publisher.Publish(ctx, behind) {
		errs[indexes[n]] = err
	}
}

// sameKey reports whether two messages must stay in order.
func (p *kafkaPublisher) sameKey(a, b *handler.Message) bool {
	return len(a.Key) > 0 && bytes.Equal(a.Key, b.Key) && p.topicOf(a) == p.topicOf(b)
}
