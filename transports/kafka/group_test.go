package kafka_test

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/transports/kafka"
	"github.com/semel-go/semel/transports/transporttest"
)

// eachProtocol runs a test with both group protocols, on both brokers.
func eachProtocol(t *testing.T, partitions int32, test func(t *testing.T, b *testBundle, protocol kgo.Opt)) {
	t.Helper()
	for name, protocol := range map[string]kgo.Opt{"Classic": kgo.Balancers(kgo.CooperativeStickyBalancer()), "ServerSide": kgo.ServerSideBalancer()} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			eachBroker(t, partitions, func(t *testing.T, b *testBundle) {
				if name == "ServerSide" && b.cluster == nil {
					services.Long(t) // each step waits for a heartbeat, 5 s
				}
				test(t, b, protocol)
			})
		})
	}
}

// frequentSource returns a source that checks the brokers often, and its log.
func (b *testBundle) frequentSource(opts ...kgo.Opt) (*kafka.Source, *log) {
	logged, config := &log{}, b.config()
	config.Logger = logged.logger()
	source := b.sourceOf(config, opts...)
	source.SetWatchInterval(100 * time.Millisecond)
	return source, logged
}

// Partitions added under a running consumer were read after five minutes.
// The source finds them at its next check and logs the change.
func TestSource_PartitionsAdded(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	eachProtocol(t, 1, func(t *testing.T, b *testBundle, protocol kgo.Opt) {
		b.produce(t, 0, "old")
		source, logged := b.frequentSource(protocol, kgo.MetadataMaxAge(time.Hour))
		start(t, source, transporttest.SinkConfig{Settle: true})
		b.awaitCommitted(t, 0, 1)

		added, err := b.admin.CreatePartitions(t.Context(), 1, b.topic)
		require.NoError(t, err)
		require.NoError(t, added.Error())
		logged.await(t, "before=1 after=2")
		b.client = b.producer(t, kgo.RecordPartitioner(kgo.ManualPartitioner()))
		b.produce(t, 1, "new")

		b.awaitCommitted(t, 1, 1)
		require.Equal(t, 1, strings.Count(logged.String(), "partitions were added"))
	})
}

// namedSink is the sink of a consumer.
type namedSink struct {
	sinkFunc
	name string
}

func (s namedSink) Consumer() string { return s.name }

// Two consumers in one group each got half of the messages, silently.
// Both warn and name each other.
func TestSource_SharedGroup(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	eachProtocol(t, 2, func(t *testing.T, b *testBundle, protocol kgo.Opt) {
		one, oneLog := b.frequentSource(protocol)
		two, twoLog := b.frequentSource(protocol, kgo.ClientID("custom"))
		accept := func(d *handler.Delivery) { d.Settled() }
		startSink(t, one, namedSink{accept, "shipping"})
		startSink(t, two, namedSink{accept, "billing eu"})
		require.Eventually(t, func() bool { return one.Stats().Partitions == 1 && two.Stats().Partitions == 1 }, deadline, tick)
		b.produce(t, 0, "a")
		b.produce(t, 1, "b")

		oneLog.await(t, `consumer=shipping other_consumer="billing eu"`)
		twoLog.await(t, `consumer="billing eu" other_consumer=shipping`)
		b.awaitCommitted(t, 0, 1)
		b.awaitCommitted(t, 1, 1)
		require.Equal(t, 1, strings.Count(oneLog.String(), "other_consumer"))
	})
}

// The consumer's name in a commit does not hide that its process died.
func TestSource_SuspectsAfterNamedOwner(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t, 1)
	b.produce(t, 0, "record")
	var link network
	static, out := kgo.InstanceID("shipping-1"), make(chan *handler.Delivery, 1)
	startSink(t, b.source(static, link.opt()), namedSink{func(d *handler.Delivery) { out <- d }, "shipping"})
	d := <-out
	defer d.Settled()
	require.Equal(t, stateRunning+" consumer=shipping", b.owner(t, 0))
	link.cut()

	successor := start(t, b.source(static), transporttest.SinkConfig{})
	require.True(t, successor.sink.Next(t).Message.Origin.Redelivered)
}

// With KIP-848, a static member that was killed could not start until its
// old session ended. The source waits for that end and then consumes.
func TestSource_InstanceIDStillHeld(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	restart := func(t *testing.T, b *testBundle) {
		t.Helper()
		b.produce(t, 0, "record")
		var link network
		static := kgo.InstanceID("shipping-1")
		start(t, b.source(kgo.ServerSideBalancer(), static, link.opt()), transporttest.SinkConfig{}).take(t, 1)
		source, logged := b.frequentSource(kgo.ServerSideBalancer(), static, kgo.RetryBackoffFn(func(int) time.Duration { return 5 * tick }))
		next := start(t, source, transporttest.SinkConfig{Settle: true})
		logged.await(t, "instance id is in use")

		link.cut()
		b.awaitCommitted(t, 0, 1)
		next.stop(t)
		link.restore() // lets the first source shut down quickly
	}
	t.Run("Kfake", func(t *testing.T) {
		t.Parallel()
		restart(t, setup(t, 1, kfake.BrokerConfigs(map[string]string{
			"group.consumer.session.timeout.ms": "6000", "group.consumer.heartbeat.interval.ms": "100",
		})))
	})
	t.Run("Kafka", func(t *testing.T) {
		t.Parallel()
		services.Long(t) // a session lasts 45 s
		restart(t, setupOn(t, nil, services.RealKafka(t), 1))
	})
}
