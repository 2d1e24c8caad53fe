package kafka_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/transports/kafka"
	"github.com/semel-go/semel/transports/transporttest"
)

// With KIP-848 too, the source logs a missing topic and waits for it.
func TestSource_MissingTopicServerSide(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	eachBroker(t, 1, func(t *testing.T, b *testBundle) {
		missing := b.topic + "-later"
		var logged log
		config := b.config()
		config.Topics, config.Logger = []string{missing}, logged.logger()
		r := start(t, b.sourceOf(config, kgo.ServerSideBalancer()), transporttest.SinkConfig{})
		logged.await(t, "a topic does not exist; waiting for it")
		require.Contains(t, logged.String(), missing)

		b.createTopic(t, missing, 1, nil)
		b.topic = missing
		b.produce(t, 0, "there")
		require.Equal(t, []string{"there"}, payloads(r.take(t, 1)))
	})
}

// shortBackoff speeds up the client's retries. The client reports a recreated topic
// only after six failed fetches, which by default takes 18 seconds.
func shortBackoff() kgo.Opt {
	return kgo.RetryBackoffFn(func(int) time.Duration { return 200 * time.Millisecond })
}

// A topic is deleted while the source fetches from it, and Run logs that it waits.
// Recreating the topic ends Run, which names it.
func TestSource_TopicDeleted(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	eachBroker(t, 1, func(t *testing.T, b *testBundle) {
		b.produce(t, 0, numbered(0, 2)...)
		var logged log
		config := b.config()
		config.Logger = logged.logger()
		source := b.sourceOf(config, shortBackoff())
		source.SetWatchInterval(200 * time.Millisecond)
		r := start(t, source, transporttest.SinkConfig{})
		out := r.take(t, 2)
		out[0].Settled()
		b.awaitCommitted(t, 0, 1)
		b.deleteTopic(t)
		out[1].Settled() // cannot be committed
		logged.await(t, "a topic does not exist; waiting for it")

		b.createTopic(t, b.topic, 1, nil)

		err := r.await(t)
		require.ErrorIs(t, err, kerr.UnknownTopicID)
		require.ErrorContains(t, err, b.topic)
		require.ErrorContains(t, err, "the topic was deleted or recreated: restart")
	})
}

// A member that rejoins its group after the deletion has no offset to fetch from,
// so no fetch fails. Run logs that it waits. Recreating the topic ends Run.
func TestSource_TopicDeletedBeforeRejoin(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	eachBroker(t, 1, func(t *testing.T, b *testBundle) {
		b.produce(t, 0, "old")
		var logged log
		config := b.config()
		config.Logger = logged.logger()
		source := b.sourceOf(config, kgo.ClientID("member"), shortBackoff())
		source.SetWatchInterval(200 * time.Millisecond)
		r := start(t, source, transporttest.SinkConfig{})
		old := r.sink.Next(t)
		old.Settled()
		b.awaitCommitted(t, 0, 1)

		source.Pause() // or failed fetches could end Run before the member rejoins
		b.deleteTopic(t)
		b.expel(t, "member")
		require.Eventually(t, func() bool { return isClosed(old.Revoked) }, deadline, tick, "the member should lose its partition")
		r.awaitStats(t, func(s kafka.SourceStats) bool { return s.Partitions == 1 }, "the member should rejoin")
		source.Resume()
		logged.await(t, "a topic does not exist; waiting for it")
		require.False(t, isClosed(r.ended), "Run should wait for the topic")

		b.createTopic(t, b.topic, 1, nil)
		err := r.await(t)
		require.ErrorIs(t, err, kerr.UnknownTopicID)
		require.ErrorContains(t, err, "the topic was deleted or recreated: restart")
	})
}

// With KIP-848, the group revokes the partitions of a deleted topic, and Run
// logs that it waits. Recreating the topic ends Run, because the client has
// cached the old id. A new Run consumes the new topic from its start.
func TestSource_TopicDeletedServerSide(t *testing.T) {
	t.Parallel()
	services.Long(t)

	eachBroker(t, 1, func(t *testing.T, b *testBundle) {
		b.produce(t, 0, numbered(0, 2)...)
		var logged log
		config := b.config()
		config.Logger = logged.logger()
		r := start(t, b.sourceOf(config, kgo.ServerSideBalancer()), transporttest.SinkConfig{})
		out := r.take(t, 2)
		out[0].Settled()
		b.awaitCommitted(t, 0, 1)
		b.deleteTopic(t)
		require.Eventually(t, func() bool { return isClosed(out[1].Revoked) }, deadline, tick)
		out[1].Settled()
		logged.await(t, "a topic does not exist; waiting for it")
		require.Contains(t, logged.String(), b.topic)

		b.createTopic(t, b.topic, 1, nil)
		b.produce(t, 0, "new")
		err := r.await(t)
		require.ErrorIs(t, err, kerr.UnknownTopicID)
		require.ErrorContains(t, err, "the topic was deleted or recreated: restart")

		again := start(t, b.source(kgo.ServerSideBalancer()), transporttest.SinkConfig{})
		d := again.sink.Next(t)
		require.Equal(t, "new", string(d.Message.Payload))
		require.NotEqual(t, out[0].Message.Origin.Position, d.Message.Origin.Position, "another message at the same offset")
		d.Settled()
		b.awaitCommitted(t, 0, 1)
		again.stop(t)
	})
}
