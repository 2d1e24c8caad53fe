package main

import (
	"context"
	"crypto/rand"
	"fmt"
	"os"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/semel-go/semel/bench/handwritten"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/testkit/brokertest"
	"github.com/semel-go/semel/transports/kafka"
)

const (
	brokersVariable = "SEMEL_TEST_KAFKA_BROKERS"
	partitions      = 4
)

// openKafka is an [openBroker].
func openKafka(ctx context.Context, msgs []*handler.Message, _ int) (broker, func(), error) {
	t, err := newTopic(ctx)
	if err != nil {
		return nil, nil, err
	}
	if err := t.publish(ctx, msgs); err != nil {
		t.drop()
		return nil, nil, err
	}
	return t, t.drop, nil
}

// newDatabaseAndTopic returns a database for n workers and an empty topic. Calling drop removes both.
func newDatabaseAndTopic(ctx context.Context, n int) (db *database, t *topic, drop func(), err error) {
	db, err = newDatabase(ctx, n)
	if err != nil {
		return nil, nil, nil, err
	}
	t, err = newTopic(ctx)
	if err != nil {
		db.drop()
		return nil, nil, nil, err
	}
	return db, t, func() {
		t.drop()
		db.drop()
	}, nil
}

// topic is the Kafka topic of one benchmark. Each reader uses a new group and
// starts at the first offset.
type topic struct {
	name  string
	seeds kgo.Opt
	admin *kgo.Client

	// taken holds the offset up to which [topic.take] has read each partition.
	taken [partitions]int64
}

func newTopic(ctx context.Context) (*topic, error) {
	brokers := strings.Split(os.Getenv(brokersVariable), ",")
	if brokers[0] == "" {
		return nil, fmt.Errorf("%s is not set: use make bench, or set it to a list of Kafka brokers", brokersVariable)
	}
	t := &topic{name: "semel-bench-" + rand.Text(), seeds: kgo.SeedBrokers(brokers...)}
	var err error
	t.admin, err = kgo.NewClient(t.seeds)
	if err != nil {
		return nil, fmt.Errorf("create a Kafka client: %w", err)
	}
	if err := brokertest.CreateTopic(ctx, kadm.NewClient(t.admin), t.name, partitions, nil); err != nil {
		t.admin.Close()
		return nil, err
	}
	return t, nil
}

func (t *topic) drop() {
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	_, _ = kadm.NewClient(t.admin).DeleteTopics(ctx, t.name)
	t.admin.Close()
}

// publish returns when the broker has all of msgs.
func (t *topic) publish(ctx context.Context, msgs []*handler.Message) error {
	if err := handwritten.ToKafka(t.admin, t.name)(ctx, msgs); err != nil {
		return fmt.Errorf("publish to topic %s: %w", t.name, err)
	}
	return nil
}

func (t *topic) fill(context.Context) error { return nil } // a new group reads from the start

func (t *topic) source() handler.Source {
	return kafka.NewSource(kafka.SourceConfig{Group: t.group(), Topics: []string{t.name}, Logger: silent()}, t.seeds)
}

func (t *topic) group() string { return t.name + "-" + rand.Text() }

func (t *topic) consume(ctx context.Context, n, size int, handle batchFunc) error {
	_, err := t.pollGroup(ctx, t.group(), n, func(ctx context.Context, msgs []*handler.Message) error {
		_, err := handleInBatches(ctx, size, msgs, handle)
		return err
	})
	return err
}

// pollGroup is a handwritten loop. It handles each poll, and then commits it.
func (t *topic) pollGroup(ctx context.Context, group string, n int, handle batchFunc) (float64, error) {
	client, err := kgo.NewClient(t.seeds, kgo.ConsumerGroup(group), kgo.ConsumeTopics(t.name),
		kgo.ConsumeStartOffset(kgo.NewOffset().AtStart()), kgo.DisableAutoCommit())
	if err != nil {
		return 0, err
	}
	defer client.Close()
	began := sync.OnceValue(time.Now)
	for left := n; left > 0; {
		fetches := client.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			return 0, err
		}
		began()
		msgs := make([]*handler.Message, 0, fetches.NumRecords())
		fetches.EachRecord(func(r *kgo.Record) {
			msgs = append(msgs, &handler.Message{ID: string(r.Headers[0].Value), Key: r.Key, Payload: r.Value})
		})
		if err := handle(ctx, msgs); err != nil {
			return 0, err
		}
		if err := client.CommitUncommittedOffsets(ctx); err != nil {
			return 0, err
		}
		left -= len(msgs)
	}
	client.LeaveGroup()
	return float64(n) / time.Since(began()).Seconds(), nil
}
