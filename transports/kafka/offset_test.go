package kafka_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/transports/kafka"
	"github.com/semel-go/semel/transports/transporttest"
)

// deleteBefore makes the log of a partition begin at offset, as retention does.
func (b *testBundle) deleteBefore(t *testing.T, partition int32, offset int64) {
	t.Helper()
	offsets := kadm.Offsets{}
	offsets.AddOffset(b.topic, partition, offset, -1)
	_, err := b.admin.DeleteRecords(t.Context(), offsets)
	require.NoError(t, err)
}

// A new group starts at the oldest record; the user may choose otherwise.
func TestSource_StartOffset(t *testing.T) {
	t.Parallel()

	eachBroker(t, 1, func(t *testing.T, b *testBundle) {
		b.produce(t, 0, numbered(0, 5)...)
		b.deleteBefore(t, 0, 2)
		r := start(t, b.source(), transporttest.SinkConfig{})
		require.Equal(t, numbered(2, 5), payloads(r.take(t, 3)))
		require.Zero(t, r.source.Stats().RecordsLost, "records deleted before the group existed are not lost")
	})
	t.Run("AtEnd", func(t *testing.T) {
		t.Parallel()
		b := setup(t, 1)
		b.produce(t, 0, "old")
		r := start(t, b.source(kgo.ConsumeStartOffset(kgo.NewOffset().AtEnd())), transporttest.SinkConfig{})
		b.awaitCommitted(t, 0, 1)
		b.produce(t, 0, "new")
		require.Equal(t, []string{"new"}, payloads(r.take(t, 1)))
	})
}

// Retention deleted the committed offset, and the consumer silently
// skipped to the end (franz-go#309, #1416).
func TestSource_FellOffRetention(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	eachBroker(t, 1, func(t *testing.T, b *testBundle) {
		b.produce(t, 0, numbered(0, 10)...)
		b.commit(t, 0, 2)
		b.deleteBefore(t, 0, 5)
		var logged log
		config := b.config()
		config.Logger = logged.logger()
		r := start(t, b.sourceOf(config), transporttest.SinkConfig{Settle: true})

		logged.await(t, "records were deleted by the topic's retention before they were consumed")
		require.Contains(t, logged.String(), "expected_offset=2 log_start_offset=5 records_lost=3")
		require.Contains(t, logged.String(), "level=ERROR")
		require.EqualValues(t, 3, r.source.Stats().RecordsLost)
		b.awaitCommitted(t, 0, 10)
		require.Equal(t, "record 0005", string(r.sink.Arrived()[0].Payload))
	})
}

// The option kgo.ConsumeResetOffset named a time, and retention deleted the committed offset. The client
// skipped the remaining records, while the log said that it continued at the oldest one.
func TestSource_ResetOffsetSkipsNothing(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	tests := []struct {
		name      string
		reset     kgo.Offset
		isIgnored bool
	}{
		{name: "Time", reset: kgo.NewOffset().AfterMilli(time.Now().Add(time.Hour).UnixMilli()), isIgnored: true},
		{name: "Lookback", reset: kgo.LookbackOffset(0), isIgnored: true},
		{name: "BeforeEnd", reset: kgo.NewOffset().AtEnd().Relative(-1), isIgnored: true},
		{name: "AfterStart", reset: kgo.NewOffset().AtStart().Relative(1), isIgnored: true},
		{name: "Exact", reset: kgo.NewOffset().At(8), isIgnored: true},
		{name: "Start", reset: kgo.NewOffset().AtStart()},
		{name: "Rewind", reset: kgo.RewindOffset(time.Minute)},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			b := setup(t, 1)
			b.produce(t, 0, numbered(0, 10)...)
			b.commit(t, 0, 2)
			b.deleteBefore(t, 0, 5)
			var logged log
			config := b.config()
			config.Logger = logged.logger()

			r := start(t, b.sourceOf(config, kgo.ConsumeResetOffset(tt.reset)), transporttest.SinkConfig{})

			require.Equal(t, numbered(5, 10), payloads(r.take(t, 5)))
			require.Equal(t, tt.isIgnored, logged.Has("kgo.ConsumeResetOffset is ignored"))
		})
	}
	t.Run("NewGroup", func(t *testing.T) {
		t.Parallel()

		b := setup(t, 1)
		b.produce(t, 0, "old")

		r := start(t, b.source(kgo.ConsumeResetOffset(tests[0].reset)), transporttest.SinkConfig{})

		require.Equal(t, []string{"old"}, payloads(r.take(t, 1)))
	})
}

// During Run, retention deleted records ahead of a lagging consumer.
func TestSource_OvertakenByRetention(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t, 1)
	config := b.config()
	config.WindowRecords = 2
	b.produce(t, 0, "one", "two")
	r := start(t, b.sourceOf(config), transporttest.SinkConfig{})
	slow := r.take(t, 2)
	r.awaitStats(t, func(s kafka.SourceStats) bool { return s.Held == 1 }, "the window is full")
	b.produce(t, 0, numbered(2, 10)...)
	b.deleteBefore(t, 0, 7)
	settle(slow)

	require.Equal(t, numbered(7, 10), payloads(r.take(t, 3)))
	r.awaitStats(t, func(s kafka.SourceStats) bool { return s.RecordsLost == 5 }, "five records count as lost")
}

// The log was truncated or recreated and ends before the
// committed offset. The source rereads it, so that no record is skipped.
func TestSource_CommittedPastTheEnd(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	eachBroker(t, 1, func(t *testing.T, b *testBundle) {
		b.produce(t, 0, numbered(0, 5)...)
		b.commit(t, 0, 500)
		var logged log
		config := b.config()
		config.Logger = logged.logger()
		r := start(t, b.sourceOf(config), transporttest.SinkConfig{Settle: true})

		b.awaitCommitted(t, 0, 5)
		require.Len(t, r.sink.Arrived(), 5)
		require.EqualValues(t, 1, r.source.Stats().Rewinds)
		logged.await(t, "the log was rewound")
		require.Contains(t, logged.String(), "expected_offset=500 first_offset=0")
	})
}

// With kgo.NoResetOffset, records are deleted before they are read. Run returns an error.
func TestSource_NoResetOffset(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t, 1)
	b.produce(t, 0, numbered(0, 10)...)
	b.commit(t, 0, 2)
	b.deleteBefore(t, 0, 5)
	r := start(t, b.source(kgo.ConsumeResetOffset(kgo.NoResetOffset())), transporttest.SinkConfig{})

	err := r.await(t)
	require.ErrorContains(t, err, "OFFSET_OUT_OF_RANGE")
	require.ErrorContains(t, err, b.topic+"/0")
	require.ErrorContains(t, err, "set the group's offset")
	require.EqualValues(t, 2, b.committed(t, 0))
}
