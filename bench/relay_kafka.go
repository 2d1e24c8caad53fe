package main

import (
	"context"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/semel-go/semel/bench/handwritten"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/transports/kafka"
)

// relayKafka compares relays that publish to Kafka with handwritten relays.
func (b *bench) relayKafka(ctx context.Context) (result, error) {
	t, err := newTopic(ctx)
	if err != nil {
		return result{}, err
	}
	defer t.drop()
	return b.againstHandwrittenRelays(ctx, t, b.events/2)
}

// relayKafkaHot compares relays with and without a hot aggregate.
func (b *bench) relayKafkaHot(ctx context.Context) (result, error) {
	t, err := newTopic(ctx)
	if err != nil {
		return result{}, err
	}
	defer t.drop()
	return b.hotAgainstSpread(ctx, t, b.events/2, b.events/2)
}

// noLinger suits a producer that waits for each result before it sends more.
// Lingering would only delay it.
func noLinger() kgo.Opt { return kgo.ProducerLinger(0) }

// publishers returns n publishers with one client each.
func (t *topic) publishers(n int) (publishers []handler.Publisher, done func(), err error) {
	var clients []*kgo.Client
	done = func() {
		for _, c := range clients {
			c.Close()
		}
	}
	for range n {
		client, err := kgo.NewClient(t.seeds, noLinger())
		if err != nil {
			done()
			return nil, nil, fmt.Errorf("create a Kafka client: %w", err)
		}
		clients = append(clients, client)
		publishers = append(publishers, kafka.NewPublisher(client).To(t.name))
	}
	return publishers, done, nil
}

func (t *topic) plainClient() (publish handwritten.PublishFunc, done func(), err error) {
	client, err := kgo.NewClient(t.seeds, noLinger())
	if err != nil {
		return nil, nil, fmt.Errorf("create a Kafka client: %w", err)
	}
	return handwritten.ToKafka(client, t.name), client.Close, nil
}

func (t *topic) take(ctx context.Context) ([]*handler.Message, error) {
	ends, err := kadm.NewClient(t.admin).ListEndOffsets(ctx, t.name)
	if err == nil {
		err = ends.Error()
	}
	if err != nil {
		return nil, err
	}
	n, starts := 0, map[int32]kgo.Offset{}
	for partition, end := range ends[t.name] {
		starts[partition] = kgo.NewOffset().At(t.taken[partition])
		n += int(end.Offset - t.taken[partition])
		t.taken[partition] = end.Offset
	}
	// A fetch of only finished partitions would otherwise wait for 5 seconds.
	client, err := kgo.NewClient(t.seeds, kgo.FetchMaxWait(100*time.Millisecond), kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{t.name: starts}))
	if err != nil {
		return nil, err
	}
	defer client.Close()
	msgs := make([]*handler.Message, 0, n)
	for len(msgs) < n {
		fetches := client.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			return nil, err
		}
		fetches.EachRecord(func(r *kgo.Record) {
			msgs = append(msgs, &handler.Message{ID: headerOf(r, handler.HeaderID), Type: headerOf(r, handler.HeaderType), Key: r.Key, Payload: r.Value})
		})
	}
	return msgs, nil
}

func headerOf(r *kgo.Record, name string) string {
	for _, h := range r.Headers {
		if h.Key == name {
			return string(h.Value)
		}
	}
	return ""
}

// record converts msg to a record with Semel's headers.
func (t *topic) record(msg *handler.Message) *kgo.Record {
	r := &kgo.Record{Topic: t.name, Key: msg.Key, Value: msg.Payload}
	for _, h := range msg.WriteHeaders() {
		r.Headers = append(r.Headers, kgo.RecordHeader{Key: h.Name, Value: h.Value})
	}
	return r
}
