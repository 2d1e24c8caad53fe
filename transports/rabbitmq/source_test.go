package rabbitmq_test

import (
	"fmt"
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

// The second of two deliveries finished first, and its "multiple"
// acknowledgement covered both. The process then crashed, and the first was
// lost (wolverine).
func TestSource_LaterSettledKeepsEarlier(t *testing.T) {
	t.Parallel()

	b := setup(t)
	b.publish(t, text("first"), text("second"), text("third"))
	l := &testNetwork{}
	config := b.sourceConfig()
	config.Dial, config.Prefetch = l.dial, 2
	crashing := run(t, config, transporttest.SinkConfig{})
	first := crashing.next(t, "first")
	crashing.next(t, "second").Settled()
	crashing.next(t, "third") // The broker sends it once it has the acknowledgement.
	l.cut(true)
	requireRevoked(t, first)

	successor := run(t, b.sourceConfig(), transporttest.SinkConfig{})
	again := successor.next(t, "first")
	require.True(t, again.Message.Origin.Redelivered)
	again.Settled()
	successor.next(t, "third").Settled()
	successor.stop(t)
	b.requireEmpty(t)
}

// A process crashed repeatedly with 200 deliveries in flight
// (wolverine#4162).
func TestSource_CrashesWithFullPrefetch(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	const prefetch, messages, crashes = 200, 500, 5
	b := setup(t)
	for i := range messages {
		b.publish(t, text(fmt.Sprint(i)))
	}
	settled := map[string]int{}
	for range crashes {
		l := &testNetwork{}
		config := b.sourceConfig()
		config.Dial = l.dial
		crashing := run(t, config, transporttest.SinkConfig{})
		var out []*handler.Delivery
		for range prefetch {
			out = append(out, crashing.sink.Next(t))
		}
		require.Equal(t, prefetch, crashing.source.Stats().InFlight)
		for i := range 20 { // every tenth, from the end; its ack may or may not arrive
			d := out[len(out)-1-10*i]
			settled[d.Message.ID]++
			d.Settled()
		}
		l.cut(true)
	}
	last := run(t, b.sourceConfig(), transporttest.SinkConfig{})
	testkit.AwaitCount(t, "settled messages", messages, func() int {
		for last.sink.Out() > 0 {
			d := last.sink.Next(t)
			settled[d.Message.ID]++
			d.Settled()
		}
		return len(settled)
	})
	last.stop(t)
	b.requireEmpty(t)
}

// An undecodable body without id or type was redelivered forever
// (wolverine#2383). The source delivers it unchanged and acknowledges it when
// it is settled.
func TestSource_BareMessage(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	body := []byte{0xff, 0x00, '{'}
	b.publish(t, amqp.Publishing{Body: body}, amqp.Publishing{})
	r := run(t, b.sourceConfig(), transporttest.SinkConfig{})

	for _, want := range [][]byte{body, {}} {
		d := r.sink.Next(t)
		require.Equal(t, &handler.Message{
			Payload: want,
			Origin:  handler.Origin{Transport: "rabbitmq", Topic: b.queue, RoutingKey: b.queue},
		}, d.Message)
		d.Settled()
	}
	r.stop(t)
	b.requireEmpty(t)
}

func TestSource_PauseRequeuesUnstarted(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	b.publish(t, text("running"), text("waiting"), text("offered"), text("buffered"))
	l := &testNetwork{}
	config := b.sourceConfig()
	config.Dial = l.dial
	r := run(t, config, transporttest.SinkConfig{Limit: 2}) // the third blocks in Deliver, the fourth waits in the client
	started, waiting := r.next(t, "running"), r.next(t, "waiting")
	r.sink.AwaitBlocked(t)

	r.source.Pause()
	requireRevoked(t, waiting)
	waiting.Returned(errGiveBack)
	r.await(t, rabbitmq.Paused)
	testkit.Await(t, "the unstarted messages back in the queue", func() bool { return b.ready(t) == 3 })
	require.Equal(t, 1, r.source.Stats().InFlight)
	started.Settled() // its channel is still open

	r.source.Resume()
	for _, id := range []string{"waiting", "offered", "buffered"} {
		d := r.next(t, id)
		select {
		case <-d.Revoked:
			require.Fail(t, "a delivery after Resume is revoked")
		default:
		}
		d.Settled()
	}
	r.stop(t)
	require.Equal(t, 1, l.dialled(), "the connection was not kept")
	b.requireEmpty(t)
}

func TestSource_ReturnsDoNotSpin(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	b.publish(t, text("hot"))
	config := b.sourceConfig()
	config.Prefetch = 1
	r := run(t, config, transporttest.SinkConfig{})

	returns := 0
	for end := time.Now().Add(time.Second); returns < 3 || time.Now().Before(end); returns++ {
		r.next(t, "hot").Returned(errGiveBack)
	}

	require.Less(t, returns, 100, "a message that is always returned is spinning")
}

func TestSource_RunsOnce(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	r := run(t, b.sourceConfig(), transporttest.SinkConfig{})
	r.await(t, rabbitmq.Consuming)

	err := r.source.Run(t.Context(), r.sink)

	require.ErrorContains(t, err, "already running")
	r.stop(t)
	require.Equal(t, rabbitmq.Stopped, r.source.Stats().State)
}
