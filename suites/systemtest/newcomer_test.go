package systemtest_test

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/brokers/kafkaowner"
	"github.com/semel-go/semel/internal/operator/actions"
	"github.com/semel-go/semel/internal/tables/lostcommits"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/brokertest"
	"github.com/semel-go/semel/internal/testkit/inboxkit"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/transports/kafka"
)

// refusal starts a consumer that must be refused, and returns its error. The group must stay unchanged.
func (g *groupBundle) refusal(t *testing.T, db *inboxkit.Bundle, in *inbox.Inbox, opts ...kgo.Opt) error {
	t.Helper()
	id := g.send(t, time.Now())
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	ended := make(chan error, 1)
	go func() { ended <- in.Run(ctx, g.source(opts...)) }()
	testkit.Await(t, "the refusal", func() bool { return len(ended) > 0 || db.Effects(t, id) == 1 })
	cancel()
	err := <-ended
	require.Zero(t, db.Effects(t, id), "the newcomer has taken a record")
	return err
}

// claim leaves the commit of a consumer that runs, or was killed.
func (g *groupBundle) claim(t *testing.T, consumer string) {
	t.Helper()
	offsets := kadm.Offsets{}
	offsets.Add(kadm.Offset{Topic: g.Name, At: g.sent, LeaderEpoch: -1, Metadata: kafkaowner.Format(kafkaowner.Running, consumer)})
	require.NoError(t, g.Admin.CommitAllOffsets(t.Context(), g.Group, offsets))
}

// Another service, with another database, copies the group's name. It is refused at each start, whether
// the first service runs or not, and also in shadow mode.
func TestNewcomer_CopiedGroup(t *testing.T) {
	t.Parallel()

	t.Run("FirstRuns", func(t *testing.T) {
		t.Parallel()

		g, db := setupGroup(t), inboxkit.Setup(t)
		g.claim(t, "shipping")

		for _, cfg := range []inbox.Config{{}, {}, {Shadow: true}} {
			err := g.refusal(t, db, named(t, db, "billing", cfg))

			require.ErrorContains(t, err, `consumer "shipping" has read topic "orders" in this group`)
			require.ErrorContains(t, err, "SourceConfig.Group")
		}
	})
	for name, setup := range map[string]func(*testing.T) *groupBundle{
		"FirstIsStopped": setupGroup,
		"WithBuckets": func(t *testing.T) *groupBundle {
			t.Helper()
			g := setupGroup(t)
			g.buckets = &kafka.Buckets{Last: 3, Count: 8, Of: func(*handler.Message) int { return 0 }}
			return g
		},
		"Kafka": func(t *testing.T) *groupBundle {
			t.Helper()
			services.Slow(t)
			return &groupBundle{Topic: brokertest.NewTopic(t, brokertest.TopicConfig{})}
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			g, first, second := setup(t), inboxkit.Setup(t), inboxkit.Setup(t)
			g.serve(t, first, named(t, first, "shipping", inbox.Config{}))

			err := g.refusal(t, second, named(t, second, "billing", inbox.Config{}))

			require.ErrorContains(t, err, "a consumer of another name has read topic")
			g.serve(t, first, named(t, first, "shipping", inbox.Config{}))
		})
	}
}

// A consumer is renamed, and keeps its group. The new name starts only once an operator has retired the
// old one, even if that was killed. A retired consumer that has run again protects its group again.
func TestNewcomer_Renamed(t *testing.T) {
	t.Parallel()

	g, db := setupGroup(t), inboxkit.Setup(t)
	retire := func() {
		conn, err := db.Pool.Acquire(t.Context())
		require.NoError(t, err)
		defer conn.Release()
		require.NoError(t, actions.NewStore(db.Schema).Retire(t.Context(), conn.Conn(), "billing", "ann"))
	}
	g.serve(t, db, named(t, db, "billing", inbox.Config{}))
	retire()
	g.serve(t, db, named(t, db, "billing", inbox.Config{}))

	err := g.refusal(t, db, named(t, db, "subscriptions", inbox.Config{}))

	require.ErrorContains(t, err, `consumer "billing" has read topic "orders" in this group`)
	require.ErrorContains(t, err, "semel consumer retire")
	g.claim(t, "billing")
	retire()
	g.serve(t, db, named(t, db, "subscriptions", inbox.Config{}))
}

