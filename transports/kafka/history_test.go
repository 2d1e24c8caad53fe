package kafka_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/semel-go/semel/transports/transporttest"
)

// The former consumer had no group. Its successor handled the topic's history again, without a log line.
func TestSource_NewGroupOnOldTopic(t *testing.T) {
	t.Parallel()

	old, cutover := time.Now().Add(-61*time.Minute), time.Now().Add(-30*time.Minute)
	startAt := func(offset kgo.Offset) []kgo.Opt { return []kgo.Opt{kgo.ConsumeStartOffset(offset)} }
	all := []string{"old", "old", "new", "new"}
	tests := []struct {
		name      string
		oldest    time.Time
		opts      []kgo.Opt
		hasCommit bool
		want      []string
		warnings  int
	}{
		{name: "Default", oldest: old, want: all, warnings: 1},
		{name: "StartsAtCutover", oldest: old, opts: startAt(kgo.NewOffset().AfterMilli(cutover.UnixMilli())), want: all[2:]},
		{name: "WantsHistory", oldest: old, opts: startAt(kgo.NewOffset().AtStart()), want: all},
		{name: "OnePartitionHasCommit", oldest: old, hasCommit: true, want: all[1:]},
		{name: "YoungTopic", oldest: cutover, want: all},
		{name: "TimestampInSeconds", oldest: time.UnixMilli(time.Now().Unix()), want: all},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			eachBroker(t, 2, func(t *testing.T, b *testBundle) {
				for partition := range int32(2) {
					require.NoError(t, b.client.ProduceSync(t.Context(),
						&kgo.Record{Topic: b.topic, Partition: partition, Value: []byte("old"), Timestamp: tt.oldest},
						&kgo.Record{Topic: b.topic, Partition: partition, Value: []byte("new")}).FirstErr())
				}
				if tt.hasCommit {
					b.commit(t, 0, 1)
				}
				var logged log
				config := b.config()
				config.Logger = logged.logger()

				r := start(t, b.sourceOf(config, tt.opts...), transporttest.SinkConfig{})
				deliveries := r.take(t, len(tt.want))
				settle(deliveries)
				r.stop(t)

				require.ElementsMatch(t, tt.want, payloads(deliveries))
				require.Len(t, logged.Lines("the group has no committed offset", b.topic), tt.warnings)
			})
		})
	}
}
