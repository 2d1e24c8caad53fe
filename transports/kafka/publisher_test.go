package kafka_test

import (
	"bytes"
	"context"
	"math/rand/v2"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/transports/kafka"
)

// producer returns a client as an application would build it.
func (b *testBundle) producer(t *testing.T, opts ...kgo.Opt) *kgo.Client {
	t.Helper()
	client, err := kgo.NewClient(append([]kgo.Opt{kgo.SeedBrokers(b.brokers...), kgo.MetadataMinAge(100 * time.Millisecond)}, opts...)...)
	require.NoError(t, err)
	t.Cleanup(client.Close)
	return client
}

// consume reads n records as a plain client does.
func (b *testBundle) consume(t *testing.T, topic string, n int) []*kgo.Record {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), deadline)
	defer cancel()
	client := b.producer(t, kgo.ConsumeTopics(topic))
	var records []*kgo.Record
	for len(records) < n {
		fetches := client.PollFetches(ctx)
		require.NoError(t, ctx.Err(), "%d of %d records came", len(records), n)
		records = append(records, fetches.Records()...)
	}
	return records
}

func TestPublisher_Record(t *testing.T) {
	t.Parallel()

	eachBroker(t, 1, func(t *testing.T, b *testBundle) {
		msgs := []*handler.Message{
			{
				ID: "evt_1", Type: "order.paid", Key: []byte("order_42"), Version: 7, CorrelationID: "corr", Payload: []byte("body"),
				Headers: handler.Headers{{Name: "x-hop", Value: []byte("b")}, {Name: "x-nil"}, {Name: "x-hop", Value: []byte("a")}},
			},
			{ID: "evt_2", Key: []byte{}},
		}
		errs := kafka.NewPublisher(b.producer(t)).To(b.topic).Publish(t.Context(), msgs)
		require.Equal(t, []error{nil, nil}, errs)

		records := b.consume(t, b.topic, 2)
		require.Equal(t, "order_42", string(records[0].Key))
		require.Equal(t, "body", string(records[0].Value))
		require.Equal(t, []kgo.RecordHeader{
			{Key: "x-hop", Value: []byte("b")},
			{Key: "x-nil"},
			{Key: "x-hop", Value: []byte("a")},
			{Key: "message-id", Value: []byte("evt_1")},
			{Key: "message-type", Value: []byte("order.paid")},
			{Key: "message-key", Value: []byte("order_42")},
			{Key: "message-version", Value: []byte("7")},
			{Key: "correlation-id", Value: []byte("corr")},
		}, records[0].Headers)
		require.Nil(t, records[1].Key, "an empty key must be nil, or all such messages share one partition")
		require.Nil(t, records[1].Value, "a tombstone")
	})
}

func TestPublisher_Topic(t *testing.T) {
	t.Parallel()

	b := setup(t, 1)
	other := b.newTopic(t, 1, nil)
	byDefault := kafka.NewPublisher(b.producer(t, kgo.DefaultProduceTopic(b.topic)))
	byType := byDefault.Route(func(m *handler.Message) string { return m.Type })

	errs := byDefault.Publish(t.Context(), []*handler.Message{{ID: "one"}})
	errs = append(errs, byDefault.To(other).Publish(t.Context(), []*handler.Message{{ID: "two"}})...)
	errs = append(errs, byType.Publish(t.Context(), []*handler.Message{{ID: "three", Type: b.topic}, {ID: "four", Type: other}})...)
	require.Equal(t, []error{nil, nil, nil, nil}, errs)

	require.Len(t, b.consume(t, b.topic, 2), 2)
	require.Len(t, b.consume(t, other, 2), 2)
}