// An intruder has got into the group. The group's own consumer must still restart.
func TestNewcomer_VictimRestarts(t *testing.T) {
	t.Parallel()

	for name, tt := range map[string]struct {
		cfg inbox.Config

		// remove deletes all but one proof that the consumer has read the group.
		remove func(*testing.T, *groupBundle, *inboxkit.Bundle)
	}{
		"ByItsOffsets": {remove: func(t *testing.T, g *groupBundle, _ *inboxkit.Bundle) {
			t.Helper()
			g.forget(t, g.Group+".semel")
		}},
		"ByItsMarks": {remove: func(t *testing.T, _ *groupBundle, db *inboxkit.Bundle) {
			t.Helper()
			db.Exec(t, `DELETE FROM partition_offsets`)
		}},
		"InShadowMode": {cfg: inbox.Config{Shadow: true}, remove: func(*testing.T, *groupBundle, *inboxkit.Bundle) {}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			g, db := setupGroup(t), inboxkit.Setup(t)
			g.serve(t, db, named(t, db, "shipping", tt.cfg))
			tt.remove(t, g, db)
			g.claim(t, "intruder")
			source := g.source()

			inboxkit.Runs(t, named(t, db, "shipping", tt.cfg), source)

			testkit.Await(t, "the partition", func() bool { return source.Stats().Partitions == 1 })
		})
	}
}

// These consumers resemble a newcomer in the group of "shipping", but take none of its records.
func TestNewcomer_LookAlikesStart(t *testing.T) {
	t.Parallel()

	t.Run("OtherTopic", func(t *testing.T) {
		t.Parallel()

		g, db := setupGroup(t), inboxkit.Setup(t)
		g.serve(t, db, named(t, db, "shipping", inbox.Config{}))
		g.claim(t, "shipping")
		other := groupOn(t, brokertest.TopicAddress{Brokers: g.Brokers, Name: "refunds", Group: g.Group})

		other.serve(t, db, named(t, db, "billing", inbox.Config{}))
	})
	t.Run("OtherCluster", func(t *testing.T) {
		t.Parallel()

		g, db := setupGroup(t), inboxkit.Setup(t)
		g.serve(t, db, named(t, db, "shipping", inbox.Config{}))

		setupGroup(t).serve(t, db, named(t, db, "shipping-us", inbox.Config{}))
	})
	t.Run("SameNameAfterShadowMode", func(t *testing.T) {
		t.Parallel()

		g, db := setupGroup(t), inboxkit.Setup(t)
		g.serve(t, db, named(t, db, "shipping", inbox.Config{Shadow: true}))
		g.claim(t, "shipping")

		g.serve(t, db, named(t, db, "shipping", inbox.Config{}))
	})
}

// A role that may not read the offsets cannot tell a newcomer from its victim, so its consumer starts.
func TestNewcomer_WithoutPrivilege(t *testing.T) {
	t.Parallel()

	g, db := setupGroup(t), inboxkit.Setup(t)
	pool := db.AsApplication(t)
	db.Exec(t, `REVOKE ALL ON partition_offsets FROM `+pool.Config().ConnConfig.User)
	g.claim(t, "intruder")

	g.serve(t, db, db.InboxOn(t, pool, "shipping", inboxkit.Effect, inbox.Config{Ordering: inbox.Strict}))
}

