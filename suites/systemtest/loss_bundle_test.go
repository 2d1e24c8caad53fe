package systemtest_test

import (
	"context"
	"fmt"
	"log/slog"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/tables/lostcommits"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/pgserver"
	"github.com/semel-go/semel/internal/testkit/pgtest"
	"github.com/semel-go/semel/schema"
	"github.com/semel-go/semel/transports/kafka"
)

const (
	lossPartitions = 2

	// lossRound is the number of messages that each partition gets at a time.
	lossRound = 10
)

// lossBundle is a Kafka topic and a database that can lose commits.
type lossBundle struct {
	*testBundle
	topic *topic

	// pair is nil if the database is a schema on the shared server.
	pair *pgserver.Pair

	config inbox.Config
	source kafka.SourceConfig
	opts   []kgo.Opt

	sent []*handler.Message

	// runs counts the calls of the handler.
	runs atomic.Int64
}

// setupLoss makes a bundle on the shared server.
func setupLoss(t *testing.T) *lossBundle {
	t.Helper()
	return newLossBundle(t, setupDatabase(t))
}

// setupLossPair makes a bundle on a private primary and its standby.
func setupLossPair(t *testing.T, config pgserver.PairConfig) *lossBundle {
	t.Helper()
	pair := pgserver.StartPair(t, config)
	url := pair.URL() + "&search_path=semel&pool_max_conns=8&pool_ping_timeout=2s"
	pool, err := pgxpool.New(t.Context(), url)
	require.NoError(t, err)
	t.Cleanup(pool.Close)
	_, err = schema.Up(t.Context(), pool, schema.Default, 0)
	require.NoError(t, err)
	b := newLossBundle(t, setupIn(t, &pgtest.DB{Pool: pool, Schema: schema.Default, URL: url}))
	b.pair = pair
	return b
}

func newLossBundle(t *testing.T, base *testBundle) *lossBundle {
	t.Helper()
	tp := newTopic(t, destination{partitions: lossPartitions})
	base.broker = tp
	return &lossBundle{
		testBundle: base,
		topic:      tp,
		config:     inbox.Config{Ordering: inbox.Strict},
		source:     kafka.SourceConfig{Group: tp.Group, Topics: []string{tp.Name}, Logger: base.log.Logger(slog.LevelWarn)},
		opts:       []kgo.Opt{kgo.SeedBrokers(tp.Brokers...), kgo.HeartbeatInterval(200 * time.Millisecond)},
	}
}

func (b *lossBundle) newInbox(t *testing.T) *inbox.Inbox {
	t.Helper()
	return b.inbox(t, b.Pool, func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		b.runs.Add(1)
		return effect(ctx, tx, msg)
	}, b.config)
}

func (b *lossBundle) consume(t *testing.T) *running {
	t.Helper()
	return b.run(t, b.newInbox(t), kafka.NewSource(b.source, b.opts...))
}

// sendRound sends lossRound messages to each partition, under two keys each.
func (b *lossBundle) sendRound(t *testing.T) {
	t.Helper()
	client, err := b.topic.NewClient(kgo.RecordPartitioner(kgo.ManualPartitioner()))
	require.NoError(t, err)
	defer client.Close()
	var records []*kgo.Record
	for i, msg := range messages(len(b.sent), lossPartitions*lossRound) {
		msg.Key = fmt.Appendf(nil, "account-%d", i%(2*lossPartitions))
		b.sent = append(b.sent, msg)
		records = append(records, &kgo.Record{
			Topic: b.topic.Name, Partition: int32(i % lossPartitions), Key: msg.Key, Value: msg.Payload,
			Headers: []kgo.RecordHeader{{Key: handler.HeaderID, Value: []byte(msg.ID)}},
		})
	}
	require.NoError(t, client.ProduceSync(t.Context(), records...).FirstErr())
}

// handleRound sends a round, and waits for its effects and the commit of its offsets.
func (b *lossBundle) handleRound(t *testing.T) {
	t.Helper()
	b.sendRound(t)
	b.awaitEnd(t)
}

