package main_test

import (
	"context"
	"fmt"
	"log/slog"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kfake"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/brokertest"
	"github.com/semel-go/semel/internal/testkit/pgtest"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/transports/kafka"
)

// bucketCount is also the number of accounts: each has a bucket of its own.
const bucketCount = 8

// createEffects makes a table without a key that could hide a second effect.
const createEffects = `CREATE TABLE effects (position bigint GENERATED ALWAYS AS IDENTITY, account int, number int)`

// sharedTopic is a topic that several databases read. Only the test's goroutine may use it.
type sharedTopic struct {
	*brokertest.Topic
	t         *testing.T
	published int
}

func newSharedTopic(t *testing.T) *sharedTopic {
	t.Helper()
	cluster, err := kfake.NewCluster(kfake.NumBrokers(1))
	require.NoError(t, err)
	t.Cleanup(cluster.Close)
	topic, err := brokertest.TopicAddress{Brokers: cluster.ListenAddrs(), Name: "payments", Group: "shop"}.Create(t.Context(), brokertest.TopicConfig{Partitions: 2})
	require.NoError(t, err)
	t.Cleanup(topic.Client.Close)
	return &sharedTopic{Topic: topic, t: t}
}

// publish sends n further messages, to the accounts in turn. Their ids are consecutive numbers.
func (s *sharedTopic) publish(n int) {
	s.t.Helper()
	var msgs []*handler.Message
	for range n {
		msgs = append(msgs, &handler.Message{ID: strconv.Itoa(s.published), Key: fmt.Append(nil, s.published%bucketCount), Payload: []byte("secret")})
		s.published++
	}
	for _, err := range s.Publish(s.t.Context(), msgs) {
		require.NoError(s.t, err)
	}
}

func accountOf(msg *handler.Message) int {
	account, _ := strconv.Atoi(string(msg.Key))
	return account
}

func bucketsFrom(first, last int) *kafka.Buckets {
	return &kafka.Buckets{First: first, Last: last, Count: bucketCount, Of: accountOf}
}

// consume runs the consumer shipping on a database until ctx ends.
func (s *sharedTopic) consume(ctx context.Context, db *pgtest.DB, b *kafka.Buckets, config inbox.Config) error {
	pool, err := pgxpool.New(ctx, db.URL)
	if err != nil {
		return err
	}
	defer pool.Close()
	config.Schema, config.Ordering, config.Logger = db.Schema, inbox.Strict, slog.New(slog.DiscardHandler)
	in, err := inbox.New(pool, "shipping", func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		_, err := tx.Exec(ctx, `INSERT INTO effects (account, number) VALUES ($1, $2::text::int)`, accountOf(msg), msg.ID)
		return err
	}, config)
	if err != nil {
		return err
	}
	return in.Run(ctx, s.Source(kafka.SourceConfig{Buckets: b, Logger: config.Logger}))
}

// start runs a consumer until stop is called.
func (s *sharedTopic) start(db *pgtest.DB, b *kafka.Buckets) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	go func() { ended <- s.consume(ctx, db, b, inbox.Config{}) }()
	result := sync.OnceValue(func() error { return <-ended })
	stop = func() {
		cancel()
		require.NoError(s.t, result())
	}
	s.t.Cleanup(stop)
	return stop
}

// failure returns the error with which a consumer ends by itself.
func (s *sharedTopic) failure(db *pgtest.DB, b *kafka.Buckets, config inbox.Config) error {
	ctx, cancel := context.WithTimeout(s.t.Context(), deadline)
	defer cancel()
	return s.consume(ctx, db, b, config)
}

// catchUp runs a consumer until its group has committed the whole topic.
func (s *sharedTopic) catchUp(db *pgtest.DB, b *kafka.Buckets, group string) {
	s.t.Helper()
	defer s.start(db, b)()
	s.awaitCommits(group)
}

func (s *sharedTopic) awaitCommits(group string) {
	s.t.Helper()
	testkit.Await(s.t, "the commits of "+group, func() bool { return s.committed(group) == s.published })
}

func (s *sharedTopic) committed(group string) (records int) {
	commits, _ := s.Admin.FetchOffsets(s.t.Context(), group) // an unknown group has none
	for _, commit := range commits.Sorted() {
		records += int(commit.At)
	}
	return records
}

// requireEffects checks that a database has each effect of its accounts once and in order, and no other.
func (s *sharedTopic) requireEffects(db *pgtest.DB, first, last int) {
	s.t.Helper()
	var want []string
	for account := first; account <= last; account++ {
		for number := account; number < s.published; number += bucketCount {
			want = append(want, strconv.Itoa(number))
		}
	}
	got := valueOf(s.t, db, `SELECT coalesce(string_agg(number::text, ' ' ORDER BY account, position), '') FROM effects`)
	require.Equal(s.t, strings.Join(want, " "), got)
}

// valueOf runs statements on a connection of their own, because a database with connections
// cannot be cloned. It returns the first value of the last statement, if there is one.
func valueOf(t *testing.T, db *pgtest.DB, sql string) string {
	t.Helper()
	ctx := context.WithoutCancel(t.Context())
	config, err := pgxpool.ParseConfig(db.URL)
	require.NoError(t, err)
	conn, err := pgx.ConnectConfig(ctx, config.ConnConfig)
	require.NoError(t, err)
	defer func() { _ = conn.Close(ctx) }()
	results, err := conn.PgConn().Exec(ctx, sql).ReadAll()
	require.NoError(t, err)
	if rows := results[len(results)-1].Rows; len(rows) > 0 {
		return string(rows[0][0])
	}
	return ""
}

