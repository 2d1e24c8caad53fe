package manual_test

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/jackc/pgx/v5"
	amqp "github.com/rabbitmq/amqp091-go"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/examples/manual"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/inbox/inboxtest"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/brokertest"
	"github.com/semel-go/semel/internal/testkit/inboxkit"
)

const backlog = 200

// quorumQueue has RabbitMQ's default settings, so it drops a message after 20 returns.
type quorumQueue struct {
	*brokertest.Queue
	published               int64
	delivered, acknowledged atomic.Int64
}

func newQuorumQueue(t *testing.T) *quorumQueue {
	t.Helper()
	return &quorumQueue{Queue: brokertest.NewQueue(t, brokertest.QueueConfig{Arguments: amqp.Table{"x-queue-type": "quorum"}})}
}

// publish adds n messages, whose ids count from 1.
func (q *quorumQueue) publish(t *testing.T, n int) {
	t.Helper()
	var msgs []*handler.Message
	for range n {
		q.published++
		msgs = append(msgs, inboxkit.Message(strconv.FormatInt(q.published, 10)))
	}
	require.NoError(t, errors.Join(q.Publish(t.Context(), msgs)...))
}

// subscribe stands for the user's client. Closing the channel returns the unacknowledged messages.
func (q *quorumQueue) subscribe(t *testing.T) (<-chan manual.Delivery, *amqp.Channel) {
	t.Helper()
	ch, err := q.Conn.Channel()
	require.NoError(t, err)
	received, err := ch.ConsumeWithContext(t.Context(), q.Name, "", false, false, false, false, nil)
	require.NoError(t, err)
	deliveries := make(chan manual.Delivery)
	go func() {
		defer close(deliveries)
		for d := range received {
			ack := func() {
				if d.Ack(false) == nil {
					q.acknowledged.Add(1)
				}
			}
			select {
			case deliveries <- manual.Delivery{ID: d.MessageId, Type: d.Type, Body: d.Body, Ack: ack}:
				q.delivered.Add(1)
			case <-t.Context().Done():
			}
		}
	}()
	return deliveries, ch
}

// requireHeld publishes n messages during a downtime. None may be acknowledged.
func (q *quorumQueue) requireHeld(t *testing.T, n int) {
	t.Helper()
	before := q.published
	q.publish(t, n)
	testkit.Await(t, "a delivery", func() bool { return q.delivered.Load() > before })
	inboxkit.Throughout(func() { require.Equal(t, before, q.acknowledged.Load()) })
}

func (q *quorumQueue) awaitAcknowledged(t *testing.T) {
	t.Helper()
	testkit.Await(t, fmt.Sprint(q.published, " acknowledgements"), func() bool { return q.acknowledged.Load() == q.published })
}

// background starts f, which must return when the test's context ends. wait returns its error.
func background(t *testing.T, f func() error) (wait func() error) {
	wait = sync.OnceValue(f)
	go wait() //nolint:errcheck // later calls return the same error
	t.Cleanup(func() { _ = wait() })
	return wait
}

type loopBundle struct {
	*inboxkit.Bundle
	queue    *quorumQueue
	downtime *inboxkit.Downtime
	in       *inbox.Inbox
}

func setupLoop(t *testing.T) *loopBundle {
	t.Helper()
	b := &loopBundle{Bundle: inboxkit.Setup(t), queue: newQuorumQueue(t)}
	b.downtime = inboxkit.NewDowntime(t, b.Pool, b.Schema)
	var err error
	b.in, err = inbox.New(b.downtime.Pool, "shipping", inboxkit.Effect, inbox.Config{Schema: b.Schema})
	require.NoError(t, err)
	return b
}

func (b *loopBundle) start(ctx context.Context, t *testing.T) (ch *amqp.Channel, wait func() error) {
	t.Helper()
	deliveries, ch := b.queue.subscribe(t)
	return ch, background(t, func() error { return manual.Loop(ctx, b.in, deliveries) })
}

func (b *loopBundle) requireAllHandled(t *testing.T) {
	t.Helper()
	b.queue.awaitAcknowledged(t)
	require.EqualValues(t, b.queue.published, b.Count(t, `SELECT count(*) FROM effects`))
}

// The loop returned each message at once while the consumer was paused or the database was
// unavailable. A quorum queue dropped all 200 within seconds. Now the broker gets none back.
func TestLoop_Downtime(t *testing.T) {
	t.Parallel()

	b := setupLoop(t)
	b.start(t.Context(), t)

	b.downtime.Each(b.in, func(cause string, end func()) {
		b.queue.requireHeld(t, backlog)
		end()

		b.requireAllHandled(t)
		// A delivery is counted after the loop has taken it, so its acknowledgement can come first.
		testkit.Await(t, "all deliveries to be counted", func() bool { return b.queue.delivered.Load() >= b.queue.published })
		require.Equal(t, b.queue.published, b.queue.delivered.Load(), "messages were returned in the %s", cause)
	})
}