// Permanent errors differ from retryable ones and do not affect other messages.
func TestPublisher_Permanent(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t, 1)
	large := make([]byte, 2_000_000)
	_, _ = rand.NewChaCha8([32]byte{}).Read(large)
	p := kafka.NewPublisher(b.producer(t)).Route(func(m *handler.Message) string { return m.Type })
	errs := p.Publish(t.Context(), []*handler.Message{
		{ID: "good", Type: b.topic},
		nil,
		{ID: "no topic"},
		{ID: "large", Type: b.topic, Payload: large},
		{ID: "unknown", Type: "no-such-topic"},
		{ID: "good too", Type: b.topic},
	})

	require.NoError(t, errs[0])
	require.NoError(t, errs[5])
	for i, want := range map[int]error{1: kafka.ErrNoMessage, 2: kafka.ErrNoTopic, 3: kerr.MessageTooLarge} {
		require.ErrorIs(t, errs[i], want)
		require.True(t, handler.IsPermanent(errs[i]), "message %d: %v", i, errs[i])
	}
	require.ErrorIs(t, errs[4], kerr.UnknownTopicOrPartition)
	require.ErrorContains(t, errs[4], `topic "no-such-topic" may be mistyped`)
	require.False(t, handler.IsPermanent(errs[4]) || handler.IsUnavailable(errs[4]), "a missing topic is a failed attempt")
	require.ErrorContains(t, errs[3], `publish message "large" to Kafka`)
	require.Len(t, b.consume(t, b.topic, 2), 2)
}

// A route made a topic name that Kafka cannot have. The client refuses it with a plain
// error, which passed for an outage of the brokers, so a relay retried it for ever.
func TestPublisher_TopicNameTooLong(t *testing.T) {
	t.Parallel()

	longest := strings.Repeat("t", 249)
	cluster, err := kfake.NewCluster(kfake.SeedTopics(1, longest))
	require.NoError(t, err)
	defer cluster.Close()
	client, err := kgo.NewClient(kgo.SeedBrokers(cluster.ListenAddrs()...))
	require.NoError(t, err)
	defer client.Close()
	p := kafka.NewPublisher(client).Route(func(m *handler.Message) string { return m.Type })

	errs := p.Publish(t.Context(), []*handler.Message{{ID: "too long", Type: longest + "t"}, {ID: "longest", Type: longest}})

	require.True(t, handler.IsPermanent(errs[0]), errs[0])
	require.ErrorIs(t, errs[0], kerr.InvalidTopicException)
	require.NoError(t, errs[1])
}

// The client caches topic ids. Without a purge, it cannot publish to a
// recreated topic until the process restarts.
func TestPublisher_TopicRecreated(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	eachBroker(t, 1, func(t *testing.T, b *testBundle) {
		p := kafka.NewPublisher(b.producer(t, kgo.MetadataMinAge(10*time.Millisecond))).To(b.topic)
		publish := func(id string) error {
			err := p.Publish(t.Context(), []*handler.Message{{ID: id}})[0]
			require.False(t, handler.IsPermanent(err), "%v", err)
			return err
		}
		require.NoError(t, publish("one"))

		b.deleteTopic(t)
		b.createTopic(t, b.topic, 1, nil)

		testkit.Await(t, "a publication to the new topic", func() bool { return publish("two") == nil })
	})
}

func TestPublisher_Forbidden(t *testing.T) {
	t.Parallel()

	b := setup(t, 1)
	b.cluster.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Produce}, Err: kerr.TopicAuthorizationFailed, Count: -1})

	errs := kafka.NewPublisher(b.producer(t)).To(b.topic).Publish(t.Context(), []*handler.Message{{ID: "one"}})

	require.ErrorIs(t, errs[0], kerr.TopicAuthorizationFailed)
	require.False(t, handler.IsPermanent(errs[0]) || handler.IsUnavailable(errs[0]), "a forbidden topic is a failed attempt")
}

// Event Hubs refused snappy, and a relay quarantined good events for it. A refusal of
// the client's settings is an outage that no message has caused.
func TestPublisher_ClientRefused(t *testing.T) {
	t.Parallel()

	for _, refusal := range []*kerr.Error{kerr.UnsupportedForMessageFormat, kerr.UnsupportedCompressionType, kerr.SaslAuthenticationFailed} {
		t.Run(refusal.Message, func(t *testing.T) {
			t.Parallel()

			b := setup(t, 1)
			b.cluster.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Produce}, Err: refusal, Count: -1})

			err := kafka.NewPublisher(b.producer(t)).To(b.topic).Publish(t.Context(), []*handler.Message{{ID: "one"}})[0]

			require.ErrorIs(t, err, refusal)
			require.False(t, handler.IsPermanent(err))
			require.True(t, handler.IsBrokerDown(err))
		})
	}
}

// bufferedRecords counts the records that a client was given.
type bufferedRecords struct{ atomic.Int64 }

