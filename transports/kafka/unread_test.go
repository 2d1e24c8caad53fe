package kafka_test

import (
	"context"
	"errors"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/postgres/durable"
	"github.com/semel-go/semel/internal/tables/lostcommits"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/transports/kafka"
	"github.com/semel-go/semel/transports/transporttest"
)

const cannotRead = "some records cannot be read; retrying"

// watched starts a source that checks itself often, and whose client gives up a request soon.
func (b *testBundle) watched(t *testing.T, opts ...kgo.Opt) (*running, *log) {
	t.Helper()
	logged := &log{}
	config := b.config()
	config.Logger = logged.logger()
	source := b.sourceOf(config, append(opts, shortBackoff(), kgo.RequestRetries(2))...)
	source.SetWatchInterval(50 * time.Millisecond)
	return start(t, source, transporttest.SinkConfig{}), logged
}

// awaitDown waits until the source reports an outage whose error contains cause.
func (r *running) awaitDown(t *testing.T, cause string) {
	t.Helper()
	testkit.Await(t, "an outage with the cause "+cause, func() bool {
		_, err := r.source.Backlog(t.Context())
		return handler.IsBrokerDown(err) && strings.Contains(err.Error(), cause)
	})
}

func (r *running) awaitUp(t *testing.T) {
	t.Helper()
	testkit.Await(t, "the end of the outage", func() bool {
		_, err := r.source.Backlog(t.Context())
		return !handler.IsBrokerDown(err)
	})
}

// firewalled returns an option with which only the broker at address is behind n.
func firewalled(n *network, address string) kgo.Opt {
	return kgo.Dialer(func(ctx context.Context, kind, to string) (net.Conn, error) {
		if to == address {
			return n.dial(ctx, kind, to)
		}
		return new(net.Dialer).DialContext(ctx, kind, to)
	})
}

// The source cannot reach the leader of one of its two partitions, which must not look like an idle
// partition. It reads the other one, and reports the address unless it is paused.
func TestSource_UnreachableLeader(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t, 2)
	near := b.cluster.CoordinatorFor(b.group)
	far := 1 - near
	require.NoError(t, b.cluster.MoveTopicPartition(b.topic, 0, near))
	require.NoError(t, b.cluster.MoveTopicPartition(b.topic, 1, far))
	b.produce(t, 0, "near")
	b.produce(t, 1, "far")
	b.commit(t, 1, 0) // a first start would wait for the age of this partition
	var n network
	n.cut()
	r, logged := b.watched(t, firewalled(&n, b.brokers[far]), kgo.SeedBrokers(b.brokers[near]))

	r.awaitDown(t, "is not responding at "+b.brokers[far])
	require.True(t, logged.Has(cannotRead, b.brokers[far]), logged.String())
	require.Equal(t, []string{"near"}, payloads(r.take(t, 1)))

	r.source.Pause()
	r.awaitUp(t)
	r.source.Resume()
	r.awaitDown(t, b.brokers[far])

	n.restore()
	require.Equal(t, []string{"far"}, payloads(r.take(t, 1)))
	r.awaitUp(t)
}

// The source cannot reach its group's coordinator, so it gets no partitions. That must not look like a standby.
func TestSource_UnreachableCoordinator(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t, 1)
	far := b.cluster.CoordinatorFor(b.group)
	b.produce(t, 0, "a")
	var n network
	n.cut()
	r, _ := b.watched(t, firewalled(&n, b.brokers[far]), kgo.SeedBrokers(b.brokers[1-far]))

	r.awaitDown(t, "is not responding at "+b.brokers[far])

	n.restore()
	r.take(t, 1)
	r.awaitUp(t)
}

// The seed answers, but the addresses that the brokers advertise do not, as often with Docker. The source
// must not look like a standby.
func TestSource_UnreachableAdvertisedAddress(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	eachBroker(t, 1, func(t *testing.T, b *testBundle) {
		const seed = "seed.invalid:9092"
		var n network
		n.cut()
		r, _ := b.watched(t, kgo.SeedBrokers(seed), kgo.Dialer(func(ctx context.Context, kind, to string) (net.Conn, error) {
			if to == seed {
				return new(net.Dialer).DialContext(ctx, kind, b.brokers[0])
			}
			return n.dial(ctx, kind, to)
		}))

		_, port, err := net.SplitHostPort(b.brokers[0])
		require.NoError(t, err)
		r.awaitDown(t, ":"+port+": unable to dial")
	})
}