// A process starts and shuts down during an outage. The next one gets all its messages, and
// can shut down while it is idle.
func TestLoop_Shutdown(t *testing.T) {
	t.Parallel()

	b := setupLoop(t)
	end := b.downtime.Outage()
	ctx, stop := context.WithCancel(t.Context())
	ch, wait := b.start(ctx, t)
	b.queue.requireHeld(t, 10)

	stop()
	require.ErrorIs(t, wait(), context.Canceled)
	require.NoError(t, ch.Close())
	end()

	ctx, stop = context.WithCancel(t.Context())
	_, wait = b.start(ctx, t)
	b.requireAllHandled(t)
	stop()
	require.ErrorIs(t, wait(), context.Canceled)
}

// The channel closes under a held message, as at RabbitMQ's consumer timeout. The loop must
// not end in silence, and the message that it handles too late must not take effect twice.
func TestLoop_ChannelCloses(t *testing.T) {
	t.Parallel()

	b := setupLoop(t)
	end := b.downtime.Outage()
	ch, wait := b.start(t.Context(), t)
	b.queue.requireHeld(t, 10)

	require.NoError(t, ch.Close())
	end()

	require.ErrorContains(t, wait(), "subscription has ended")
	b.start(t.Context(), t)
	b.requireAllHandled(t)
	require.Positive(t, b.in.Stats().Duplicates)
}

// The loop repeats every error, so a message that can never succeed must not cause one.
func TestLoop_BadMessagesBlockNothing(t *testing.T) {
	t.Parallel()

	b := inboxkit.Setup(t)
	in := b.Inbox(t, handler.JSON(func(context.Context, pgx.Tx, struct{}, *handler.Message) error {
		return handler.Permanent(errors.New("no such order"))
	}), inbox.Config{})
	bodies := map[string]string{"": `{}`, "undecodable": `{`, "refused": `{}`}
	deliveries := make(chan manual.Delivery, len(bodies))
	var acknowledged atomic.Int64
	for id, body := range bodies {
		deliveries <- manual.Delivery{ID: id, Body: []byte(body), Ack: func() { acknowledged.Add(1) }}
	}

	background(t, func() error { return manual.Loop(t.Context(), in, deliveries) })

	testkit.Await(t, "all acknowledgements", func() bool { return acknowledged.Load() == 3 })
	require.Len(t, b.Letters(t), 3)
}

// The other ways to accept a message continue in a pause. In Repeat, they outlast an outage.
func TestRepeat_Downtime(t *testing.T) {
	t.Parallel()

	db := inboxtest.Database(t, `
		CREATE TABLE handled (id text PRIMARY KEY);
		CREATE TABLE orders AS SELECT n::text AS id, 'NEW' AS status FROM generate_series(1, 20) AS n`)
	downtime := inboxkit.NewDowntime(t, db.Pool, "")
	ctx, pool := t.Context(), downtime.Pool
	in, err := inbox.New(pool, "shipping", handler.Skip, inbox.Config{})
	require.NoError(t, err)
	recipes := []func(id string) error{
		func(id string) error { return manual.MarkPaid(ctx, pool, id, id) },
		func(id string) error { return manual.Once(ctx, pool, id, func(pgx.Tx) error { return nil }) },
		func(id string) error {
			_, err := in.Store(ctx, inboxkit.Message("store-"+id))
			return err
		},
		func(id string) error {
			return pgx.BeginFunc(ctx, pool, func(tx pgx.Tx) error {
				_, err := in.StoreTx(ctx, tx, inboxkit.Message("tx-"+id))
				return err
			})
		},
	}
	var queues []*quorumQueue
	for _, accept := range recipes {
		q := newQuorumQueue(t)
		queues = append(queues, q)
		deliveries, _ := q.subscribe(t)
		background(t, func() error {
			for d := range deliveries {
				if err := manual.Repeat(ctx, func() error { return accept(d.ID) }); err != nil {
					return err
				}
				d.Ack()
			}
			return nil
		})
	}

	downtime.Pause("shipping")
	for _, q := range queues {
		q.publish(t, 10)
		q.awaitAcknowledged(t)
	}
	end := downtime.Outage()
	for _, q := range queues {
		q.publish(t, 10)
	}
	inboxkit.Throughout(func() {
		for _, q := range queues {
			require.EqualValues(t, 10, q.acknowledged.Load())
		}
	})
	end()

	for _, q := range queues {
		q.awaitAcknowledged(t)
	}
	require.Equal(t, 20, count(t, db, `orders WHERE status = 'PAID'`))
	require.Equal(t, 20, count(t, db, `handled`))
	require.Equal(t, 40, count(t, db, `semel.stored`))
}

func count(t *testing.T, db *inboxtest.DB, rows string) (n int) {
	t.Helper()
	require.NoError(t, db.Pool.QueryRow(t.Context(), `SELECT count(*) FROM `+rows).Scan(&n))
	return n
}