func (b *bufferedRecords) OnProduceRecordBuffered(*kgo.Record) { b.Add(1) }

// With a raised limit, the client got the next message of a key before the topic had
// refused the large one. It could then write that message first.
func TestPublisher_RaisedLimit(t *testing.T) {
	t.Parallel()

	b := setup(t, 1)
	topic := b.newTopic(t, 1, map[string]*string{"max.message.bytes": kadm.StringPtr("1000000")})
	var buffered bufferedRecords
	client := b.producer(t, kgo.ProducerBatchMaxBytes(8<<20), kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.WithHooks(&buffered))

	errs := kafka.NewPublisher(client).To(topic).Publish(t.Context(), []*handler.Message{
		{ID: "1", Key: []byte("a"), Payload: make([]byte, 2_000_000)},
		{ID: "2", Key: []byte("a")},
	})

	require.ErrorIs(t, errs[0], kerr.MessageTooLarge)
	require.ErrorIs(t, errs[1], kafka.ErrBehindFailed)
	require.EqualValues(t, 2, buffered.Load(), "only the large message, and its retry alone")
}

// The publisher refuses a client that does not wait for all replicas or that
// may write twice.
func TestPublisher_UnsafeClient(t *testing.T) {
	t.Parallel()

	b := setup(t, 1)
	tests := []struct {
		name string
		opts []kgo.Opt
	}{
		{name: "NotIdempotent", opts: []kgo.Opt{kgo.DisableIdempotentWrite()}},
		{name: "LeaderOnly", opts: []kgo.Opt{kgo.DisableIdempotentWrite(), kgo.RequiredAcks(kgo.LeaderAck())}},
		{name: "NoAck", opts: []kgo.Opt{kgo.DisableIdempotentWrite(), kgo.RequiredAcks(kgo.NoAck())}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			errs := kafka.NewPublisher(b.producer(t, tt.opts...)).To(b.topic).Publish(t.Context(), []*handler.Message{{ID: "one"}})
			require.ErrorIs(t, errs[0], kafka.ErrUnsafeClient)
			require.True(t, handler.IsPermanent(errs[0]))
		})
	}
}

// If the broker does not respond, Publish returns when its context ends. The
// error is not permanent.
func TestPublisher_EndsWithContext(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t, 1)
	p := kafka.NewPublisher(b.producer(t)).To(b.topic)
	require.NoError(t, p.Publish(t.Context(), []*handler.Message{{ID: "warm"}})[0])
	silent := make(chan struct{})
	b.cluster.ControlKey(int16(kmsg.Produce), func(kmsg.Request) (kmsg.Response, error, bool) {
		b.cluster.SleepControl(func() { <-silent })
		return nil, nil, false
	})
	ctx, cancel := context.WithTimeout(t.Context(), 200*time.Millisecond)
	defer cancel()
	errs := p.Publish(ctx, []*handler.Message{{ID: "one"}, {ID: "two"}})
	close(silent)

	for _, err := range errs {
		require.ErrorIs(t, err, context.DeadlineExceeded)
		require.False(t, handler.IsPermanent(err))
	}
	testkit.AwaitWithin(t, "a successful retry", deadline, func() bool {
		return p.Publish(t.Context(), []*handler.Message{{ID: "one"}})[0] == nil
	})
}

func TestPublisher_KeepsOrderOfKey(t *testing.T) {
	t.Parallel()

	b := setup(t, 4)
	p := kafka.NewPublisher(b.producer(t)).To(b.topic)
	for round := range 10 {
		var msgs []*handler.Message
		for i := range 20 {
			msgs = append(msgs, &handler.Message{ID: "evt", Key: []byte("k"), Version: int64(round*20 + i + 1)})
		}
		for _, err := range p.Publish(t.Context(), msgs) {
			require.NoError(t, err)
		}
	}
	last := -1
	for _, r := range b.consume(t, b.topic, 200) {
		require.Equal(t, last+1, int(r.Offset), "one partition, in order")
		last++
		v := handler.Headers{}
		for _, h := range r.Headers {
			v = append(v, handler.Header{Name: h.Key, Value: h.Value})
		}
		version, _ := v.First("message-version")
		require.True(t, bytes.Equal(version, []byte(strconv.Itoa(last+1))), "%s", version)
	}
}

