package kafka_test

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/transports/kafka"
	"github.com/semel-go/semel/transports/transporttest"
)

// A slow record must not cause unlimited fetching. The window bounds memory use
// and the redeliveries after a crash.
func TestSource_WindowRecords(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	eachBroker(t, 2, func(t *testing.T, b *testBundle) {
		config := b.config()
		config.WindowRecords = 10
		b.produce(t, 0, numbered(0, 10)...)
		r := start(t, b.sourceOf(config), transporttest.SinkConfig{})
		first := r.take(t, 10)
		r.awaitStats(t, func(s kafka.SourceStats) bool { return s.Held == 1 }, "the window is full")

		b.produce(t, 0, numbered(10, 30)...)
		settle(first[1:]) // all but the lowest: nothing can be committed
		r.sink.RequireQuiet(t)
		b.produce(t, 1, "another partition")
		require.Equal(t, []string{"another partition"}, payloads(r.take(t, 1)), "only the full one is held")
		require.Zero(t, r.source.Stats().Waiting, "nothing more was fetched")

		first[0].Settled()
		require.Equal(t, numbered(10, 30), payloads(r.take(t, 20)), "half of the window is free")
		b.awaitCommitted(t, 0, 10)
	})
}

// Partitions share one window, so memory use does not grow with their number.
func TestSource_WindowIsShared(t *testing.T) {
	t.Parallel()

	b := setup(t, 4)
	config := b.config()
	config.WindowRecords = 40
	for p := range int32(4) {
		b.produce(t, p, numbered(0, 10)...)
	}
	r := start(t, b.sourceOf(config), transporttest.SinkConfig{})
	taken := r.take(t, 40)
	r.awaitStats(t, func(s kafka.SourceStats) bool { return s.Held == 4 }, "each share of ten is used")

	settle(taken)
	r.awaitStats(t, func(s kafka.SourceStats) bool { return s.Held == 0 }, "the commits resume fetching")
}

func TestSource_WindowBytes(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t, 1)
	config := b.config()
	config.WindowBytes = 10_000
	b.produce(t, 0, strings.Repeat("x", 6_000))
	r := start(t, b.sourceOf(config), transporttest.SinkConfig{})
	small := r.take(t, 1)
	b.produce(t, 0, strings.Repeat("y", 6_000))
	large := r.take(t, 1)
	r.awaitStats(t, func(s kafka.SourceStats) bool { return s.Held == 1 }, "the window is full")

	b.produce(t, 0, strings.Repeat("z", 20_000)) // larger than a whole window
	settle(small)
	b.awaitCommitted(t, 0, 1)
	r.sink.RequireQuiet(t) // 6,000 bytes are more than half
	settle(large)
	settle(r.take(t, 1))
	b.produce(t, 0, "after")
	settle(r.take(t, 1))
	b.awaitCommitted(t, 0, 4)
}

// A window full of settled records triggers a commit. Otherwise a busy
// partition would be limited to one window per commit interval.
func TestSource_WindowCommitsEarly(t *testing.T) {
	t.Parallel()

	b := setup(t, 1)
	config := b.config()
	config.WindowRecords = 1
	b.produce(t, 0, "first")
	source := b.sourceOf(config)
	source.SetCommitInterval(time.Hour) // only an early commit can free the window
	r := start(t, source, transporttest.SinkConfig{Settle: true})
	const n = 10
	for i := range n {
		b.produce(t, 0, "next")
		require.Eventually(t, func() bool { return len(r.sink.Arrived()) >= i+2 }, deadline, tick)
	}
}

// The client keeps a fetch pause across assignments. The source must clear it,
// or a reassigned partition would never be fetched.
func TestSource_WindowPauseEndsWithAssignment(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t, 1)
	config := b.config()
	config.WindowRecords = 5
	b.produce(t, 0, numbered(0, 5)...)
	r := start(t, b.sourceOf(config, kgo.ClientID("expelled")), transporttest.SinkConfig{})
	out := r.take(t, 5)
	r.awaitStats(t, func(s kafka.SourceStats) bool { return s.Held == 1 }, "the window is full")
	b.expel(t, "expelled")

	require.Equal(t, payloads(out), payloads(r.take(t, 5)), "it is fetched again")
}
