package main

import (
	"bytes"
	"context"
	"fmt"
	"net"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/testkit/brokertest"
	"github.com/semel-go/semel/suites/chaos/wire"
	"github.com/semel-go/semel/transports/kafka"
	"github.com/semel-go/semel/transports/rabbitmq"
)

// publisherTo returns the publisher to a broker, with crash points after the
// send and after the confirmation.
func publisherTo(setup wire.Setup, trap *trap) (p handler.Publisher, end func(), err error) {
	switch setup.Broker {
	case wire.Kafka:
		client, err := brokertest.SharedTopic(setup.Topic).NewClient(kgo.WithHooks(writeHook{trap}))
		if err != nil {
			return nil, nil, err
		}
		return orderedPublisher{tapped{kafka.NewPublisher(client).To(setup.Topic), trap}}, client.Close, nil
	case wire.RabbitMQ:
		p := brokertest.SharedQueue(setup.Topic).NewPublisher(rabbitmq.PublisherConfig{
			Dial: func(ctx context.Context, network, addr string) (net.Conn, error) {
				conn, err := new(net.Dialer).DialContext(ctx, network, addr)
				return tappedConn{conn, trap}, err
			},
		})
		return tapped{p, trap}, func() {
			ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
			defer cancel()
			_ = p.Close(ctx)
		}, nil
	default:
		return nil, nil, fmt.Errorf("unknown broker %q", setup.Broker)
	}
}

// tapped is a publisher that reports its messages and their failures.
type tapped struct {
	handler.Publisher
	trap *trap
}

// Publish implements [handler.Publisher].
func (p tapped) Publish(ctx context.Context, msgs []*handler.Message) []error {
	ids := make([]string, len(msgs))
	for i, m := range msgs {
		ids[i] = m.ID
	}
	p.trap.report(wire.Sending, ids)
	errs := p.Publisher.Publish(ctx, msgs)
	var doubtful []string
	for i, err := range errs {
		if err != nil {
			doubtful = append(doubtful, ids[i])
		}
	}
	if len(doubtful) > 0 {
		p.trap.report(wire.Doubtful, doubtful)
	}
	if len(doubtful) < len(ids) {
		p.trap.pass(wire.AfterConfirm)
	}
	return errs
}

// orderedPublisher keeps the order of a key.
type orderedPublisher struct{ tapped }

// KeepsOrder implements [handler.OrderedPublisher].
func (orderedPublisher) KeepsOrder() bool { return true }

// writeHook observes the requests to Kafka.
type writeHook struct{ trap *trap }

// OnBrokerWrite implements [kgo.HookBrokerWrite].
func (w writeHook) OnBrokerWrite(_ kgo.BrokerMetadata, key int16, _ int, _, _ time.Duration, err error) {
	if err == nil && kmsg.Key(key) == kmsg.Produce {
		w.trap.pass(wire.AfterSend)
	}
}

// tappedConn observes the frames to RabbitMQ.
type tappedConn struct {
	net.Conn
	trap *trap
}

// Write implements [net.Conn].
func (c tappedConn) Write(b []byte) (int, error) {
	n, err := c.Conn.Write(b)
	if err == nil && bytes.Contains(b, []byte{0, 60, 0, 40}) { // these bytes begin the method basic.publish
		c.trap.pass(wire.AfterSend)
	}
	return n, err
}
