package systemtest_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/inboxkit"
)

// addPartition adds partition 1 to the topic, with one record of the given time. It returns the record's id.
func (g *groupBundle) addPartition(t *testing.T, at time.Time) string {
	t.Helper()
	_, err := g.Admin.CreatePartitions(t.Context(), 1, g.Name)
	require.NoError(t, err)
	producer, err := g.NewClient(kgo.RecordPartitioner(kgo.ManualPartitioner()))
	require.NoError(t, err)
	defer producer.Close()
	const id = "in partition 1"
	record := &kgo.Record{Topic: g.Name, Partition: 1, Value: []byte("{}"), Timestamp: at, Headers: []kgo.RecordHeader{{Key: handler.HeaderID, Value: []byte(id)}}}
	require.NoError(t, producer.ProduceSync(t.Context(), record).FirstErr())
	return id
}

// The former consumer began at the end, and has committed in only one of two partitions. Semel keeps its
// group, and must not run the old records of the other partition unless the user asks for them.
func TestGroupHistory_PartitionWithoutCommit(t *testing.T) {
	t.Parallel()

	for name, cfg := range map[string]inbox.Config{"Default": {}, "Shadow": {Shadow: true}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			g, db, old := setupGroup(t), inboxkit.Setup(t), time.Now().Add(-72*time.Hour)
			g.send(t, old)
			g.commit(t, 1)
			id := g.addPartition(t, old)

			err := g.refusal(t, db, named(t, db, "shipping", cfg))

			require.ErrorContains(t, err, `has no offsets of topic "orders" in partition 1`)
			g.serve(t, db, named(t, db, "shipping", cfg), kgo.ConsumeStartOffset(kgo.NewOffset().AfterMilli(old.Add(time.Hour).UnixMilli())))
			require.Zero(t, db.Effects(t, id))
		})
	}
}

// These consumers find a partition without a commit too, whose records no other code has handled.
func TestGroupHistory_LookAlikesStart(t *testing.T) {
	t.Parallel()

	old := time.Now().Add(-72 * time.Hour)
	tests := []struct {
		name   string
		cfg    inbox.Config
		hasRun bool
		at     time.Time
	}{
		{name: "AddedDuringALongStop", hasRun: true, at: old},
		{name: "AddedDuringALongStopInShadowMode", cfg: inbox.Config{Shadow: true}, hasRun: true, at: old},
		{name: "OnlyYoungRecords", at: time.Now()},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			g, db := setupGroup(t), inboxkit.Setup(t)
			g.send(t, old)
			g.commit(t, 1)
			if tt.hasRun {
				g.serve(t, db, named(t, db, "shipping", tt.cfg))
			}
			id := g.addPartition(t, tt.at)

			inboxkit.Runs(t, named(t, db, "shipping", tt.cfg), g.source())

			testkit.Await(t, "the effect", func() bool { return db.Effects(t, id) == 1 })
		})
	}
}
