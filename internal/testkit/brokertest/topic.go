package brokertest

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strconv"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/transports/kafka"
)

// TopicAddress locates a Kafka topic, and the group that consumes it.
type TopicAddress struct {
	Brokers     []string
	Name, Group string
}

// SharedTopic returns the address of a topic on the Kafka that the environment names.
// The group has the topic's name.
func SharedTopic(name string) TopicAddress {
	return TopicAddress{Brokers: services.SplitBrokers(os.Getenv(services.KafkaVariable)), Name: name, Group: name}
}

// Source returns a source that consumes the topic. It sets the group and the topics of config.
func (a TopicAddress) Source(config kafka.SourceConfig, opts ...kgo.Opt) *kafka.Source {
	config.Group, config.Topics = a.Group, []string{a.Name}
	return kafka.NewSource(config, append([]kgo.Opt{kgo.SeedBrokers(a.Brokers...)}, opts...)...)
}

// NewClient returns a client of the topic's brokers, which the caller must close.
func (a TopicAddress) NewClient(opts ...kgo.Opt) (*kgo.Client, error) {
	return kgo.NewClient(append([]kgo.Opt{kgo.SeedBrokers(a.Brokers...)}, opts...)...)
}

// TopicConfig configures a [Topic].
type TopicConfig struct {
	// Partitions defaults to 1.
	Partitions int32

	// MaxBytes, if set, is the size of the largest record that the topic and its client accept.
	MaxBytes int32
}

// Topic is a topic with a publisher. It is safe for concurrent use.
type Topic struct {
	TopicAddress
	handler.Publisher

	// Client produces to the topic, unless a record names another.
	Client *kgo.Client
	Admin  *kadm.Client
}

// NewTopic creates a topic on the tests' Kafka, and removes it when the test ends.
func NewTopic(tb testing.TB, config TopicConfig) *Topic {
	tb.Helper()
	t, err := TopicAddress{Brokers: services.RealKafka(tb), Name: uniqueName(), Group: uniqueName()}.Create(tb.Context(), config)
	if err != nil {
		tb.Fatal(err)
	}
	removeAfter(tb, t)
	return t
}

// Create creates the topic. The caller must remove it.
func (a TopicAddress) Create(ctx context.Context, config TopicConfig) (*Topic, error) {
	opts, settings := []kgo.Opt{kgo.DefaultProduceTopic(a.Name)}, map[string]*string{}
	if config.MaxBytes > 0 {
		opts = append(opts, kgo.ProducerBatchMaxBytes(config.MaxBytes))
		settings["max.message.bytes"] = new(strconv.Itoa(int(config.MaxBytes)))
	}
	client, err := a.NewClient(opts...)
	if err != nil {
		return nil, fmt.Errorf("create a Kafka client: %w", err)
	}
	t := &Topic{TopicAddress: a, Publisher: kafka.NewPublisher(client).To(a.Name), Client: client, Admin: kadm.NewClient(client)}
	if err := CreateTopic(ctx, t.Admin, a.Name, max(config.Partitions, 1), settings); err != nil {
		client.Close()
		return nil, err
	}
	return t, nil
}

// Committed returns the group's offset in each partition, 0 where it has none.
func (t *Topic) Committed(ctx context.Context) (map[int32]int64, error) {
	offsets, err := t.Admin.FetchOffsets(ctx, t.Group)
	if err != nil && !errors.Is(err, kerr.GroupIDNotFound) { // no consumer has joined yet
		return nil, fmt.Errorf("read the offsets of group %s: %w", t.Group, err)
	}
	committed := map[int32]int64{}
	for partition, o := range offsets[t.Name] { // the group may read other topics too
		committed[partition] = max(o.At, 0)
	}
	return committed, nil
}

// Waiting implements [Destination]. It counts the records after the committed offsets.
func (t *Topic) Waiting(ctx context.Context) (int, error) {
	// The offsets are read first, because later ones could be past the counted records.
	committed, err := t.Committed(ctx)
	if err != nil {
		return 0, err
	}
	n, err := CountRecords(ctx, t.Admin, t.Name)
	if err != nil {
		return 0, err
	}
	for _, offset := range committed {
		n -= int(offset)
	}
	return n, nil
}

// Remove implements [Destination]. It also deletes the group, and the one in which a
// source keeps its checkpoints.
func (t *Topic) Remove(ctx context.Context) error {
	defer t.Client.Close()
	if _, err := t.Admin.DeleteTopic(ctx, t.Name); err != nil {
		return fmt.Errorf("delete topic %s: %w", t.Name, err)
	}
	// A group may not exist, or may still have a member that was killed.
	_, _ = t.Admin.DeleteGroups(ctx, t.Group, t.Group+".semel")
	return nil
}

// CountRecords returns the number of records that were ever written to a topic.
func CountRecords(ctx context.Context, admin *kadm.Client, topic string) (n int, err error) {
	ends, err := admin.ListEndOffsets(ctx, topic)
	if err == nil {
		err = ends.Error()
	}
	if err != nil {
		return 0, fmt.Errorf("read the end of topic %s: %w", topic, err)
	}
	ends.Each(func(end kadm.ListedOffset) { n += int(end.Offset) })
	return n, nil
}

// CreateTopic creates a topic and waits until it is usable. A busy broker
// confirms the creation before it updates its metadata, and rejects producers
// in between.
func CreateTopic(ctx context.Context, admin *kadm.Client, topic string, partitions int32, configs map[string]*string) error {
	const brokersDefault = -1
	if _, err := admin.CreateTopic(ctx, partitions, brokersDefault, configs, topic); err != nil {
		return fmt.Errorf("create topic %s: %w", topic, err)
	}
	return awaitTopic(ctx, admin, topic, func(known kadm.TopicDetail) bool {
		return known.Err == nil && len(known.Partitions) == int(partitions) && hasLeaders(known)
	})
}

// DeleteTopic deletes a topic and waits until it is gone. A busy broker confirms the deletion early.
// It can still write records to the old topic after a new one with that name was created.
func DeleteTopic(ctx context.Context, admin *kadm.Client, topic string) error {
	if _, err := admin.DeleteTopic(ctx, topic); err != nil {
		return fmt.Errorf("delete topic %s: %w", topic, err)
	}
	return awaitTopic(ctx, admin, topic, func(known kadm.TopicDetail) bool {
		return errors.Is(known.Err, kerr.UnknownTopicOrPartition)
	})
}

// awaitTopic waits until a broker's metadata of the topic meets a condition.
func awaitTopic(ctx context.Context, admin *kadm.Client, topic string, isReady func(kadm.TopicDetail) bool) error {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	uncached := kadm.WithAuthorizedOps(ctx) // the client caches all other metadata for seconds
	for {
		topics, err := admin.ListTopics(uncached, topic)
		if err == nil && isReady(topics[topic]) {
			return nil
		}
		select {
		case <-time.After(10 * time.Millisecond):
		case <-ctx.Done():
			return fmt.Errorf("wait until the broker has changed topic %s: %w", topic, context.Cause(ctx))
		}
	}
}

// hasLeaders reports whether each partition has a leader.
func hasLeaders(topic kadm.TopicDetail) bool {
	for _, p := range topic.Partitions {
		if p.Err != nil || p.Leader < 0 {
			return false
		}
	}
	return true
}
