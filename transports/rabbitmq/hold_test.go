package rabbitmq_test

import (
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/transports/rabbitmq"
	"github.com/semel-go/semel/transports/transporttest"
)

// Every pause requeued the prefetched messages, until the quorum queue
// dropped them. A short pause returns nothing, however often it happens.
func TestSource_ShortPausesHold(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	for _, inOrder := range []bool{false, true} {
		b := setup(t)
		b.redeclare(t, false, false, amqp.Table{"x-queue-type": "quorum", "x-delivery-limit": 2, "x-single-active-consumer": inOrder})
		b.publish(t, text("running"), text("waiting"), text("offered"), text("buffered"))
		config := b.sourceConfig()
		config.SingleActiveConsumer, config.Prefetch = inOrder, 4
		r := run(t, config, transporttest.SinkConfig{Limit: 2}) // the third blocks in Deliver, the fourth waits in the client
		out := []*handler.Delivery{r.next(t, "running"), r.next(t, "waiting")}
		r.sink.AwaitBlocked(t)
		b.publish(t, text("later"))
		testkit.Await(t, "one ready message", func() bool { return b.ready(t) == 1 })
		for range 5 {
			r.source.Pause()
			r.await(t, rabbitmq.Paused)
			require.Equal(t, 1, b.ready(t), "a message was requeued or fetched during the pause")
			r.source.Resume()
			r.await(t, rabbitmq.Consuming)
		}
		for _, d := range out {
			select {
			case <-d.Revoked:
				require.Fail(t, "revoked")
			default:
			}
			d.Settled()
		}
		held := []string{"running", "waiting"}
		for _, id := range []string{"offered", "buffered", "later"} {
			d := b.nextAfterResends(t, r, id, held...)
			require.False(t, d.Message.Origin.Redelivered && !b.resends())
			d.Settled()
			held = append(held, id)
		}
		r.stop(t)
		b.requireEmpty(t)
	}
}

// The engine keeps started messages at a closed gate, beyond the broker's
// consumer timeout. An expired hold returns them too, and another consumer gets them.
func TestSource_HoldExpires(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	tests := []struct {
		name      string
		inOrder   bool
		time, age time.Duration
	}{
		{name: "Time", time: time.Millisecond, age: time.Hour},
		{name: "Age", time: time.Hour, age: time.Millisecond},
		{name: "TimeInOrder", inOrder: true, time: time.Millisecond, age: time.Hour},
		{name: "AgeInOrder", inOrder: true, time: time.Hour, age: time.Millisecond},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			b.redeclare(t, false, false, amqp.Table{"x-queue-type": "quorum", "x-single-active-consumer": tt.inOrder})
			b.publish(t, text("started"))
			config := b.sourceConfig()
			config.SingleActiveConsumer, config.HoldTime, config.HoldAge = tt.inOrder, tt.time, tt.age
			r := run(t, config, transporttest.SinkConfig{})
			started := r.next(t, "started")
			other := run(t, config, transporttest.SinkConfig{})

			r.source.Pause()

			requireRevoked(t, started)
			other.next(t, "started").Settled()
			other.stop(t)
			started.Settled()
			r.source.Resume()
			b.publish(t, text("later"))
			r.next(t, "later").Settled()
			r.stop(t)
			require.Zero(t, r.source.Stats().Failures)
		})
	}
}

// Crashes and deploys count against the delivery limit too. The source
// marks a message before it reaches the limit, and ignores a producer's copy of the count.
func TestSource_NearLimit(t *testing.T) {
	t.Parallel()

	const never = 12
	tests := []struct {
		name             string
		arguments        amqp.Table
		storeAfter, want int
	}{
		{name: "Default", arguments: amqp.Table{"x-queue-type": "quorum"}, want: 10},
		{name: "LowLimit", arguments: amqp.Table{"x-queue-type": "quorum", "x-delivery-limit": 8}, want: 4},
		{name: "LowestLimit", arguments: amqp.Table{"x-queue-type": "quorum", "x-delivery-limit": 1}, want: 1},
		{name: "Configured", arguments: amqp.Table{"x-queue-type": "quorum"}, storeAfter: 2, want: 2},
		{name: "Off", arguments: amqp.Table{"x-queue-type": "quorum"}, storeAfter: -1, want: never},
		{name: "Classic", want: never},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			b.redeclare(t, false, false, tt.arguments)
			b.publish(t, amqp.Publishing{MessageId: "a", Headers: amqp.Table{"x-delivery-count": int64(15)}})
			config := b.sourceConfig()
			config.StoreAfter = tt.storeAfter
			r := run(t, config, transporttest.SinkConfig{})

			returns := 0
			for d := r.next(t, "a"); !d.NearLimit && returns < never; d = r.next(t, "a") {
				d.Returned(errGiveBack)
				returns++
			}

			require.Equal(t, tt.want, returns)
		})
	}
}

// A dead letter exchange silenced the warning about the delivery limit.
// The warning names the limit, also for a queue that an ordered source declares.
func TestSource_WarnsOfDeliveryLimit(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	b.remove(t)
	log := &logBuffer{}
	config := b.sourceConfig()
	config.Logger, config.SingleActiveConsumer = log.logger(), true
	config.Declare = func(ch *amqp.Channel) error {
		_, err := ch.QueueDeclare(b.queue, true, false, false, false, amqp.Table{
			"x-queue-type": "quorum", "x-single-active-consumer": true, "x-delivery-limit": 20, "x-dead-letter-exchange": "dead",
		})
		return err
	}
	run(t, config, transporttest.SinkConfig{}).await(t, rabbitmq.Consuming)

	lines := log.Lines("level=WARN")
	require.Len(t, lines, 1)
	require.Contains(t, lines[0], "x-delivery-limit=20")
}

// An ordered source without holds gave up waiting for its started messages, to free the standby.
// On a quorum queue each such return counted against the delivery limit, so there it waits.
func TestSource_AwaitsStartedWhereReturnsCount(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	b.redeclare(t, false, false, amqp.Table{"x-queue-type": "quorum", "x-single-active-consumer": true})
	b.publish(t, text("started"))
	config := b.sourceConfig()
	config.SingleActiveConsumer, config.HoldTime, config.HoldAge = true, -1, time.Nanosecond
	r := run(t, config, transporttest.SinkConfig{})
	started := r.next(t, "started")
	r.source.Pause()
	r.await(t, rabbitmq.Paused)
	standby := run(t, config, transporttest.SinkConfig{})
	standby.await(t, rabbitmq.Consuming)
	b.publish(t, text("later"))

	started.Settled()

	standby.next(t, "later").Settled()
}