// awaitEnd waits until the group has committed the end of the topic, and the inbox is empty.
func (b *lossBundle) awaitEnd(t *testing.T) {
	t.Helper()
	testkit.AwaitCount(t, "the end of the topic", 0, func() int { return b.topic.left(t) })
	b.await(t, `NOT EXISTS (SELECT FROM inbox_messages)`)
}

// await waits for a condition. It outlasts the pool's connections to a former server.
func (b *lossBundle) await(t *testing.T, condition string) {
	t.Helper()
	testkit.Await(t, condition, func() (holds bool) {
		return b.Pool.QueryRow(t.Context(), `SELECT `+condition).Scan(&holds) == nil && holds
	})
}

// backUp copies the tables on the running server, and returns the function that restores them.
// The server keeps its start time, like a virtual machine that is reset with its memory.
func (b *lossBundle) backUp(t *testing.T) (restore func()) {
	t.Helper()
	var save, load string
	for _, table := range []string{"processed_messages", "effects", "partition_offsets", "losses"} {
		backup := fmt.Sprintf("%s_%d", table, len(b.sent))
		save += fmt.Sprintf("CREATE TABLE %s AS TABLE %s;", backup, table)
		load += fmt.Sprintf("DELETE FROM %[2]s; INSERT INTO %[2]s TABLE %[1]s;", backup, table)
	}
	b.exec(t, save)
	return func() { b.exec(t, load) }
}

func (b *lossBundle) losses(t *testing.T, filter lostcommits.Filter) []lostcommits.Loss {
	t.Helper()
	var all []lostcommits.Loss
	testkit.Await(t, "the list of losses", func() bool {
		var err error
		all, err = lostcommits.NewStore(b.Schema).List(t.Context(), b.Pool, filter)
		return err == nil
	})
	return all
}

// awaitPause waits until each consumer is paused, with the same gap in every partition.
func (b *lossBundle) awaitPause(t *testing.T, from, to int64, consumers ...*running) {
	t.Helper()
	for _, r := range consumers {
		testkit.Await(t, "the pause", func() bool {
			stats := r.in.Stats()
			return len(stats.Losses) == lossPartitions && fmt.Sprint(stats.PausedBy) == "[lost_commits]"
		})
		for _, l := range r.in.Stats().Losses {
			require.Equal(t, inbox.Loss{
				Source: b.topic.Group, Topic: b.topic.Name, Partition: l.Partition, FromOffset: from, ToOffset: to, Since: l.Since, Until: l.Until,
			}, l)
			require.True(t, l.Since.Before(l.Until))
		}
	}
	require.True(t, b.log.Has("has lost commits", fmt.Sprintf("from_offset=%d to_offset=%d since=", from, to)))
}

// decide does what semel recover does.
func (b *lossBundle) decide(t *testing.T, d lostcommits.Decision) {
	t.Helper()
	open := b.losses(t, lostcommits.Filter{})
	testkit.Await(t, "the decision", func() bool {
		return pgx.BeginFunc(t.Context(), b.Pool, func(tx pgx.Tx) error {
			for _, l := range open {
				if _, err := lostcommits.NewStore(b.Schema).Decide(t.Context(), tx, l.ID, d, "ann"); err != nil {
					return err
				}
			}
			return nil
		}) == nil
	})
}

// requireRecovered requires one effect for each message, in order, and no failure on the way.
func (b *lossBundle) requireRecovered(t *testing.T, consumers ...*running) {
	t.Helper()
	b.await(t, fmt.Sprintf(`(SELECT count(*) >= %d FROM effects)`, len(b.sent)))
	b.awaitEnd(t)
	for _, r := range consumers {
		testkit.Await(t, "the end of the losses", func() bool {
			stats := r.in.Stats()
			return len(stats.Losses) == 0 && !stats.Paused
		})
		require.Zero(t, r.in.Stats().FailedAttempts)
		r.finish(t)
	}
	b.Pool.Reset()
	b.requireOneEffectEach(t, ids(b.sent))
	b.requireOrder(t, b.sent)
}

// requireNoAlarm handles another round, which a pause would prevent.
func (b *lossBundle) requireNoAlarm(t *testing.T) {
	t.Helper()
	b.handleRound(t)
	require.Empty(t, b.losses(t, lostcommits.Filter{Closed: true}))
}
