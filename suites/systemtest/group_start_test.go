package systemtest_test

import (
	"context"
	"fmt"
	"log/slog"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/brokertest"
	"github.com/semel-go/semel/internal/testkit/inboxkit"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/transports/kafka"
)

// groupBundle is the topic "orders" on a Kafka of its own, with the group "shop".
type groupBundle struct {
	*brokertest.Topic
	buckets *kafka.Buckets
	sent    int64
}

func setupGroup(t *testing.T) *groupBundle {
	t.Helper()
	services.Slow(t)
	cluster, err := kfake.NewCluster(kfake.NumBrokers(1))
	require.NoError(t, err)
	t.Cleanup(cluster.Close)
	return groupOn(t, brokertest.TopicAddress{Brokers: cluster.ListenAddrs(), Name: "orders", Group: "shop"})
}

func groupOn(t *testing.T, address brokertest.TopicAddress) *groupBundle {
	t.Helper()
	topic, err := address.Create(t.Context(), brokertest.TopicConfig{})
	require.NoError(t, err)
	t.Cleanup(topic.Client.Close)
	return &groupBundle{Topic: topic}
}

func (g *groupBundle) source(opts ...kgo.Opt) *kafka.Source {
	return g.Source(kafka.SourceConfig{Buckets: g.buckets, Logger: slog.New(slog.DiscardHandler)}, opts...)
}

// send produces a record with a timestamp, and returns its id.
func (g *groupBundle) send(t *testing.T, at time.Time) string {
	t.Helper()
	g.sent++
	id := fmt.Sprint(g.Brokers, g.Name, g.sent)
	record := &kgo.Record{Value: []byte("{}"), Timestamp: at, Headers: []kgo.RecordHeader{{Key: handler.HeaderID, Value: []byte(id)}}}
	require.NoError(t, g.Client.ProduceSync(t.Context(), record).FirstErr())
	return id
}

// serve runs a consumer until it has handled a new record, and stops it.
func (g *groupBundle) serve(t *testing.T, db *inboxkit.Bundle, in *inbox.Inbox, opts ...kgo.Opt) {
	t.Helper()
	id := g.send(t, time.Now())
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	ended := make(chan error, 1)
	go func() { ended <- in.Run(ctx, g.source(opts...)) }()
	testkit.Await(t, "the effect", func() bool { return len(ended) > 0 || db.Effects(t, id) == 1 })
	cancel()
	require.NoError(t, <-ended)
}

// forget deletes a group's offsets, as Kafka does after a week without a member.
func (g *groupBundle) forget(t *testing.T, group string) {
	t.Helper()
	deleted, err := g.Admin.DeleteGroup(t.Context(), group)
	require.NoError(t, err)
	require.NoError(t, deleted.Err)
}

func named(t *testing.T, db *inboxkit.Bundle, consumer string, cfg inbox.Config) *inbox.Inbox {
	t.Helper()
	cfg.Ordering = inbox.Strict
	return db.InboxOn(t, db.Pool, consumer, inboxkit.Effect, cfg)
}

// commit sets the group's offset in partition 0, as an operator or another client does.
func (g *groupBundle) commit(t *testing.T, offset int64) {
	t.Helper()
	offsets := kadm.Offsets{}
	offsets.AddOffset(g.Name, 0, offset, -1)
	require.NoError(t, g.Admin.CommitAllOffsets(t.Context(), g.Group, offsets))
}

// A service has moved to Semel and kept its group, whose offsets Kafka deletes during a stop. Whatever its
// start, the consumer neither repeats a record of the former code, nor skips one of its backlog.
func TestGroupStart_StoredOffsets(t *testing.T) {
	t.Parallel()

	startAt := func(offset kgo.Offset) []kgo.Opt { return []kgo.Opt{kgo.ConsumeStartOffset(offset)} }
	for name, opts := range map[string][]kgo.Opt{
		"Default":       nil,
		"AtStart":       startAt(kgo.NewOffset().AtStart()),
		"AtEnd":         startAt(kgo.NewOffset().AtEnd()),
		"AtAnOffset":    startAt(kgo.NewOffset().At(0)),
		"AtAnEarlyTime": startAt(kgo.NewOffset().AfterMilli(time.Now().Add(-3 * time.Hour).UnixMilli())),
		"AtALateTime":   startAt(kgo.NewOffset().AfterMilli(time.Now().Add(time.Hour).UnixMilli())),
		"Lookback":      startAt(kgo.LookbackOffset(3 * time.Hour)),
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			g, db := setupGroup(t), inboxkit.Setup(t)
			ofFormerCode := g.send(t, time.Now().Add(-2*time.Hour))
			g.commit(t, 1)
			g.serve(t, db, named(t, db, "shipping", inbox.Config{}), opts...)
			g.forget(t, g.Group)
			g.forget(t, g.Group+".semel")
			waiting := g.send(t, time.Now().Add(-10*time.Minute))

			g.serve(t, db, named(t, db, "shipping", inbox.Config{}), opts...)

			require.Zero(t, db.Effects(t, ofFormerCode))
			require.Equal(t, 1, db.Effects(t, waiting))
		})
	}
}

// An operator resets the group's offsets to read a topic again. They count, and not those in the database.
func TestGroupStart_ResetOffsets(t *testing.T) {
	t.Parallel()

	g, db := setupGroup(t), inboxkit.Setup(t)
	skipped := g.send(t, time.Now())
	g.commit(t, 1)
	g.serve(t, db, named(t, db, "shipping", inbox.Config{}))
	g.commit(t, 0)

	g.serve(t, db, named(t, db, "shipping", inbox.Config{}))

	require.Equal(t, 1, db.Effects(t, skipped))
}
