package systemtest_test

import (
	"context"
	"crypto/rand"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/operator/health"
	"github.com/semel-go/semel/internal/tables/lostcommits"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/schema"
	"github.com/semel-go/semel/transports/kafka"
)

// The grants arrived seconds after a restore. One refusal turned the detection off
// until a restart, so the consumer passed over the gap.
func TestLoss_GrantsArriveLate(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setupLoss(t)
	in, role := b.inboxWithRole(t)
	r := b.run(t, in, kafka.NewSource(b.source, b.opts...))
	b.handleRound(t)
	restore := b.backUp(t)
	b.handleRound(t)

	b.exec(t, `REVOKE ALL ON partition_offsets, losses FROM `+role)
	restore()
	b.exec(t, `VACUUM FULL processed_messages`) // a restore makes new tables
	b.sendRound(t)
	testkit.Await(t, "a refusal", func() bool { return b.log.Has("permission denied") })
	b.exec(t, `GRANT ALL ON partition_offsets, losses TO `+role)

	b.awaitPause(t, lossRound, 2*lossRound, r)
	b.decide(t, lostcommits.GoBack)
	b.requireRecovered(t, r)
}

// A role that has only the grants of an older version keeps consuming. But only
// the log said that it was not watching, and new grants needed a restart.
func TestLoss_RoleWithoutGrants(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	for _, privilege := range []string{"ALL", "UPDATE"} {
		t.Run(privilege, func(t *testing.T) {
			t.Parallel()

			b := setupLoss(t)
			in, role := b.inboxWithRole(t)
			b.exec(t, `REVOKE `+privilege+` ON partition_offsets, losses FROM `+role)
			r := b.run(t, in, kafka.NewSource(b.source, b.opts...))
			b.handleRound(t)
			require.True(t, b.isUnwatched(t, r, "permission denied"))

			b.exec(t, `GRANT ALL ON partition_offsets, losses TO `+role)

			b.await(t, fmt.Sprintf(`(SELECT count(*) = %d FROM partition_offsets)`, lossPartitions))
			restore := b.backUp(t)
			b.handleRound(t)
			require.False(t, b.isUnwatched(t, r, ""))
			restore()
			b.awaitPause(t, lossRound, 2*lossRound, r)
			require.Len(t, b.log.Lines("cannot detect lost database commits"), 1)
		})
	}
}

// A consumer starts between a restore and its grants, and so runs past the gap.
// It must still report that gap when the grants arrive.
func TestLoss_StartsBeforeTheGrants(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setupLoss(t)
	r := b.consume(t)
	b.handleRound(t)
	restore := b.backUp(t)
	b.handleRound(t)
	r.finish(t)
	restore()
	in, role := b.inboxWithRole(t)
	b.exec(t, `REVOKE ALL ON partition_offsets, losses FROM `+role)
	r = b.run(t, in, kafka.NewSource(b.source, b.opts...))
	b.handleRound(t)

	b.exec(t, `GRANT ALL ON partition_offsets, losses TO `+role)

	b.awaitPause(t, lossRound, 2*lossRound, r)
	b.decide(t, lostcommits.GoBack)
	b.handleRound(t)
	b.requireOneEffectEach(t, ids(b.sent))
}

// A client that may use only its own group keeps consuming, and notices a loss while
// it runs. But after one refusal it never wrote a mark again.
func TestLoss_MarksAreForbidden(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b, cluster := setupLossOnFake(t)
	var granted atomic.Bool
	cluster.ControlKey(kmsg.FindCoordinator.Int16(), func(request kmsg.Request) (kmsg.Response, error, bool) {
		cluster.KeepControl()
		req := request.(*kmsg.FindCoordinatorRequest)
		if granted.Load() || !slices.Equal(req.CoordinatorKeys, []string{"shipping.semel"}) {
			return nil, nil, false
		}
		resp := req.ResponseKind().(*kmsg.FindCoordinatorResponse)
		resp.Coordinators = []kmsg.FindCoordinatorResponseCoordinator{{Key: "shipping.semel", ErrorCode: kerr.GroupAuthorizationFailed.Code}}
		return resp, nil, true
	})
	r, _ := b.loseRound(t)
	b.awaitPause(t, lossRound, 2*lossRound, r)
	b.decide(t, lostcommits.GoBack)
	b.handleRound(t)
	require.True(t, b.isUnwatched(t, r, "shipping.semel"))

	granted.Store(true)

	testkit.Await(t, "the marks", func() bool {
		marks, err := b.topic.Admin.FetchOffsets(t.Context(), "shipping.semel")
		return err == nil && marks["payments"][0].At == 3*lossRound
	})
	testkit.Await(t, "the end of the alarm", func() bool { return !b.isUnwatched(t, r, "") })
	b.requireRecovered(t, r)
	require.Len(t, b.log.Lines("Kafka denied access to the checkpoint group"), 1)
}

