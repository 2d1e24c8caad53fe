package kafka_test

import (
	"errors"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/transports/kafka"
	"github.com/semel-go/semel/transports/transporttest"
)

// A paused source fetches nothing, so it must ask the broker for the end of each partition.
func TestSource_Backlog(t *testing.T) {
	t.Parallel()

	eachBroker(t, 2, func(t *testing.T, b *testBundle) {
		source := b.source()
		b.produce(t, 0, "settled", "in flight")
		r := start(t, source, transporttest.SinkConfig{})
		r.awaitStats(t, func(s kafka.SourceStats) bool { return s.Partitions == 2 }, "it has both partitions")
		r.sink.Next(t).Settled()
		inFlight := r.sink.Next(t)
		defer inFlight.Settled()
		source.Pause()
		b.produce(t, 0, "a", "b")
		b.produce(t, 1, "c")

		backlog, err := source.Backlog(t.Context())

		require.NoError(t, err)
		require.Equal(t, map[string]int64{b.topic + "/0": 3, b.topic + "/1": 1}, backlog)
	})
}

func TestSource_BacklogOfAMissingTopic(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t, 1)
	config := b.config()
	config.Topics = []string{b.topic + "-missing"}
	source := b.sourceOf(config)
	start(t, source, transporttest.SinkConfig{})
	isDown := func() bool {
		_, err := source.Backlog(t.Context())
		return handler.IsBrokerDown(err) && errors.Is(err, kerr.UnknownTopicOrPartition)
	}
	testkit.Await(t, "a source that is down", isDown)

	b.createTopic(t, config.Topics[0], 1, nil)

	testkit.Await(t, "a source that is back", func() bool { return !isDown() })
}