// The brokers answer, but refuse one step of reading again and again. The source must not report a
// backlog as if it were reading.
func TestSource_RefusedStep(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	refusal := kerr.UnknownServerError
	tests := []struct {
		name   string
		key    kmsg.Key
		refuse func(kmsg.Request) kmsg.Response
		want   string
	}{
		{name: "Join", key: kmsg.JoinGroup, want: "join the group", refuse: func(req kmsg.Request) kmsg.Response {
			resp := req.ResponseKind().(*kmsg.JoinGroupResponse)
			resp.ErrorCode = refusal.Code
			return resp
		}},
		{name: "Fetch", key: kmsg.Fetch, want: "/0", refuse: refuseFetch(refusal)},
		{name: "Commit", key: kmsg.OffsetCommit, want: "/0", refuse: func(req kmsg.Request) kmsg.Response {
			resp := req.ResponseKind().(*kmsg.OffsetCommitResponse)
			for _, topic := range req.(*kmsg.OffsetCommitRequest).Topics {
				partitions := []kmsg.OffsetCommitResponseTopicPartition{{ErrorCode: refusal.Code}}
				resp.Topics = append(resp.Topics, kmsg.OffsetCommitResponseTopic{Topic: topic.Topic, TopicID: topic.TopicID, Partitions: partitions})
			}
			return resp
		}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			b := setup(t, 1)
			b.produce(t, 0, "a")
			var isFixed atomic.Bool
			b.cluster.ControlKey(tt.key.Int16(), func(req kmsg.Request) (kmsg.Response, error, bool) {
				b.cluster.KeepControl()
				return tt.refuse(req), nil, !isFixed.Load()
			})
			r, logged := b.watched(t)

			r.awaitDown(t, tt.want+": "+refusal.Message)
			require.Contains(t, logged.String(), cannotRead)

			isFixed.Store(true)
			r.take(t, 1)
			r.awaitUp(t)
		})
	}
}

func refuseFetch(refusal *kerr.Error) func(kmsg.Request) kmsg.Response {
	return func(req kmsg.Request) kmsg.Response {
		resp := req.ResponseKind().(*kmsg.FetchResponse)
		for _, topic := range req.(*kmsg.FetchRequest).Topics {
			p := kmsg.NewFetchResponseTopicPartition()
			p.ErrorCode = refusal.Code
			resp.Topics = append(resp.Topics, kmsg.FetchResponseTopic{Topic: topic.Topic, TopicID: topic.TopicID, Partitions: []kmsg.FetchResponseTopicPartition{p}})
		}
		return resp
	}
}

// The leader lists its offsets, but each fetch fails in a way that the client retries in silence. The
// source must report that, and not only a growing backlog.
func TestSource_HiddenFetchFailure(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	tests := []struct {
		name    string
		refusal *kerr.Error // nil closes the connection
		want    string
	}{
		{name: "BrokenDisk", refusal: kerr.KafkaStorageError, want: "/0: KAFKA_STORAGE_ERROR"},
		{name: "CorruptLog", refusal: kerr.CorruptMessage, want: "/0: CORRUPT_MESSAGE"},
		{name: "ClosedConnection", want: "fetch from broker"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			b := setup(t, 1)
			b.produce(t, 0, "a")
			var isFixed atomic.Bool
			b.cluster.ControlKey(kmsg.Fetch.Int16(), func(req kmsg.Request) (kmsg.Response, error, bool) {
				b.cluster.KeepControl()
				if tt.refusal == nil {
					return nil, net.ErrClosed, !isFixed.Load()
				}
				return refuseFetch(tt.refusal)(req), nil, !isFixed.Load()
			})
			r, logged := b.watched(t)

			r.awaitDown(t, tt.want)
			require.True(t, logged.Has(cannotRead, tt.want), logged.String())

			isFixed.Store(true)
			r.take(t, 1)
			r.awaitUp(t)
		})
	}
}

// A producer compresses with a codec that the source's decompressor refuses. The broker sees no error.
func TestSource_UndecodableRecords(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t, 1)
	record := &kgo.Record{Topic: b.topic, Value: []byte(strings.Repeat("a", 1000))}
	require.NoError(t, b.producer(t, kgo.ProducerBatchCompression(kgo.GzipCompression())).ProduceSync(t.Context(), record).FirstErr())
	r, _ := b.watched(t, kgo.WithDecompressor(noCodecs{}))

	r.awaitDown(t, errors.ErrUnsupported.Error())
}

type noCodecs struct{}

func (noCodecs) Decompress([]byte, kgo.CompressionCodecType) ([]byte, error) {
	return nil, errors.ErrUnsupported
}

// Each answer to a fetch is a little larger than the client may read, although each record would fit.
func TestSource_OversizedAnswers(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	const record, limit = 200_000, 400_154 // the limit is the size of two batches
	b := setup(t, 1)
	producer := b.producer(t, kgo.ProducerBatchCompression(kgo.NoCompression()))
	for range 2 {
		require.NoError(t, producer.ProduceSync(t.Context(), &kgo.Record{Topic: b.topic, Value: make([]byte, record)}).FirstErr())
	}
	r, _ := b.watched(t, kgo.FetchMaxBytes(limit), kgo.FetchMaxPartitionBytes(limit), kgo.BrokerMaxReadBytes(limit))

	r.awaitDown(t, "BrokerMaxReadBytes")
}

