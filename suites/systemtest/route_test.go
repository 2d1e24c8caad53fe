package systemtest_test

import (
	"context"
	"errors"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	amqp "github.com/rabbitmq/amqp091-go"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/operator/outboxstore"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/outbox"
	"github.com/semel-go/semel/transports/kafka"
	"github.com/semel-go/semel/transports/rabbitmq"
)

// If the dead letter topic is missing, a consumer that writes to it
// must stall or lose the message. See franz-go's dead letter example and
// Brighter ADR 0055. Here the source continues and each letter is in the
// database. Its event waits in the outbox with the reason, until the topic
// exists.
//
// A relay quarantined the events of a topic that did not exist yet. They
// wait, and are published without an operator when the topic is created.
func TestRoute_DeadLetterTopicMissing(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t, onKafka, destination{partitions: 3})
	topic := b.broker.(*topic)
	sent, good, dead := mixed(60)
	b.relay(t, toKafka(t, topic.Brokers))
	r := b.start(t, unlessPoisoned, inbox.Config{DeadLetterRoute: topic.deadTopic()})
	send(t, topic, sent...)

	r.awaitSettled(t, len(sent))
	b.awaitHeld(t, outboxstore.StateWaiting, "UNKNOWN_TOPIC_OR_PARTITION")
	r.finish(t)
	require.Zero(t, topic.left(t), "the source continued")
	b.requireOneEffectEach(t, good)
	require.Len(t, b.letters(t), len(dead))
	events := b.events(t)
	require.Zero(t, events[outboxstore.StatePublished])
	require.Equal(t, len(dead), events[outboxstore.StateWaiting]+events[outboxstore.StatePending])

	topic.createDeadTopic(t, 3)
	testkit.Await(t, "all published", func() bool { return b.events(t)[outboxstore.StatePublished] == len(dead) })
	requirePublishedLetters(t, topic.reader(t), topic.Admin, topic.deadTopic(), sent, dead)
}

// The dead letter topic has fewer partitions than its source, so
// reusing the source partition fails (Spring's default). Here the key selects
// the partition.
func TestRoute_DeadLetterTopicHasFewerPartitions(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t, onKafka, destination{partitions: 6})
	topic := b.broker.(*topic)
	topic.createDeadTopic(t, 2)
	sent, good, dead := mixed(60)
	relay := b.relay(t, toKafka(t, topic.Brokers))
	r := b.start(t, unlessPoisoned, inbox.Config{DeadLetterRoute: topic.deadTopic()})
	send(t, topic, sent...)

	r.awaitSettled(t, len(sent))
	testkit.Await(t, "all published", func() bool { return b.events(t)[outboxstore.StatePublished] == len(dead) })
	r.finish(t)

	require.Zero(t, relay.Stats().Kinds[topic.deadTopic()].Quarantined)
	b.requireOneEffectEach(t, good)
	beyond := 0
	for _, letter := range b.letters(t) {
		if letter.Message.Origin.Partition >= 2 {
			beyond++
		}
	}
	require.NotZero(t, beyond, "some came from partitions that the dead letter topic does not have")
	requirePublishedLetters(t, topic.reader(t), topic.Admin, topic.deadTopic(), sent, dead)
}

// The relay lacks permission to write to the dead letter topic. The
// letters are stored, and their events wait with that reason until permission
// is granted.
func TestRoute_DeadLetterTopicDenied(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	const source, dead = "payments", "payments.dead"
	as := func(user string) kgo.Opt { return kgo.SASL(plain.Auth{User: user, Pass: user}.AsMechanism()) }
	cluster, err := kfake.NewCluster(kfake.EnableSASL(), kfake.EnableACLs(), kfake.SeedTopics(2, source, dead),
		kfake.GroupMinSessionTimeout(time.Second), kfake.Superuser("PLAIN", "admin", "admin"), kfake.User("PLAIN", "relay", "relay"))
	require.NoError(t, err)
	t.Cleanup(cluster.Close)
	client, err := kgo.NewClient(kgo.SeedBrokers(cluster.ListenAddrs()...), as("admin"), kgo.DefaultProduceTopic(source), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()))
	require.NoError(t, err)
	t.Cleanup(client.Close)
	admin := kadm.NewClient(client)
	grant := func(acl *kadm.ACLBuilder) {
		_, err := admin.CreateACLs(t.Context(), acl.Allow("User:relay").AllowHosts("*").ResourcePatternType(kadm.ACLPatternLiteral))
		require.NoError(t, err)
	}
	grant(kadm.NewACLs().Topics(dead).Operations(kadm.OpDescribe))
	grant(kadm.NewACLs().Clusters().Operations(kadm.OpIdempotentWrite))

	b := setupDatabase(t)
	sent, good, poisoned := mixed(20)
	b.relay(t, toKafka(t, cluster.ListenAddrs(), as("relay")))
	in := b.inbox(t, b.Pool, unlessPoisoned, inbox.Config{DeadLetterRoute: dead})
	r := b.run(t, in, kafka.NewSource(kafka.SourceConfig{Group: "shipping", Topics: []string{source}, Logger: b.logger()},
		kgo.SeedBrokers(cluster.ListenAddrs()...), as("admin")))
	require.NoError(t, errors.Join(kafka.NewPublisher(client).Publish(t.Context(), sent)...))

	r.awaitSettled(t, len(sent))
	b.awaitHeld(t, outboxstore.StateWaiting, "TOPIC_AUTHORIZATION_FAILED")
	b.requireOneEffectEach(t, good)
	require.Len(t, b.letters(t), len(poisoned))
	require.Zero(t, b.events(t)[outboxstore.StatePublished])

	grant(kadm.NewACLs().Topics(dead).Operations(kadm.OpWrite))
	testkit.Await(t, "all published", func() bool { return b.events(t)[outboxstore.StatePublished] == len(poisoned) })
	r.finish(t)
	requirePublishedLetters(t, client, admin, dead, sent, poisoned)
}

