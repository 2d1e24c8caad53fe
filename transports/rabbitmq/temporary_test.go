package rabbitmq_test

import (
	"context"
	"net"
	"sync/atomic"
	"testing"

	amqp "github.com/rabbitmq/amqp091-go"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/transports/rabbitmq"
	"github.com/semel-go/semel/transports/transporttest"
)

const temporaryQueue = "queue is temporary: its messages can be lost, and the next start refuses it"

// A service declares its queue as tutorials do, so a restart would delete it with its messages.
// Each Run refuses that queue, and says how to declare it.
func TestSource_RefusesTemporaryQueue(t *testing.T) {
	t.Parallel()

	tests := []struct {
		name                                 string
		durable, autoDelete, exclusive       bool
		ordered, firstDialFails, hasTwoNodes bool
		want                                 string
	}{
		{name: "NotDurable", want: "it is not durable"},
		{name: "AutoDelete", durable: true, autoDelete: true, want: "it is auto-delete"},
		{name: "Exclusive", durable: true, exclusive: true, want: "it is exclusive"},
		{name: "OrderedSource", ordered: true, want: "it is not durable"},
		{name: "FirstNodeDown", firstDialFails: true, hasTwoNodes: true, want: "it is not durable"},
		{name: "AfterAnOutage", firstDialFails: true, want: "it is not durable"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			b.remove(t)
			config := b.sourceConfig()
			config.Exclusive = tt.ordered
			runs := 2
			if tt.exclusive { // the broker deletes that queue some time after its connection, and locks it until then
				config.Queue, runs = b.queue+".exclusive", 1
			}
			queue := config.Queue
			config.Declare = func(ch *amqp.Channel) error {
				_, err := ch.QueueDeclare(queue, tt.durable, tt.autoDelete, tt.exclusive, false, nil)
				return err
			}
			if tt.hasTwoNodes {
				config.URL = config.URL + "," + config.URL
			}
			if tt.firstDialFails {
				var dials atomic.Int64
				config.Dial = dialUnless(func() bool { return dials.Add(1)%2 == 1 })
			}
			source := rabbitmq.NewSource(config)

			for range runs {
				ctx, cancel := context.WithTimeout(t.Context(), waitTimeout)
				err := source.Run(ctx, transporttest.NewSink(transporttest.SinkConfig{}))
				cancel()

				require.ErrorContains(t, err, tt.want)
				require.ErrorContains(t, err, "QueueDeclare(name, true, false, false, false, nil)")
			}
		})
	}
}

// The queue is replaced by a temporary one while the source runs. The source reports that and
// consumes it, also in its next Run.
func TestSource_TemporaryQueueAfterTheStart(t *testing.T) {
	t.Parallel()

	b, log := setup(t), &logBuffer{}
	config := b.sourceConfig()
	config.Logger = log.logger()
	r := run(t, config, transporttest.SinkConfig{})
	r.await(t, rabbitmq.Consuming)

	b.redeclare(t, true, false, nil)
	b.publish(t, text("a"))

	r.next(t, "a").Settled()
	r.stop(t)
	require.Len(t, log.Lines(temporaryQueue, "level=ERROR", "it is not durable"), 1)

	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	ended := make(chan error, 1)
	go func() { ended <- r.source.Run(ctx, transporttest.NewSink(transporttest.SinkConfig{})) }()
	testkit.Await(t, "the second Run", func() bool { return len(ended) > 0 || r.source.Stats().State == rabbitmq.Consuming })
	cancel()
	require.NoError(t, <-ended)
}

func dialUnless(isDown func() bool) rabbitmq.DialFunc {
	return func(ctx context.Context, network, addr string) (net.Conn, error) {
		if isDown() {
			return nil, net.ErrClosed
		}
		return new(net.Dialer).DialContext(ctx, network, addr)
	}
}
