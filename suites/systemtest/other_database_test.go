package systemtest_test

import (
	"context"
	"log/slog"
	"os/exec"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/brokertest"
	"github.com/semel-go/semel/internal/testkit/inboxkit"
	"github.com/semel-go/semel/internal/testkit/release"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/transports/kafka"
)

const waitsForOther = "may be running in this group"

// groupMember is a running process of the consumer "shipping".
type groupMember struct {
	source *kafka.Source
	log    testkit.Log
	ended  chan error
	stop   func()
}

func (g *groupBundle) startReplica(t *testing.T, db *inboxkit.Bundle, opts ...kgo.Opt) *groupMember {
	t.Helper()
	r, in := &groupMember{ended: make(chan error, 1)}, named(t, db, "shipping", inbox.Config{})
	r.source = g.Source(kafka.SourceConfig{Logger: r.log.Logger(slog.LevelInfo)}, append(opts, kgo.HeartbeatInterval(200*time.Millisecond))...)
	ctx, cancel := context.WithCancel(t.Context())
	go func() { r.ended <- in.Run(ctx, r.source) }()
	result := sync.OnceValue(func() error { return <-r.ended })
	r.stop = func() {
		cancel()
		require.NoError(t, result())
	}
	t.Cleanup(r.stop)
	return r
}

func (r *groupMember) awaitWaiting(t *testing.T) {
	t.Helper()
	testkit.Await(t, "the wait for the other database", func() bool { return r.log.Has(waitsForOther) })
}

func (g *groupBundle) awaitMembers(t *testing.T, n int) {
	t.Helper()
	testkit.Await(t, "the members", func() bool {
		groups, err := g.Admin.DescribeGroups(t.Context(), g.Group)
		return err == nil && len(groups[g.Group].Members) == n
	})
}

// awaitCheckpoint waits until a consumer has left a checkpoint of the topic.
func (g *groupBundle) awaitCheckpoint(t *testing.T) {
	t.Helper()
	testkit.Await(t, "the checkpoint", func() bool {
		marks, err := g.Admin.FetchOffsets(t.Context(), g.Group+".semel")
		return err == nil && len(marks[g.Name]) > 0
	})
}

// requireServed sends a record, and waits for its effect in db.
func (g *groupBundle) requireServed(t *testing.T, db *inboxkit.Bundle) {
	t.Helper()
	id := g.send(t, time.Now())
	testkit.Await(t, "the effect", func() bool { return db.Effects(t, id) == 1 })
}

// requireCopyRefused starts "shipping" on an empty database. It must end without having joined the group.
func (g *groupBundle) requireCopyRefused(t *testing.T, cfg inbox.Config) {
	t.Helper()
	db, log := inboxkit.Setup(t), &testkit.Log{}
	in := named(t, db, "shipping", cfg)
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
	defer cancel()

	err := in.Run(ctx, g.Source(kafka.SourceConfig{Logger: log.Logger(slog.LevelInfo)}, kgo.SessionTimeout(time.Second), kgo.HeartbeatInterval(200*time.Millisecond)))

	require.ErrorContains(t, err, `consumer "shipping" of another database is reading topic`)
	require.ErrorContains(t, err, "SourceConfig.Group")
	require.True(t, log.Has(waitsForOther), "it must first wait for a killed member's session")
}

// A second copy of a service starts with a database of its own, as a preview environment does. It must not
// take records from the first.
func TestOtherDatabase_Refused(t *testing.T) {
	t.Parallel()

	onKafka := func(t *testing.T) *groupBundle {
		t.Helper()
		services.Slow(t)
		return &groupBundle{Topic: brokertest.NewTopic(t, brokertest.TopicConfig{})}
	}
	tests := []struct {
		name    string
		setup   func(*testing.T) *groupBundle
		ofFirst []kgo.Opt
		ofCopy  inbox.Config
	}{
		{name: "Default", setup: setupGroup},
		{name: "CopyInShadowMode", setup: setupGroup, ofCopy: inbox.Config{Shadow: true}},
		{name: "ServerSideBalancer", setup: setupGroup, ofFirst: []kgo.Opt{kgo.ServerSideBalancer()}},
		{name: "Kafka", setup: onKafka},
		{name: "KafkaWithServerSideBalancer", setup: onKafka, ofFirst: []kgo.Opt{kgo.ServerSideBalancer()}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			g, db := tt.setup(t), inboxkit.Setup(t)
			g.startReplica(t, db, tt.ofFirst...)
			g.awaitCheckpoint(t)

			g.requireCopyRefused(t, tt.ofCopy)

			g.requireServed(t, db)
		})
	}
}

