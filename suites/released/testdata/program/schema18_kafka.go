package main

import (
	"context"
	"encoding/base64"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/transports/kafka"
)

// Each name is that of a consumer, of its group and of its topic. The database loses the second
// record of each consumer in losers. Their names say what an operator has decided in the dump.
var (
	losers  = []string{"accepted", "returning", "undecided"}
	readers = append([]string{"shipping"}, losers...)
)

// broker is a Kafka in this process, with one partition in each topic.
type broker struct {
	cluster *kfake.Cluster
	client  *kgo.Client
	topics  []string
}

func newBroker(topics ...string) broker {
	cluster := get(kfake.NewCluster(kfake.NumBrokers(1), kfake.ClusterID("shop"), kfake.SeedTopics(1, topics...)))
	return broker{cluster, get(kgo.NewClient(kgo.SeedBrokers(cluster.ListenAddrs()...))), topics}
}

func (b broker) close() {
	b.client.Close()
	b.cluster.Close()
}

func (b broker) source(name string) *kafka.Source {
	return b.sourceWith(kafka.SourceConfig{Group: name, Topics: []string{name}})
}

func (b broker) sourceWith(cfg kafka.SourceConfig) *kafka.Source {
	return kafka.NewSource(cfg, kgo.SeedBrokers(b.cluster.ListenAddrs()...), kgo.FetchMaxWait(100*time.Millisecond))
}

// produce appends a record to each topic. Its id ends with the given number.
func (b broker) produce(ctx context.Context, number int) {
	for _, name := range b.topics {
		must(b.client.ProduceSync(ctx, &kgo.Record{
			Topic: name, Key: []byte(name), Value: []byte(good),
			Headers: []kgo.RecordHeader{{Key: "message-id", Value: fmt.Appendf(nil, "%s_%d", name, number)}},
		}).FirstErr())
	}
}

// topicID returns the id of a topic in the form that the release stores.
func (b broker) topicID(ctx context.Context, name string) string {
	id := get(kadm.NewClient(b.client).ListTopics(ctx, name))[name].ID
	return base64.RawURLEncoding.EncodeToString(id[:])
}

func (b broker) commit(ctx context.Context, group string, offset kadm.Offset) {
	offset.LeaderEpoch = -1
	offsets := kadm.Offsets{}
	offsets.Add(offset)
	must(kadm.NewClient(b.client).CommitAllOffsets(ctx, group, offsets))
}

// mark writes the proof that the release keeps in Kafka once it has settled two records.
// A dump cannot hold that, so its format is spelled out here.
func (b broker) mark(ctx context.Context, pool *pgxpool.Pool, name string) {
	var migrated time.Time
	must(pool.QueryRow(ctx, `SELECT applied_at FROM semel.schema_migrations WHERE version = 14`).Scan(&migrated))
	metadata := fmt.Sprintf("semel mark %08x-%x %s 0 2", uint32(dedup.ConsumerID(name)), migrated.UnixMicro(), b.topicID(ctx, name))
	b.commit(ctx, name+".semel", kadm.Offset{Topic: name, At: 2, Metadata: metadata})
}

// lose acknowledges the second record of the losers, which their database does not know.
func (b broker) lose(ctx context.Context, pool *pgxpool.Pool) {
	for _, name := range losers {
		b.mark(ctx, pool, name)
		b.commit(ctx, name, kadm.Offset{Topic: name, At: 2})
	}
}

// rebuild gives a new broker the state that seed left in its own, and a third record.
// The group "shipping" gets no commit, so it reads copies of two records.
func (b broker) rebuild(ctx context.Context, pool *pgxpool.Pool) {
	for offset := range 3 {
		b.produce(ctx, offset)
	}
	b.lose(ctx, pool)
	b.mark(ctx, pool, "shipping")

	// The broker draws its topic ids at random, so the rows must follow.
	for _, name := range b.topics {
		id := b.topicID(ctx, name)
		get(pool.Exec(ctx, `UPDATE semel.partition_offsets SET topic_id = $2 WHERE topic = $1`, name, id))
		get(pool.Exec(ctx, `UPDATE semel.losses SET topic_id = $2 WHERE topic = $1`, name, id))
	}
}

// awaitOffset waits until each of the groups has settled the records before an offset.
func awaitOffset(ctx context.Context, pool *pgxpool.Pool, offset int, names ...string) {
	for _, name := range names {
		await(ctx, pool, fmt.Sprintf(`SELECT count(*) = 1 FROM semel.partition_offsets WHERE source = '%s' AND next_offset = %d`, name, offset))
	}
}