// The leader sends the source to a follower in its rack, which the source cannot reach. The client goes
// back and forth between them in silence.
func TestSource_UnreachableFollower(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t, 1)
	leader := b.cluster.CoordinatorFor(b.group)
	follower := 1 - leader
	require.NoError(t, b.cluster.MoveTopicPartition(b.topic, 0, leader))
	b.cluster.SetFollowers(b.topic, 0, []int32{follower})
	b.produce(t, 0, "a")
	b.cluster.ControlKey(kmsg.Fetch.Int16(), func(req kmsg.Request) (kmsg.Response, error, bool) {
		b.cluster.KeepControl()
		resp := refuseFetch(&kerr.Error{})(req).(*kmsg.FetchResponse)
		for _, topic := range resp.Topics {
			topic.Partitions[0].PreferredReadReplica = follower
		}
		return resp, nil, req.(*kmsg.FetchRequest).Rack != "" && b.cluster.CurrentNode() == leader
	})
	var n network
	n.cut()
	r, _ := b.watched(t, firewalled(&n, b.brokers[follower]), kgo.SeedBrokers(b.brokers[leader]), kgo.Rack("b"))

	r.awaitDown(t, "is not responding at "+b.brokers[follower])

	n.restore()
	r.take(t, 1)
	r.awaitUp(t)
}

// A partition's log ends with offsets that have no records, as after a compaction. Its position stands
// still before the end, but it is healthy, also after one failed fetch.
func TestSource_EmptyEndOfLogIsHealthy(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t, 1)
	b.cluster.ControlKey(kmsg.ListOffsets.Int16(), func(req kmsg.Request) (kmsg.Response, error, bool) {
		b.cluster.KeepControl()
		topic, p := req.(*kmsg.ListOffsetsRequest).Topics[0], kmsg.NewListOffsetsResponseTopicPartition()
		p.Offset = 5
		resp := req.ResponseKind().(*kmsg.ListOffsetsResponse)
		resp.Topics = []kmsg.ListOffsetsResponseTopic{{Topic: topic.Topic, Partitions: []kmsg.ListOffsetsResponseTopicPartition{p}}}
		return resp, nil, topic.Partitions[0].Timestamp == -1 // the end of the log
	})
	b.cluster.ControlKey(kmsg.Fetch.Int16(), func(req kmsg.Request) (kmsg.Response, error, bool) {
		return refuseFetch(kerr.UnknownServerError)(req), nil, true
	})
	asks := &requests{key: kmsg.ListOffsets}
	_, logged := b.watched(t, kgo.WithHooks(asks))

	testkit.Await(t, "several checks", func() bool { return asks.Load() > 20 })

	require.NotContains(t, logged.String(), cannotRead)
}

// A quota makes the broker throttle a fetch for longer than a check waits, and the client's other requests to
// that broker wait behind the fetch. The source is slow, and not down.
func TestSource_ThrottledIsHealthy(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t, 1)
	require.NoError(t, b.cluster.MoveTopicPartition(b.topic, 0, 0)) // a check asks this broker first
	b.produce(t, 0, "before")
	logged := &log{}
	config := b.config()
	config.Logger = logged.logger()
	source := b.sourceOf(config)
	source.SetWatchInterval(time.Second)
	r := start(t, source, transporttest.SinkConfig{})
	r.take(t, 1)
	throttled := make(chan struct{})
	b.cluster.ControlKey(kmsg.Fetch.Int16(), func(req kmsg.Request) (kmsg.Response, error, bool) {
		defer close(throttled)
		resp := req.ResponseKind().(*kmsg.FetchResponse)
		resp.ThrottleMillis = 16_000
		return resp, nil, true
	})
	<-throttled

	b.produce(t, 0, "after")

	require.Equal(t, []string{"after"}, payloads(r.take(t, 1)))
	require.NotContains(t, logged.String(), "Kafka cannot be reached")
	require.NotContains(t, logged.String(), cannotRead)
}