// A message is not acknowledged until its letter and event are
// committed, even if later messages are settled. The next process receives it.
func TestRoute_SourceWaitsForLetterAndEvent(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t, onKafka, destination{})
	topic := b.broker.(*topic)
	topic.createDeadTopic(t, 1)
	sent := messages(0, 11)
	const poisoned = 5
	sent[poisoned].Type, sent[poisoned].Key = poisonType, []byte("order-1")
	cfg := inbox.Config{DeadLetterRoute: topic.deadTopic()}
	r := b.start(t, unlessPoisoned, cfg)
	send(t, topic, sent[0])
	r.awaitSettled(t, 1) // the start checks have passed
	b.exec(t, `CREATE SEQUENCE tries`)
	b.exec(t, `CREATE FUNCTION refuse() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN PERFORM nextval('`+pgx.Identifier{b.Schema}.Sanitize()+`.tries'); RAISE 'not now' USING ERRCODE = '55000'; END $$`)
	b.exec(t, `CREATE TRIGGER refuse BEFORE INSERT ON outbox FOR EACH ROW EXECUTE FUNCTION refuse()`)
	tries := func() (n int) {
		require.NoError(t, b.Pool.QueryRow(t.Context(), `SELECT last_value FROM tries`).Scan(&n))
		return n
	}
	send(t, topic, sent[1:]...)

	r.awaitSettled(t, len(sent)-1)
	testkit.Await(t, "a commit", func() bool { return topic.committed(t)[0] == poisoned })
	before := tries()
	testkit.Await(t, "many more tries", func() bool { return tries() > before+30 }) // longer than a commit interval
	require.EqualValues(t, poisoned, topic.committed(t)[0])
	require.Empty(t, b.letters(t))
	require.EqualValues(t, 1, r.in.Stats().FailedAttempts, "a failed dead letter write does not count as an attempt")
	r.finish(t)
	require.EqualValues(t, poisoned, topic.committed(t)[0])

	b.exec(t, `DROP TRIGGER refuse ON outbox`)
	b.relay(t, toKafka(t, topic.Brokers))
	next := b.start(t, unlessPoisoned, cfg)
	testkit.Await(t, "nothing left", func() bool { return topic.left(t) == 0 })
	next.finish(t)
	testkit.Await(t, "the event published", func() bool { return b.events(t)[outboxstore.StatePublished] == 1 })
	require.Len(t, b.letters(t), 1)
	b.requireOneEffectEach(t, slices.Delete(ids(sent), poisoned, poisoned+1))
	requirePublishedLetters(t, topic.reader(t), topic.Admin, topic.deadTopic(), sent, []string{sent[poisoned].ID})
}

// A missing dead letter exchange fails the publish attempt. The events are
// published automatically once the exchange exists.
func TestRoute_DeadLetterExchangeMissing(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t, onRabbitMQ, destination{})
	q := b.broker.(*queue)
	dead := q.Name + ".dead"
	publisher := rabbitmq.NewPublisher(rabbitmq.PublisherConfig{URL: q.URL, ExchangeOf: outbox.AggregateType, Logger: b.logger()})
	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), waitTimeout)
		defer cancel()
		require.NoError(t, publisher.Close(ctx))
	})
	sent, good, poisoned := mixed(20)
	b.relay(t, publisher)
	r := b.start(t, unlessPoisoned, inbox.Config{DeadLetterRoute: dead})
	send(t, q, sent...)

	r.awaitSettled(t, len(sent))
	b.awaitHeld(t, outboxstore.StateWaiting, dead)
	r.finish(t)
	require.Zero(t, q.left(t), "the source continued")
	b.requireOneEffectEach(t, good)
	require.Len(t, b.letters(t), len(poisoned))
	require.Zero(t, b.events(t)[outboxstore.StatePublished])

	require.NoError(t, q.Channel.ExchangeDeclare(dead, amqp.ExchangeFanout, false, true, false, false, nil)) // deleted with its queue
	_, err := q.Channel.QueueDeclare(dead, false, false, true, false, nil)
	require.NoError(t, err)
	require.NoError(t, q.Channel.QueueBind(dead, "", dead, false, nil))
	testkit.Await(t, "all published", func() bool { return b.events(t)[outboxstore.StatePublished] == len(poisoned) })
	published := map[string]bool{}
	for {
		d, ok, err := q.Channel.Get(dead, true)
		require.NoError(t, err)
		if !ok {
			break
		}
		published[d.Headers[dlq.HeaderOriginalID].(string)] = true
		require.NotEmpty(t, d.MessageId)
		require.NotContains(t, poisoned, d.MessageId, "the event has its own id")
		require.Equal(t, []any{q.Name, "", q.Name, "permanent", "no such warehouse", consumer}, []any{
			d.Headers[dlq.HeaderOriginalQueue], d.Headers[dlq.HeaderOriginalExchange], d.Headers[dlq.HeaderOriginalRoutingKey],
			d.Headers[dlq.HeaderReason], d.Headers[dlq.HeaderError], d.Headers[dlq.HeaderConsumer],
		})
	}
	require.ElementsMatch(t, poisoned, slices.Collect(maps.Keys(published)))
}