// These processes resemble such a copy, but take no record from a consumer of another database.
func TestOtherDatabase_LookAlikesStart(t *testing.T) {
	t.Parallel()

	t.Run("ScaleOutAndRestart", func(t *testing.T) {
		t.Parallel()

		g, db := setupGroup(t), inboxkit.Setup(t)
		first := g.startReplica(t, db)
		g.awaitCheckpoint(t)

		second := g.startReplica(t, db)
		g.awaitMembers(t, 2)
		first.stop()
		restarted := g.startReplica(t, db)
		g.awaitMembers(t, 2)

		require.False(t, second.log.Has(waitsForOther) || restarted.log.Has(waitsForOther))
	})
	t.Run("FailoverHasLostAllOffsets", func(t *testing.T) {
		t.Parallel()

		g, db := setupGroup(t), inboxkit.Setup(t)
		g.serve(t, db, named(t, db, "shipping", inbox.Config{}))
		db.Exec(t, `DELETE FROM partition_offsets`)
		g.joinSilently(t)

		r := g.startReplica(t, db)

		g.awaitMembers(t, 2)
		require.False(t, r.log.Has(waitsForOther))
	})
	t.Run("FormerDatabaseStopsLate", func(t *testing.T) {
		t.Parallel()

		g, former, fresh := setupGroup(t), inboxkit.Setup(t), inboxkit.Setup(t)
		old := g.startReplica(t, former)
		g.awaitCheckpoint(t)
		g.startReplica(t, fresh).awaitWaiting(t)

		old.stop()

		g.requireServed(t, fresh)
	})
	t.Run("SecondReplicaOfAFreshDatabase", func(t *testing.T) {
		t.Parallel()

		g, former, fresh := setupGroup(t), inboxkit.Setup(t), inboxkit.Setup(t)
		g.serve(t, former, named(t, former, "shipping", inbox.Config{}))
		lock, err := fresh.Pool.Begin(t.Context())
		require.NoError(t, err)
		defer lock.Rollback(t.Context()) //nolint:errcheck // it has usually ended
		_, err = lock.Exec(t.Context(), `LOCK TABLE partition_offsets IN SHARE MODE`)
		require.NoError(t, err)
		g.startReplica(t, fresh) // it joins, but cannot write its offsets yet
		g.awaitMembers(t, 1)
		g.startReplica(t, fresh).awaitWaiting(t)

		require.NoError(t, lock.Rollback(t.Context()))

		g.awaitMembers(t, 2)
	})
	t.Run("TenantsWithTheirOwnTopics", func(t *testing.T) {
		t.Parallel()

		g, neighbour, former, fresh := setupGroup(t), inboxkit.Setup(t), inboxkit.Setup(t), inboxkit.Setup(t)
		own := groupOn(t, brokertest.TopicAddress{Brokers: g.Brokers, Name: "refunds", Group: g.Group})
		g.startReplica(t, neighbour)
		g.awaitCheckpoint(t)

		first := own.startReplica(t, former)
		own.requireServed(t, former)
		first.stop()
		own.startReplica(t, fresh)

		own.requireServed(t, fresh)
	})
}

// A broker does not list the members of a group, so a source cannot tell whether the consumer of a former database
// still runs. It skips only that check, and warns.
func TestOtherDatabase_MembersAreUnknown(t *testing.T) {
	t.Parallel()

	withoutRequest := kversion.Stable()
	withoutRequest.SetMaxKeyVersion(kmsg.DescribeGroups.Int16(), -1)
	tests := []struct {
		name     string
		ofBroker []kfake.Opt
		ofSource []kgo.Opt
		answer   *kerr.Error
	}{
		{name: "BrokerLacksTheRequest", ofBroker: []kfake.Opt{kfake.MaxVersions(withoutRequest)}},
		{name: "ClientLacksTheRequest", ofSource: []kgo.Opt{kgo.MaxVersions(withoutRequest)}},
		{name: "BrokerDeclines", answer: kerr.UnsupportedVersion},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			services.Slow(t)

			cluster, err := kfake.NewCluster(append(tt.ofBroker, kfake.NumBrokers(1))...)
			require.NoError(t, err)
			t.Cleanup(cluster.Close)
			if tt.answer != nil {
				cluster.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.DescribeGroups}, Err: tt.answer, Count: -1})
			}
			g := groupOn(t, brokertest.TopicAddress{Brokers: cluster.ListenAddrs(), Name: "orders", Group: "shop"})
			former, fresh := inboxkit.Setup(t), inboxkit.Setup(t)
			old := g.startReplica(t, former, tt.ofSource...)
			g.awaitCheckpoint(t)
			old.stop()

			r := g.startReplica(t, fresh, tt.ofSource...)

			g.requireServed(t, fresh)
			require.True(t, r.log.Has("WARN", "could not list the members"), r.log.String())
		})
	}
}

// A broker fails to list the members of a group for a while. The source waits for that list, and then refuses the copy.
func TestOtherDatabase_MembersAreListedLate(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	cluster, err := kfake.NewCluster(kfake.NumBrokers(1))
	require.NoError(t, err)
	t.Cleanup(cluster.Close)
	g := groupOn(t, brokertest.TopicAddress{Brokers: cluster.ListenAddrs(), Name: "orders", Group: "shop"})
	g.startReplica(t, inboxkit.Setup(t))
	g.awaitCheckpoint(t)
	cluster.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.DescribeGroups}, Err: kerr.RequestTimedOut, Count: 3})

	g.requireCopyRefused(t, inbox.Config{})
}

// joinSilently adds a member to the group that commits nothing.
func (g *groupBundle) joinSilently(t *testing.T) {
	t.Helper()
	client, err := g.NewClient(kgo.ConsumerGroup(g.Group), kgo.ConsumeTopics(g.Name), kgo.DisableAutoCommit(), kgo.HeartbeatInterval(200*time.Millisecond))
	require.NoError(t, err)
	t.Cleanup(client.Close)
	g.awaitMembers(t, 1)
}

// A process of the last release runs, and its topic has got a partition with old records. A new process of its
// database starts beside it, and one of another database is refused.
func TestUpgrade_GroupStart(t *testing.T) {
	t.Parallel()

	binary := release.Last.Build(t, "testdata/consumer/main.go")
	g, db := setupGroup(t), inboxkit.Setup(t)
	old := exec.CommandContext(t.Context(), binary, db.URL, db.Schema, "shipping", strings.Join(g.Brokers, ","), g.Group, g.Name, inbox.Strict.String())
	require.NoError(t, old.Start())
	t.Cleanup(func() { _ = old.Wait() })
	g.awaitCheckpoint(t)

	g.requireCopyRefused(t, inbox.Config{})
	g.addPartition(t, time.Now().Add(-72*time.Hour))
	r := g.startReplica(t, db)

	g.awaitMembers(t, 2)
	require.False(t, r.log.Has(waitsForOther))
}
