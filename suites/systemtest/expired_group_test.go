package systemtest_test

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/semel-go/semel/internal/tables/lostcommits"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/transports/kafka"
)

// A consumer that starts at the end was offline until Kafka deleted its group's offsets. It then
// started at the end again, and skipped the records of that time without a word.
func TestExpiredGroup_ContinuesAtStoredOffset(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setupAtEnd(t)
	b.deleteGroups(t, b.topic.Group, b.topic.Group+lostcommits.CheckpointSuffix)
	b.sendRound(t)

	r := b.consume(t)

	b.awaitEnd(t)
	require.Equal(t, len(b.sent), b.count(t))
	b.requireRecovered(t, r)
	require.True(t, b.log.Has("resuming from the offset saved in the database", fmt.Sprintf("stored_offset=%d", lossRound)))
}

// The stored offset counts only for the topic's present id. An operator can still skip the backlog.
func TestExpiredGroup_SkipsBacklog(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	at := func(b *lossBundle, offset int64) kadm.Offsets {
		offsets := kadm.Offsets{}
		for p := range int32(lossPartitions) {
			offsets.AddOffset(b.topic.Name, p, offset, -1)
		}
		return offsets
	}
	tests := []struct {
		name   string
		change func(t *testing.T, b *lossBundle)
	}{
		{name: "MovedByOperator", change: func(t *testing.T, b *lossBundle) {
			t.Helper()
			require.NoError(t, b.topic.Admin.CommitAllOffsets(t.Context(), b.topic.Group, at(b, 2*lossRound)))
		}},
		{name: "OtherTopicID", change: func(t *testing.T, b *lossBundle) {
			t.Helper()
			b.exec(t, `UPDATE partition_offsets SET topic_id = 'former'`)
		}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			b := setupAtEnd(t)
			b.deleteGroups(t, b.topic.Group, b.topic.Group+lostcommits.CheckpointSuffix)
			b.sendRound(t)
			tt.change(t, b)

			b.consume(t)
			b.awaitEnd(t)
			b.handleRound(t)

			require.Equal(t, len(b.sent)-lossPartitions*lossRound, b.count(t))
		})
	}
}

// Retention has deleted the record at the stored offset too. A start at the end must not skip the remaining
// backlog, and an operator learns of the deleted records.
func TestExpiredGroup_BeforeTheLog(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setupDeleted(t, 15)
	b.deleteGroups(t, b.topic.Group, b.topic.Group+lostcommits.CheckpointSuffix)
	b.opts = append(b.opts, kgo.ConsumeStartOffset(kgo.NewOffset().AtEnd()))

	b.consume(t)
	b.awaitEnd(t)

	b.requireDeleted(t, 15)
}

// The log ends before the stored offset, as after an unclean leader election. As with a commit, the source
// reads the partition again, and skips nothing.
func TestExpiredGroup_AfterTheLog(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setupAtEnd(t)
	b.deleteGroups(t, b.topic.Group, b.topic.Group+lostcommits.CheckpointSuffix)
	b.sendRound(t)
	b.exec(t, `UPDATE partition_offsets SET next_offset = 500`)

	b.consume(t)
	b.awaitEnd(t)

	require.Equal(t, len(b.sent), b.count(t))
	require.True(t, b.log.Has("the log was rewound"))
}

// The group was deleted, and the database was restored. The older stored offset must not hide that loss.
func TestExpiredGroup_AfterRestore(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setupAtEnd(t)
	restore := b.backUp(t)
	r := b.consume(t)
	b.handleRound(t)
	r.finish(t)
	restore()
	b.deleteGroups(t, b.topic.Group)
	b.sendRound(t)

	r = b.consume(t)

	b.awaitPause(t, lossRound, 2*lossRound, r)
	b.decide(t, lostcommits.GoBack)
	b.requireRecovered(t, r)
}

// While the stored offsets cannot be read, the consumer waits instead of starting at the end.
func TestExpiredGroup_WaitsForDatabase(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setupAtEnd(t)
	b.deleteGroups(t, b.topic.Group)
	b.sendRound(t)
	b.exec(t, `ALTER TABLE partition_offsets RENAME next_offset TO hidden`)

	r := b.consume(t)
	testkit.Await(t, "the warning", func() bool { return b.log.Has("the start position is unknown", "read the stored offsets") })
	b.exec(t, `ALTER TABLE partition_offsets RENAME hidden TO next_offset`)

	b.requireRecovered(t, r)
}

// A role that has only the grants of an older version keeps no offsets. Its consumer must still start.
func TestExpiredGroup_RoleWithoutGrants(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setupAtEnd(t)
	b.deleteGroups(t, b.topic.Group)
	in, role := b.inboxWithRole(t)
	b.exec(t, `REVOKE ALL ON partition_offsets, losses FROM `+role)

	b.run(t, in, kafka.NewSource(b.source, b.opts...))
	b.awaitEnd(t)
	b.handleRound(t)

	require.Equal(t, len(b.sent), b.count(t))
}

// setupAtEnd returns a bundle whose consumer starts at the end, has handled one round, and has stopped.
func setupAtEnd(t *testing.T) *lossBundle {
	t.Helper()
	b := setupLoss(t)
	b.opts = append(b.opts, kgo.ConsumeStartOffset(kgo.NewOffset().AtEnd()))
	r := b.consume(t)
	b.await(t, fmt.Sprintf(`(SELECT count(*) = %d FROM partition_offsets)`, lossPartitions))
	b.handleRound(t)
	r.finish(t)
	return b
}

func (b *lossBundle) deleteGroups(t *testing.T, groups ...string) {
	t.Helper()
	for _, group := range groups {
		testkit.Await(t, "the deletion of group "+group, func() bool {
			deleted, err := b.topic.Admin.DeleteGroup(t.Context(), group)
			return err == nil && deleted.Err == nil
		})
	}
}