// A dump took the place of the tables, on a server that kept running.
// The consumer handled later messages until its next write of the offsets.
func TestLoss_TablesReplaced(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	for name, config := range map[string]inbox.Config{
		"Strict":  {Ordering: inbox.Strict},
		"Batches": {Ordering: inbox.Strict, MaxBatch: 10},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			b := setupLoss(t)
			b.config = config
			r := b.consume(t)
			b.handleRound(t)
			b.exec(t, `VACUUM FULL processed_messages`)
			b.requireNoAlarm(t)
			restore := b.backUp(t)
			b.handleRound(t)

			restore()
			b.exec(t, `ALTER TABLE processed_messages RENAME TO replaced;
				CREATE TABLE processed_messages (LIKE replaced INCLUDING ALL);
				INSERT INTO processed_messages TABLE replaced`)
			b.sendRound(t)

			b.awaitPause(t, 2*lossRound, 3*lossRound, r)
			b.decide(t, lostcommits.GoBack)
			b.requireRecovered(t, r)
		})
	}
}

// The data moved to tables that semel migrate up had made, and the switch came too
// early. The consumer ignored the marks of the former tables, and reported nothing.
func TestLoss_Move(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	// move copies tables after one round, and switches after some more.
	move := func(t *testing.T, laterRounds int, tables ...string) (*lossBundle, *running) {
		t.Helper()
		b, target := setupLoss(t), setupDatabase(t)
		target.exec(t, `ALTER SEQUENCE effects_seq_seq RESTART 1000`)
		r := b.consume(t)
		b.handleRound(t)
		for _, table := range append(tables, "processed_messages", "effects") {
			target.exec(t, `INSERT INTO `+table+` TABLE `+pgx.Identifier{b.Schema, table}.Sanitize())
		}
		for range laterRounds {
			b.handleRound(t)
		}
		r.finish(t)
		b.DB = target.DB
		return b, b.consume(t)
	}

	t.Run("TooEarly", func(t *testing.T) {
		t.Parallel()

		b, r := move(t, 1, "partition_offsets")
		b.awaitPause(t, lossRound, 2*lossRound, r)
		b.decide(t, lostcommits.GoBack)
		b.requireRecovered(t, r)
	})
	t.Run("Complete", func(t *testing.T) {
		t.Parallel()

		b, r := move(t, 0, "partition_offsets")
		b.requireNoAlarm(t)
		require.False(t, b.isUnwatched(t, r, ""))
	})
	t.Run("WithoutTheOffsets", func(t *testing.T) {
		t.Parallel()

		b, r := move(t, 1)
		b.requireNoAlarm(t)
		require.True(t, b.log.Has("consumer group was used with a different database", "to_offset=20"))
		require.True(t, b.isUnwatched(t, r, "a different database"))
	})
}

// inboxWithRole returns an inbox that connects as a new application role, and that role's quoted name.
func (b *lossBundle) inboxWithRole(t *testing.T) (in *inbox.Inbox, quoted string) {
	t.Helper()
	role := "semel_test_" + rand.Text()
	quoted = pgx.Identifier{role}.Sanitize()
	b.exec(t, `CREATE ROLE `+quoted)
	t.Cleanup(func() {
		_, err := b.Pool.Exec(context.Background(), `DROP OWNED BY `+quoted+`; DROP ROLE `+quoted)
		require.NoError(t, err)
	})
	var grants testkit.Log
	require.NoError(t, schema.Grants(&grants, b.Schema, schema.Application, role))
	b.exec(t, grants.String()+`GRANT ALL ON effects, effects_seq_seq TO `+quoted)
	config := b.Pool.Config()
	config.ConnConfig.RuntimeParams["role"] = role
	pool, err := pgxpool.NewWithConfig(t.Context(), config)
	require.NoError(t, err)
	t.Cleanup(pool.Close)
	return b.inbox(t, pool, effect, b.config), quoted
}

// isUnwatched reports whether an operator is told that a loss would go unnoticed, for a reason with this text.
func (b *lossBundle) isUnwatched(t *testing.T, r *running, reason string) bool {
	t.Helper()
	require.NoError(t, r.in.FlushActivity(t.Context()))
	concerns := health.Judge(health.NewStore(b.Schema).Read(t.Context(), b.Pool))
	return slices.ContainsFunc(concerns, func(c health.Concern) bool { return c.Kind == "unwatched" && strings.Contains(c.Error, reason) })
}

// A user wrapped the sink to add a log line, as the tap does. That silently turned off the
// checkpoints, the consumer's name in the commits, and the check of its buckets.
func TestLoss_WrappedSink(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setupLoss(t)
	r := b.consume(t)
	b.handleRound(t)

	require.Equal(t, len(b.sent), r.passed().settled, "the deliveries pass the wrapper")
	marks, err := b.topic.Admin.FetchOffsets(t.Context(), b.topic.Group+lostcommits.CheckpointSuffix)
	require.NoError(t, err)
	require.EqualValues(t, lossRound, marks[b.topic.Name][0].At)
	commits, err := b.topic.Admin.FetchOffsets(t.Context(), b.topic.Group)
	require.NoError(t, err)
	require.Equal(t, "semel running consumer="+consumer, commits[b.topic.Name][0].Metadata)
	require.False(t, b.log.Has("Kafka records did not come from kafka.Source"))
	r.finish(t)

	b.exec(t, `UPDATE consumers SET bucket_first = 0, bucket_last = 3, bucket_count = 8`)
	require.ErrorContains(t, b.consume(t).ended(t), "but this database owns")
}