// After a refused message, later messages with its key are not sent.
func TestPublisher_BehindFailed(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	eachBroker(t, 1, func(t *testing.T, b *testBundle) {
		large := make([]byte, 2_000_000)
		_, _ = rand.NewChaCha8([32]byte{}).Read(large)
		p := kafka.NewPublisher(b.producer(t)).To(b.topic)
		require.True(t, p.KeepsOrder())

		errs := p.Publish(t.Context(), []*handler.Message{
			{ID: "1", Key: []byte("a")},
			{ID: "2", Key: []byte("a"), Payload: large},
			{ID: "3", Key: []byte("b")},
			{ID: "4", Key: []byte("a")},
			{ID: "5"},
		})

		for _, i := range []int{0, 2, 4} {
			require.NoError(t, errs[i])
		}
		require.ErrorIs(t, errs[1], kerr.MessageTooLarge)
		require.True(t, handler.IsPermanent(errs[1]))
		require.ErrorIs(t, errs[3], kafka.ErrBehindFailed)
		require.False(t, handler.IsPermanent(errs[3]))
		require.Len(t, b.consume(t, b.topic, 3), 3)
	})
}

// The client refuses a message that would fit its usual batch. The next one of its key must wait.
func TestPublisher_LowerClientLimits(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	const limit = 256 << 10
	eachBroker(t, 1, func(t *testing.T, b *testBundle) {
		batchBytes := func(ofTopic, ofOthers int32) kgo.Opt {
			return kgo.ProducerBatchMaxBytesFn(func(topic string) int32 {
				if topic == b.topic {
					return ofTopic
				}
				return ofOthers
			})
		}
		for name, options := range map[string][]kgo.Opt{
			"buffer":  {kgo.MaxBufferedBytes(limit)},
			"topic":   {batchBytes(limit, 1_000_000)},
			"request": {batchBytes(1_000_000, limit), kgo.BrokerMaxWriteBytes(limit)},
		} {
			p := kafka.NewPublisher(b.producer(t, options...)).To(b.topic)

			errs := p.Publish(t.Context(), []*handler.Message{
				{ID: "1", Key: []byte("a"), Payload: make([]byte, limit+1)},
				{ID: "2", Key: []byte("a")},
				{ID: "3", Key: []byte("b")},
			})

			require.ErrorIs(t, errs[0], kerr.MessageTooLarge, name)
			require.ErrorIs(t, errs[1], kafka.ErrBehindFailed, name)
			require.NoError(t, errs[2], name)
		}
	})
}

// The topic's size limit is below the client's, so the broker refuses a whole
// batch. Only the large message fails permanently.
func TestPublisher_TopicSizeLimit(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	eachBroker(t, 1, func(t *testing.T, b *testBundle) {
		topic := b.newTopic(t, 1, map[string]*string{"max.message.bytes": kadm.StringPtr("10000")})
		large := make([]byte, 20_000)
		_, _ = rand.NewChaCha8([32]byte{}).Read(large)
		p := kafka.NewPublisher(b.producer(t, kgo.ProducerLinger(100*time.Millisecond))).To(topic)

		errs := p.Publish(t.Context(), []*handler.Message{
			{ID: "1", Key: []byte("a")},
			{ID: "2", Key: []byte("a"), Payload: large},
			{ID: "3", Key: []byte("b")},
			{ID: "4", Key: []byte("a")},
			{ID: "5"},
		})

		for _, i := range []int{0, 2, 4} {
			require.NoError(t, errs[i])
		}
		require.ErrorIs(t, errs[1], kerr.MessageTooLarge)
		require.True(t, handler.IsPermanent(errs[1]))
		require.ErrorIs(t, errs[3], kafka.ErrBehindFailed)
		require.Len(t, b.consume(t, topic, 3), 3)
	})
}

// A small message shared a batch with another call's large one, and both
// failed permanently. Only the large message fails.
func TestPublisher_LargeMessageOfAnotherCall(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	eachBroker(t, 1, func(t *testing.T, b *testBundle) {
		topic := b.newTopic(t, 1, map[string]*string{"max.message.bytes": kadm.StringPtr("10000")})
		large := make([]byte, 20_000)
		_, _ = rand.NewChaCha8([32]byte{}).Read(large)
		p := kafka.NewPublisher(b.producer(t, kgo.ProducerLinger(200*time.Millisecond))).To(topic)

		result := make(chan error, 1)
		go func() { result <- p.Publish(t.Context(), []*handler.Message{{ID: "large", Payload: large}})[0] }()

		require.NoError(t, p.Publish(t.Context(), []*handler.Message{{ID: "small"}})[0])
		require.ErrorIs(t, <-result, kerr.MessageTooLarge)
	})
}

