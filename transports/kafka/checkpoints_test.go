package kafka_test

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/postgres/durable"
	"github.com/semel-go/semel/internal/tables/lostcommits"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/services"
)

// continuingSink is a sink whose database has lost no commit. It counts the source's checks.
type continuingSink struct {
	trackingSink
	checks *atomic.Int64
}

func newContinuingSink() continuingSink {
	return continuingSink{trackingSink{func(d *handler.Delivery) { d.Settled() }}, new(atomic.Int64)}
}

func (s continuingSink) Track(lostcommits.Group) lostcommits.Tracker { return s }

func (s continuingSink) Sync(_ context.Context, partitions []lostcommits.Progress) (verdicts []lostcommits.Verdict, _ error) {
	s.checks.Add(1)
	for _, p := range partitions {
		verdicts = append(verdicts, lostcommits.Verdict{
			Step: lostcommits.Continue, Checkpoint: lostcommits.Checkpoint{Offset: p.Offset}, Server: durable.Server{Started: time.Unix(1, 0)},
		})
	}
	return verdicts, nil
}

// awaitCheckpoints waits until both partitions have a checkpoint, and that of the first is at offset.
func (b *testBundle) awaitCheckpoints(t *testing.T, offset int64) {
	t.Helper()
	testkit.Await(t, "the checkpoints", func() bool {
		marks, err := b.admin.FetchOffsets(t.Context(), b.group+lostcommits.CheckpointSuffix)
		return err == nil && len(marks[b.topic]) == 2 && marks[b.topic][0].At == offset
	})
}

// A running source got no record for a week, so Kafka deleted its checkpoints. Without them, a copy of the
// service with another database was admitted to the group.
func TestCheckpoints_RenewedWhileIdle(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t, 2)
	b.produce(t, 0, "record")
	source := b.source()
	source.SetRenewInterval(time.Second)
	startSink(t, source, newContinuingSink())
	b.awaitCheckpoints(t, 1)
	b.awaitCommitted(t, 0, 1)

	for range 2 {
		deleted, err := b.admin.DeleteGroup(t.Context(), b.group+lostcommits.CheckpointSuffix) // as their expiry does
		require.NoError(t, err)
		require.NoError(t, deleted.Err)

		b.awaitCheckpoints(t, 1)
	}
}

// An idle source checks its database every few seconds. It does not commit its checkpoints each time.
func TestCheckpoints_RarelyRenewed(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t, 2)
	b.produce(t, 0, "record")
	sink := newContinuingSink()
	startSink(t, b.source(), sink)
	b.awaitCheckpoints(t, 1)
	var saves atomic.Int64
	b.cluster.ControlKey(kmsg.OffsetCommit.Int16(), func(req kmsg.Request) (kmsg.Response, error, bool) {
		if req.(*kmsg.OffsetCommitRequest).Group != b.group {
			saves.Add(1)
		}
		return nil, nil, false
	})

	checks := sink.checks.Load()
	testkit.Await(t, "two checks of the database", func() bool { return sink.checks.Load() >= checks+2 })

	require.Zero(t, saves.Load())
}
