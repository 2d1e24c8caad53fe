package systemtest_test

import (
	"context"
	"fmt"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/tables/lostcommits"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/inboxkit"
	"github.com/semel-go/semel/internal/testkit/pgserver"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/transports/kafka"
)

// A standby that lacked commits was promoted under a running consumer. The consumer
// ran on past the gap without a word, and the later rewind broke the order.
func TestLoss_LaggingReplica(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	tests := []struct {
		name      string
		config    inbox.Config
		consumers int
		long      bool
	}{
		{name: "Strict", config: inbox.Config{Ordering: inbox.Strict}, consumers: 1},
		{name: "ViaInbox", config: inbox.Config{Ordering: inbox.ViaInbox}, consumers: 1, long: true},
		{name: "Batches", config: inbox.Config{MaxBatch: 10}, consumers: 1, long: true},
		{name: "TwoConsumers", config: inbox.Config{Ordering: inbox.Strict}, consumers: 2, long: true},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			if tt.long {
				services.Long(t)
			}

			b := setupLossPair(t, pgserver.PairConfig{Asynchronous: true})
			b.config = tt.config
			var consumers []*running
			for range tt.consumers {
				consumers = append(consumers, b.consume(t))
			}
			b.handleRound(t)
			b.pair.AwaitReplay(t)
			b.pair.Standby.Stop()
			b.handleRound(t)
			runs := b.runs.Load()

			require.NoError(t, b.pair.Primary.Kill())
			b.sendRound(t) // these wait in memory, behind the gap
			b.pair.Promote(t)

			b.awaitPause(t, lossRound, 2*lossRound, consumers...)
			require.Equal(t, runs, b.runs.Load(), "a handler ran behind the gap")
			b.await(t, `NOT EXISTS (SELECT FROM inbox_messages)`)
			b.decide(t, lostcommits.GoBack)
			b.requireRecovered(t, consumers...)
		})
	}
}

// A snapshot was restored while the consumer was stopped. The next consumer
// began at the group's offset, behind messages that no longer had an effect.
func TestLoss_Snapshot(t *testing.T) {
	t.Parallel()
	services.Long(t)

	b := setupLossPair(t, pgserver.PairConfig{Asynchronous: true})
	b.pair.Standby.Stop()
	server := b.pair.Primary
	r := b.consume(t)
	b.handleRound(t)
	server.Stop()
	snapshot, err := server.Copy(t.Context())
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, snapshot.Close()) })
	require.NoError(t, server.Start(context.Background()))
	b.requireNoAlarm(t) // the restart has lost nothing
	r.finish(t)

	server.Stop()
	require.NoError(t, server.Restore(t.Context(), snapshot))
	require.NoError(t, server.Start(context.Background()))
	b.Pool.Reset()
	r = b.consume(t)

	b.awaitPause(t, lossRound, 2*lossRound, r)
	b.sendRound(t)
	b.decide(t, lostcommits.GoBack)
	b.requireRecovered(t, r)
}

// A failover removed commits whose offsets were not written yet, so no row can
// reveal them. The consumer reads them again without an operator.
func TestLoss_SinceTheLastWrite(t *testing.T) {
	t.Parallel()
	services.Long(t)

	b := setupLossPair(t, pgserver.PairConfig{Asynchronous: true})
	r := b.consume(t)
	b.handleRound(t)
	b.pair.AwaitReplay(t)
	b.pair.Standby.Stop()
	b.exec(t, `ALTER TABLE partition_offsets ADD CONSTRAINT unwritable CHECK (false) NOT VALID`)
	b.sendRound(t)
	r.awaitSettled(t, len(b.sent))
	testkit.Await(t, "a failed write", func() bool { return b.log.Has("could not save offsets in the database", "unwritable") })
	require.Equal(t, lossPartitions*lossRound, b.topic.left(t), "an offset was committed without its row")

	b.pair.Failover(t)

	b.requireNoAlarm(t)
	b.requireRecovered(t, r)
}

// A restore removed commits of a consumer that had stopped. The pause outlasts
// a restart, and the decision holds for a consumer that starts later.
func TestLoss_Afresh(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	tests := []struct {
		name string

		// kept is the number of rounds in the backup.
		kept int64
	}{
		{name: "OlderRow", kept: 1},
		{name: "BeforeTheFirstRow", kept: 0},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			b := setupLoss(t)
			restore := b.backUp(t)
			r := b.consume(t)
			for range tt.kept {
				b.handleRound(t)
				restore = b.backUp(t)
			}
			b.handleRound(t)
			r.finish(t)
			restore()
			b.sendRound(t)
			runs := b.runs.Load()

			for range 2 {
				r = b.consume(t)
				b.awaitPause(t, tt.kept*lossRound, (tt.kept+1)*lossRound, r)
				r.finish(t)
			}

			require.Equal(t, runs, b.runs.Load(), "a handler ran behind the gap")
			b.decide(t, lostcommits.GoBack)
			b.requireRecovered(t, b.consume(t))
		})
	}
}