// The brokers do not tell the marks of a new partition, which therefore delivers nothing. The source must
// report that, and not only log a warning.
func TestSource_MarksUnavailable(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	for want, hasCommit := range map[string]bool{"load the checkpoints": true, "find the start": false} {
		t.Run(want, func(t *testing.T) {
			t.Parallel()

			b := setup(t, 1)
			b.produce(t, 0, "a")
			if hasCommit {
				b.commit(t, 0, 0)
			}
			var isFixed atomic.Bool
			b.cluster.ControlKey(kmsg.OffsetFetch.Int16(), func(req kmsg.Request) (kmsg.Response, error, bool) {
				b.cluster.KeepControl()
				group := req.(*kmsg.OffsetFetchRequest).Groups[0].Group
				resp := req.ResponseKind().(*kmsg.OffsetFetchResponse)
				resp.Groups = []kmsg.OffsetFetchResponseGroup{{Group: group, ErrorCode: kerr.UnknownServerError.Code}}
				return resp, nil, group != b.group && !isFixed.Load()
			})
			r := &running{source: b.source()}
			r.source.SetWatchInterval(50 * time.Millisecond)
			startSink(t, r.source, trackingSink{})

			r.awaitDown(t, want)

			isFixed.Store(true)
			r.awaitUp(t)
		})
	}
}

// trackingSink makes a source load its marks. It allows no delivery, because it never gives a verdict.
type trackingSink struct{ sinkFunc }

func (s trackingSink) Track(lostcommits.Group) lostcommits.Tracker { return s }

func (trackingSink) Identity(context.Context) (string, error)                   { return "database", nil }
func (trackingSink) ReportCheckpoints(error)                                    {}
func (trackingSink) Bind(ctx context.Context, _ durable.Server) context.Context { return ctx }
func (trackingSink) Close()                                                     {}

// Stored returns a row, so that the search for a start loads the marks too.
func (trackingSink) Stored(context.Context) (map[lostcommits.Partition]int64, error) {
	return map[lostcommits.Partition]int64{{}: 0}, nil
}

func (trackingSink) Sync(context.Context, []lostcommits.Progress) ([]lostcommits.Verdict, error) {
	return nil, errRetry
}

// One member has an idle partition whose fetch has failed once, and the other is a standby. Neither reads
// a record, and both are healthy.
func TestSource_IdleAndStandbyAreHealthy(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t, 1)
	b.cluster.ControlKey(kmsg.Fetch.Int16(), func(req kmsg.Request) (kmsg.Response, error, bool) {
		topic, p := req.(*kmsg.FetchRequest).Topics[0], kmsg.NewFetchResponseTopicPartition()
		p.ErrorCode = kerr.UnknownServerError.Code
		resp := req.ResponseKind().(*kmsg.FetchResponse)
		resp.Topics = []kmsg.FetchResponseTopic{{Topic: topic.Topic, TopicID: topic.TopicID, Partitions: []kmsg.FetchResponseTopicPartition{p}}}
		return resp, nil, true
	})
	ownerAsks, standbyAsks := &requests{key: kmsg.ListOffsets}, &requests{key: kmsg.OffsetFetch}
	_, ownerLog := b.watched(t, kgo.WithHooks(ownerAsks))
	ownerLog.await(t, "partition fetch failed")
	_, standbyLog := b.watched(t, kgo.WithHooks(standbyAsks))

	ownerAsks.Store(0)
	testkit.Await(t, "several checks of both members", func() bool { return ownerAsks.Load() > 10 && standbyAsks.Load() > 10 })

	require.NotContains(t, ownerLog.String()+standbyLog.String(), cannotRead)
}

// requests counts a client's requests of one kind.
type requests struct {
	atomic.Int64

	key kmsg.Key
}

func (r *requests) OnBrokerE2E(_ kgo.BrokerMetadata, key int16, _ kgo.BrokerE2E) {
	if key == r.key.Int16() {
		r.Add(1)
	}
}

// The partition's leader accepts no connection, or never answers. A relay's error must name that broker, and
// not say only that its attempt has timed out.
func TestPublisher_NamesTheUnreachableBroker(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	for name, dial := range map[string]func(context.Context) error{
		"Refused": func(context.Context) error { return &net.OpError{Op: "dial", Err: errors.New("refused")} },
		"Silent":  func(ctx context.Context) error { <-ctx.Done(); return ctx.Err() },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			b := setup(t, 1)
			require.NoError(t, b.cluster.MoveTopicPartition(b.topic, 0, 1))
			dialer := kgo.Dialer(func(ctx context.Context, kind, to string) (net.Conn, error) {
				if to == b.brokers[1] {
					return nil, dial(ctx)
				}
				return new(net.Dialer).DialContext(ctx, kind, to)
			})
			p := kafka.NewPublisher(b.producer(t, dialer)).To(b.topic)

			testkit.Await(t, "an error with the broker's address", func() bool {
				ctx, cancel := context.WithTimeout(t.Context(), 200*time.Millisecond)
				defer cancel()
				err := p.Publish(ctx, []*handler.Message{{ID: "a"}})[0]
				require.True(t, handler.IsBrokerDown(err), err)
				return strings.Contains(err.Error(), "broker 1 is not responding at "+b.brokers[1])
			})
		})
	}
}