// A refusal could arrive between two messages of a key. The client then dropped the
// first one and wrote the second, so a topic with a low limit got them out of order.
func TestPublisher_AfterRefusedBatch(t *testing.T) {
	t.Parallel()

	b := setup(t, 1)
	topic := b.newTopic(t, 1, map[string]*string{"max.message.bytes": kadm.StringPtr("10000")})
	var buffered bufferedRecords
	client := b.producer(t, kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.WithHooks(&buffered))
	p := kafka.NewPublisher(client).To(topic)
	large := &handler.Message{ID: "large", Key: []byte("a"), Payload: make([]byte, 20_000)}
	require.ErrorIs(t, p.Publish(t.Context(), []*handler.Message{large})[0], kerr.MessageTooLarge)
	buffered.Store(0)

	errs := p.Publish(t.Context(), []*handler.Message{large, {ID: "behind", Key: []byte("a")}})

	require.ErrorIs(t, errs[0], kerr.MessageTooLarge)
	require.ErrorIs(t, errs[1], kafka.ErrBehindFailed)
	require.EqualValues(t, 2, buffered.Load(), "only the large message, and its retry alone")

	errs = p.Publish(t.Context(), []*handler.Message{
		{ID: "1", Key: []byte("a"), Payload: []byte("1")},
		{ID: "2", Key: []byte("a"), Payload: []byte("2")},
		nil,
		{ID: "3", Key: []byte("a"), Payload: []byte("3")},
	})

	require.ErrorIs(t, errs[2], kafka.ErrNoMessage)
	for i, r := range b.consume(t, topic, 3) {
		require.Equal(t, strconv.Itoa(i+1), string(r.Value))
	}
}

// Each event type had a topic. An order's first event was too large or had no route, and its second one was published.
func TestPublisher_KeyAcrossTopics(t *testing.T) {
	t.Parallel()

	eachBroker(t, 1, func(t *testing.T, b *testBundle) {
		narrow := b.newTopic(t, 1, map[string]*string{"max.message.bytes": kadm.StringPtr("10000")})
		client := b.producer(t, kgo.ProducerBatchCompression(kgo.NoCompression()))
		p := kafka.NewPublisher(client).Route(func(m *handler.Message) string { return m.Type })
		event := func(key, topic string, size int) *handler.Message {
			return &handler.Message{ID: key + topic, Type: topic, Key: []byte(key), Payload: make([]byte, size)}
		}

		errs := p.Publish(t.Context(), []*handler.Message{
			event("large", narrow, 20_000), event("large", b.topic, 1),
			event("unrouted", "", 1), event("unrouted", b.topic, 1),
			event("good", narrow, 1), event("good", b.topic, 1),
		})

		for i, want := range []error{kerr.MessageTooLarge, kafka.ErrBehindFailed, kafka.ErrNoTopic, kafka.ErrBehindFailed, nil, nil} {
			require.ErrorIs(t, errs[i], want, "message %d", i)
		}
		require.Equal(t, "good", string(b.consume(t, b.topic, 1)[0].Key))
	})
}

// A key that changes its topic must not wait for another key's record, which gets no answer.
func TestPublisher_KeyAcrossTopicsBesideAMissingOne(t *testing.T) {
	t.Parallel()

	b := setup(t, 1)
	other := b.newTopic(t, 1, nil)
	p := kafka.NewPublisher(b.producer(t, kgo.UnknownTopicRetries(-1), kgo.MetadataMinAge(tick))).Route(func(m *handler.Message) string { return m.Type })
	ctx, cancel := context.WithCancel(t.Context())
	var call sync.WaitGroup
	defer call.Wait()
	defer cancel()

	call.Go(func() {
		p.Publish(ctx, []*handler.Message{{Type: "missing", Key: []byte("a")}, {Type: b.topic, Key: []byte("b")}, {Type: other, Key: []byte("b")}})
	})

	require.Equal(t, "b", string(b.consume(t, other, 1)[0].Key))
}