func withEffects(t *testing.T) *pgtest.DB {
	t.Helper()
	db := pgtest.New(t)
	valueOf(t, db, createEffects)
	return db
}

func TestBuckets_TwoDatabases(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	topic, low, high := newSharedTopic(t), withEffects(t), withEffects(t)
	topic.publish(50)

	topic.catchUp(low, bucketsFrom(0, 2), "shop.0-2of8")
	topic.catchUp(high, bucketsFrom(3, 7), "shop.3-7of8")

	topic.requireEffects(low, 0, 2)
	topic.requireEffects(high, 3, 7)
}

func TestBuckets_RefusesAStart(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	const (
		register  = `INSERT INTO consumers (id, name) VALUES (consumer_id('shipping'), 'shipping');`
		ownsHalf  = register + `UPDATE consumers SET bucket_last = 3, bucket_count = 8`
		hasRecord = register + `INSERT INTO processed_messages (consumer_id, message_id, outcome) VALUES (consumer_id('shipping'), gen_random_uuid(), 1)`
		hasOffset = register + `INSERT INTO partition_offsets VALUES (now(), 0, 5, consumer_id('shipping'), 0, 'shop', 'payments', 'id')`
	)
	tests := []struct {
		name, before string
		buckets      *kafka.Buckets
		config       inbox.Config
		want         string
	}{
		{name: "OtherRange", before: ownsHalf, buckets: bucketsFrom(4, 7), want: "SourceConfig.Buckets is 4-7/8, but this database owns 0-3/8"},
		{name: "OtherCount", before: ownsHalf, buckets: &kafka.Buckets{Last: 3, Count: 9, Of: accountOf}, want: "is 0-3/9, but this database owns 0-3/8"},
		{name: "NoRange", before: ownsHalf, want: "SourceConfig.Buckets is none, but this database owns 0-3/8"},
		{name: "NoRangeInShadowMode", before: ownsHalf, config: inbox.Config{Shadow: true}, want: "is none, but this database owns 0-3/8"},
		{name: "EarlierRecords", before: hasRecord, buckets: bucketsFrom(0, 3), want: "has run without buckets"},
		{name: "EarlierOffsets", before: hasOffset, buckets: bucketsFrom(0, 3), want: "has run without buckets"},
		{name: "BeyondCount", before: register, buckets: bucketsFrom(4, 8), want: "they must be in order, and from 0 to 7"},
		{name: "NoFunction", before: register, buckets: &kafka.Buckets{Count: 1}, want: "SourceConfig.Buckets.Of is nil"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			topic, db := newSharedTopic(t), withEffects(t)
			valueOf(t, db, tt.before)
			topic.publish(bucketCount)

			err := topic.failure(db, tt.buckets, tt.config)

			require.ErrorContains(t, err, tt.want)
			require.Equal(t, "0", valueOf(t, db, `SELECT count(*) FROM effects`))
			groups, err := topic.Admin.ListGroups(t.Context())
			require.NoError(t, err)
			require.Empty(t, groups, "a refused source leaves nothing that would stand in the way of a split")
		})
	}
}

// A sink without an inbox has no database, so the range cannot be checked.
func TestBuckets_RefusesASinkWithoutAnInbox(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	ctx, cancel := context.WithTimeout(t.Context(), deadline)
	defer cancel()

	err := newSharedTopic(t).Source(kafka.SourceConfig{Buckets: bucketsFrom(0, 3)}).Run(ctx, struct{ handler.Sink }{})

	require.ErrorContains(t, err, "the sink cannot check the range")
}

// A restore, or a name that leads to the wrong server, can change the range under a running process.
func TestBuckets_RangeChangesDuringTheRun(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	topic, db := newSharedTopic(t), withEffects(t)
	topic.publish(bucketCount)
	ended := make(chan error, 1)
	go func() { ended <- topic.failure(db, bucketsFrom(0, 3), inbox.Config{}) }()
	topic.awaitCommits("shop.0-3of8")

	valueOf(t, db, `UPDATE consumers SET bucket_last = 1`)

	require.ErrorContains(t, <-ended, "is 0-3/8, but this database owns 0-1/8")
}

// The record for which the function fails stays in the topic, and is handled once the function is repaired.
func TestBuckets_FunctionFails(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	tests := []struct {
		name string
		of   func(*handler.Message) int
		want string
	}{
		{name: "Panics", of: func(msg *handler.Message) int { panic(string(msg.Payload)) }, want: "Buckets.Of panicked with a value of type string"},
		{name: "Negative", of: func(*handler.Message) int { return -1 }, want: "Buckets.Of returned -1"},
		{name: "TooHigh", of: func(*handler.Message) int { return bucketCount }, want: "Buckets.Of returned 8"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			topic, db := newSharedTopic(t), withEffects(t)
			topic.publish(24)
			broken := bucketsFrom(0, 3)
			broken.Of = func(msg *handler.Message) int {
				if msg.ID == "9" {
					return tt.of(msg)
				}
				return accountOf(msg)
			}

			err := topic.failure(db, broken, inbox.Config{})

			require.ErrorContains(t, err, tt.want)
			require.Regexp(t, `payments/\d at offset \d+`, err.Error())
			require.NotContains(t, err.Error(), "secret")
			topic.catchUp(db, bucketsFrom(0, 3), "shop.0-3of8")
			topic.requireEffects(db, 0, 3)
		})
	}
}