// loseRound starts a consumer, and removes the second of two rounds under it.
func (b *lossBundle) loseRound(t *testing.T) (r *running, restoreAgain func()) {
	t.Helper()
	r = b.consume(t)
	b.handleRound(t)
	restore := b.backUp(t)
	b.handleRound(t)
	restore()
	return r, restore
}

func TestLoss_Accept(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setupLoss(t)
	r, _ := b.loseRound(t)
	b.awaitPause(t, lossRound, 2*lossRound, r)

	b.decide(t, lostcommits.Accept)
	b.handleRound(t)

	const round = lossPartitions * lossRound
	b.sent = append(b.sent[:round], b.sent[2*round:]...)
	b.requireRecovered(t, r)
}

// The second restore also removes the first loss and its decision.
func TestLoss_AutoRecover(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setupLoss(t)
	b.source.AutoRecover = true
	r, restoreAgain := b.loseRound(t)
	b.await(t, fmt.Sprintf(`(SELECT bool_and(next_offset = %d) FROM partition_offsets)`, 2*lossRound))
	b.awaitEnd(t)

	restoreAgain()

	b.requireRecovered(t, r)
	require.Equal(t, "AutoRecover", b.losses(t, lostcommits.Filter{Closed: true})[0].DecidedBy)
	require.False(t, b.log.Has("database commits were lost in a failover or restore: intake paused"))
}

// Kafka has deleted half of the gap. The consumer reads the rest, and reports the others.
func TestLoss_PartlyDeleted(t *testing.T) {
	t.Parallel()
	services.Long(t)

	b := setupLoss(t)
	r, _ := b.loseRound(t)
	b.awaitPause(t, lossRound, 2*lossRound, r)
	const deleted = lossRound / 2
	oldest := kadm.Offsets{}
	for partition := range int32(lossPartitions) {
		oldest.AddOffset(b.topic.Name, partition, lossRound+deleted, -1)
	}
	_, err := b.topic.Admin.DeleteRecords(t.Context(), oldest)
	require.NoError(t, err)

	b.decide(t, lostcommits.GoBack)

	const round = lossPartitions * lossRound
	b.sent = append(b.sent[:round], b.sent[round+lossPartitions*deleted:]...)
	b.requireRecovered(t, r)
	require.EqualValues(t, lossPartitions*deleted, r.Source.(*kafka.Source).Stats().RecordsLost)
	require.Len(t, b.losses(t, lostcommits.Filter{Deleted: true}), lossPartitions)
}

// A second source of the inbox is not paused by a loss that is not its own.
func TestLoss_OtherSourceContinues(t *testing.T) {
	t.Parallel()
	services.Long(t)

	b := setupLoss(t)
	r, _ := b.loseRound(t)
	b.awaitPause(t, lossRound, 2*lossRound, r)
	other := newTopic(t, destination{})
	b.run(t, r.in, other.sourceSpec().source(b.logger()))

	send(t, other, messages(1000, 1)...)

	testkit.Await(t, "the other source's message", func() bool { return b.effects(t)["evt_01000"] == 1 })
	b.awaitPause(t, lossRound, 2*lossRound, r)
}

// A failover removed stored messages that a worker held in memory. Their handlers
// ran on the new primary, ahead of the gap.
func TestLoss_StoredMessagesInMemory(t *testing.T) {
	t.Parallel()
	services.Long(t)

	b := setupLossPair(t, pgserver.PairConfig{Asynchronous: true})
	promoted := make(chan struct{})
	in := b.inbox(t, b.Pool, func(ctx context.Context, _ pgx.Tx, _ *handler.Message) error {
		b.runs.Add(1)
		select {
		case <-promoted:
		case <-ctx.Done():
		}
		return nil
	}, inbox.Config{Ordering: inbox.ViaInbox, Workers: 1, MaxBatch: 1, HandlerTimeout: 10 * waitTimeout})
	b.pair.AwaitReplay(t)
	b.pair.Standby.Stop()
	_, err := in.StoreAll(t.Context(), inboxkit.DistinctKeys(2))
	require.NoError(t, err)
	b.run(t, in, kafka.NewSource(b.source, b.opts...))
	testkit.Await(t, "both messages in memory", func() bool { return b.runs.Load() == 1 && in.Stats().Waiting == 1 })

	b.pair.Failover(t)
	close(promoted)

	testkit.Await(t, "no message in memory", func() bool {
		stats := in.Stats()
		return stats.Running+stats.Waiting == 0
	})
	require.EqualValues(t, 1, b.runs.Load())
}
