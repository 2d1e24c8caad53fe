package manual

import (
	"context"
	"errors"
	"fmt"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/brokertest"
	"github.com/semel-go/semel/internal/testkit/pgtest"
	"github.com/semel-go/semel/transports/rabbitmq"
)

// Three replicas shared one queue, and more than half of the messages ran out of order. With the
// guide's recipe all three work and each key keeps its order, also when a standby takes over.
func TestShardConsumer(t *testing.T) {
	t.Parallel()

	const keys, perRound = 20, 200
	db := pgtest.New(t)
	node := brokertest.NewRabbitMQNodeWith(t, "rabbitmq_consistent_hash_exchange")
	_, err := db.Pool.Exec(t.Context(), `CREATE TABLE postings (seq bigserial, key bytea, version bigint, replica int)`)
	require.NoError(t, err)
	count := func(sql string) (n int) {
		require.NoError(t, db.Pool.QueryRow(t.Context(), sql).Scan(&n))
		return n
	}
	start := func(replica int) (stop func()) {
		c := ShardConsumer(node.URL, replica, func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
			_, err := tx.Exec(ctx, `INSERT INTO postings (key, version, replica) VALUES ($1, $2, $3)`, msg.Key, msg.Version, replica)
			return err
		})
		c.Config.Schema, c.Config.Workers = db.Schema, 2
		stop = startReplica(t, db.Pool, c)
		testkit.Await(t, "a consumer", func() bool { return c.Source.(*rabbitmq.Source).Stats().State == rabbitmq.Consuming })
		return stop
	}
	publisher := rabbitmq.NewPublisher(rabbitmq.PublisherConfig{URL: node.URL, Exchange: "postings", Declare: DeclareShards})
	defer func() { require.NoError(t, publisher.Close(t.Context())) }()
	sent := 0
	send := func() {
		for range perRound / keys { // one call takes one message of a key
			msgs := make([]*handler.Message, keys)
			for key := range msgs {
				sent++
				msgs[key] = &handler.Message{ID: fmt.Sprint("posting-", sent), Type: "posted", Key: fmt.Append(nil, "account-", key), Version: int64(sent)}
			}
			require.NoError(t, errors.Join(publisher.Publish(t.Context(), msgs)...))
		}
	}
	awaitAll := func() {
		testkit.Await(t, "all postings", func() bool { return count(`SELECT count(DISTINCT version) FROM postings`) == sent })
	}

	stopFirst := start(0)
	for replica := 1; replica <= 3; replica++ {
		start(replica)
	}
	send()
	awaitAll()
	require.Equal(t, 3, count(`SELECT count(DISTINCT replica) FROM postings`))
	send()
	stopFirst()
	send()
	awaitAll()

	require.Equal(t, sent, count(`SELECT count(*) FROM postings`))
	require.Equal(t, keys, count(`SELECT count(DISTINCT (key, replica % 3)) FROM postings`), "a key was in several queues")
	require.Zero(t, count(`SELECT count(*) FROM (
		SELECT version < lag(version) OVER (PARTITION BY key ORDER BY seq) AS overtaken FROM postings
	) AS pairs WHERE overtaken`))
}

// Two replicas competed for a queue whose messages had no keys, and 21 of 50 customers lost their order.
func TestOrderedConsumer(t *testing.T) {
	t.Parallel()

	const customers, rounds = 5, 60
	db, url, queue := pgtest.New(t), brokertest.NewRabbitMQNode(t).URL, "billing"
	_, err := db.Pool.Exec(t.Context(), `CREATE TABLE postings (seq bigserial, key bytea, version bigint)`)
	require.NoError(t, err)
	start := func() (stop func()) {
		c := OrderedConsumer(url, queue, func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
			_, err := tx.Exec(ctx, `INSERT INTO postings (key, version) VALUES ($1, $2)`, msg.Key, msg.Version)
			return err
		})
		c.Config.Schema = db.Schema
		stop = startReplica(t, db.NewPool(t, 5), c)
		testkit.Await(t, "a consumer", func() bool { return c.Source.(*rabbitmq.Source).Stats().State == rabbitmq.Consuming })
		return stop
	}
	stopFirst := start()
	start()
	publisher := rabbitmq.NewPublisher(rabbitmq.PublisherConfig{URL: url})
	defer func() { require.NoError(t, publisher.Close(t.Context())) }()

	for n := range customers * rounds {
		payload := fmt.Appendf(nil, `{"customer": "c%d"}`, n/3%customers)
		msg := &handler.Message{ID: fmt.Sprint("posting-", n), Type: queue, Version: int64(n + 1), Payload: payload} // the type is the routing key
		require.NoError(t, publisher.Publish(t.Context(), []*handler.Message{msg})[0])
		if n == customers*rounds*2/3 {
			stopFirst()
		}
	}

	awaitRows(t, db.Pool, customers*rounds, `postings WHERE key IS NOT NULL`)
	require.Zero(t, countRows(t, db.Pool, `(
		SELECT version < lag(version) OVER (PARTITION BY key ORDER BY seq) AS overtaken FROM postings
	) AS pairs WHERE overtaken`))
}