// idle runs a consumer on the empty topic until it has committed. It returns a function that stops it.
func (g *groupBundle) idle(t *testing.T, in *inbox.Inbox) (stop func()) {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() {
		defer close(ended)
		ended <- in.Run(ctx, g.source())
	}()
	stop = func() {
		cancel()
		require.NoError(t, <-ended)
	}
	t.Cleanup(stop)
	testkit.Await(t, "the commit", func() bool {
		commits, err := g.Admin.FetchOffsets(t.Context(), g.Group)
		return err == nil && len(commits[g.Name]) > 0
	})
	return stop
}

// The group's first consumer has had no record yet. It keeps its group while it runs, and after its stop.
func TestNewcomer_FirstHasHadNoRecord(t *testing.T) {
	t.Parallel()

	t.Run("Runs", func(t *testing.T) {
		t.Parallel()

		g, first, second := setupGroup(t), inboxkit.Setup(t), inboxkit.Setup(t)
		g.idle(t, named(t, first, "shipping", inbox.Config{Shadow: true})) // keeps no marks

		require.ErrorContains(t, g.refusal(t, second, named(t, second, "billing", inbox.Config{})), `consumer "shipping" has read topic`)
	})
	t.Run("IsStopped", func(t *testing.T) {
		t.Parallel()

		g, first, second := setupGroup(t), inboxkit.Setup(t), inboxkit.Setup(t)
		g.idle(t, named(t, first, "shipping", inbox.Config{}))()

		require.ErrorContains(t, g.refusal(t, second, named(t, second, "billing", inbox.Config{})), "a consumer of another name has read topic")
		require.ErrorContains(t, g.refusal(t, first, named(t, first, "billing", inbox.Config{})), `consumer "shipping" has read topic`)
		g.serve(t, first, named(t, first, "shipping", inbox.Config{}))
	})
}

// A topic moves to another consumer, and the former one stays. A new group starts at the old one's offsets.
func TestNewcomer_TopicMoves(t *testing.T) {
	t.Parallel()

	g, db := setupGroup(t), inboxkit.Setup(t)
	old := g.send(t, time.Now().Add(-2*time.Hour))
	g.serve(t, db, named(t, db, "shipping", inbox.Config{}), kgo.ConsumeStartOffset(kgo.NewOffset().AtStart()))
	require.ErrorContains(t, g.refusal(t, db, named(t, db, "refunds", inbox.Config{})), "if only the topic moves")

	commits, err := g.Admin.FetchOffsets(t.Context(), g.Group)
	require.NoError(t, err)
	g.Group = "refunds"
	offsets := kadm.Offsets{}
	offsets.AddOffset(g.Name, 0, commits[g.Name][0].At, -1)
	require.NoError(t, g.Admin.CommitAllOffsets(t.Context(), g.Group, offsets))

	g.serve(t, db, named(t, db, "refunds", inbox.Config{}))
	require.EqualValues(t, 1, db.Effects(t, old))
}

// A group without commits starts on a log that retention has emptied. Its records count as deleted unread
// only if the consumer has read the partition before.
func TestGroupStart_EmptiedLog(t *testing.T) {
	t.Parallel()

	for name, want := range map[string]int{"NewGroup": 0, "CommitsExpired": 1} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			g, db := setupGroup(t), inboxkit.Setup(t)
			if want > 0 {
				g.serve(t, db, named(t, db, "shipping", inbox.Config{}))
				g.forget(t, g.Group)
			}
			g.send(t, time.Now())
			end := kadm.Offsets{}
			end.AddOffset(g.Name, 0, g.sent, -1)
			deleted, err := g.Admin.DeleteRecords(t.Context(), end)
			require.NoError(t, err)
			require.NoError(t, deleted.Error())

			g.idle(t, named(t, db, "shipping", inbox.Config{}))()
			g.serve(t, db, named(t, db, "shipping", inbox.Config{}))

			losses, err := lostcommits.NewStore(db.Schema).List(t.Context(), db.Pool, lostcommits.Filter{Deleted: true})
			require.NoError(t, err)
			require.Len(t, losses, want)
		})
	}
}
