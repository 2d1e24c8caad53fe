package changes_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"
	"golang.org/x/sync/errgroup"

	"github.com/semel-go/semel/dedup/calls"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/brokertest"
)

// traffic sends messages of the producer's version until stop is called. With each, it repeats an earlier one.
func (b *bundle) traffic(t *testing.T, topic *brokertest.Topic, producer *atomic.Int64) (stop func()) {
	t.Helper()
	ctx := context.WithoutCancel(t.Context())
	var stopped atomic.Bool
	var sending errgroup.Group
	sending.Go(func() error {
		var sent []*handler.Message
		for tick := time.Tick(40 * time.Millisecond); !stopped.Load(); <-tick {
			msg, err := version(producer.Load()).message(len(sent))
			if err != nil {
				return err
			}
			sent = append(sent, msg)
			_, err = b.Pool.Exec(ctx, `INSERT INTO sent VALUES ($1)`, msg.ID)
			if err := errors.Join(append(topic.Publish(ctx, []*handler.Message{msg, sent[rand.N(len(sent))]}), err)...); err != nil {
				return err
			}
		}
		return nil
	})
	stop = func() {
		stopped.Store(true)
		require.NoError(t, sending.Wait())
	}
	t.Cleanup(stop)
	return stop
}

// A rollback dropped ten messages of a new type, while semel check stayed green.
func forwardsAndBack(t *testing.T, b *bundle) {
	b.Exec(t, `CREATE TABLE sent (message_id text PRIMARY KEY)`)
	ledger, err := calls.New(b.Pool, calls.Config{Schema: b.Schema})
	require.NoError(t, err)
	s := &shop{schema: b.Schema, ledger: ledger, topic: brokertest.NewTopic(t, brokertest.TopicConfig{Partitions: 4})}
	var producer atomic.Int64
	stopTraffic := b.traffic(t, s.topic, &producer)
	pools, stops := []*pgxpool.Pool{b.NewPool(t, 8), b.NewPool(t, 8)}, []func(){func() {}, func() {}}
	deploy := func(v version) {
		for i, pool := range pools {
			stops[i]()
			consumers := s.consumers(v)
			var handled atomic.Int64
			routes := consumers[0].Handler
			consumers[0].Handler = func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
				handled.Add(1)
				return routes(ctx, tx, msg)
			}
			stops[i] = b.start(t, pool, consumers...)
			testkit.Await(t, fmt.Sprint("messages for version ", v), func() bool { return handled.Load() >= 10 })
		}
	}
	passAnHour := func() { b.Exec(t, `UPDATE timers SET due_at = now() WHERE due_at > now()`) }
	removeMail := func() {
		passAnHour()
		b.awaitNone(t, `stored WHERE consumer = 'mail'`)
		deploy(removesConsumer)
		b.semel(t, "consumer retire mail -yes")
	}

	for v := range removesConsumer {
		deploy(v)
		producer.Store(int64(v))
	}
	removeMail()
	require.Zero(t, b.rows(t, `dead`), "the consumers were deployed first")
	b.awaitCheck(t, "")

	for v := latest - 1; v >= original; v-- { // the producer stays new
		deploy(v)
	}
	b.awaitCheck(t, `dead letters.*unknown message type`)
	passAnHour()
	b.awaitRows(t, 1, `stored WHERE message_type = 'remind' AND errors IS NOT NULL`)
	b.ageStored(t)
	b.awaitCheck(t, `type "remind": unknown message type`)

	deploy(stopsTimers)
	b.semel(t, "dlq replay -consumer orders -reason unknown_type -yes")
	removeMail()
	stopTraffic()
	testkit.Await(t, "the end of all work", func() bool {
		passAnHour()
		waiting, err := s.topic.Waiting(t.Context())
		return err == nil && waiting == 0 && b.rows(t, `stored`) == 0
	})

	require.Zero(t, b.Count(t, `SELECT count(*) - count(DISTINCT message_id) FROM effects`), "second effects")
	require.Zero(t, b.rows(t, `sent WHERE message_id !~ '^(viewed|faxed)' AND message_id NOT IN (SELECT message_id FROM effects)`), "lost messages")
	require.EqualValues(t, b.rows(t, `sent WHERE message_id LIKE 'placed%'`), s.bank.charges.Load())
	b.awaitCheck(t, "")
}
