package campaign

import (
	"context"
	"fmt"
	"os/exec"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/testkit/brokertest"
	"github.com/semel-go/semel/suites/chaos/wire"
)

// broker is the topic or queue of one group.
type broker interface {
	handler.Publisher

	// attach connects a child to the broker before it starts. Call detach after
	// the child exits.
	attach(cmd *exec.Cmd) (detach func(), err error)

	// close deletes the topic or queue.
	close(ctx context.Context) error
}

// open creates the topic or queue for a group.
func open(ctx context.Context, s spec, topic string) (broker, error) {
	var b direct
	var err error
	switch s.broker {
	case wire.Memory:
		return openMemory(topic), nil
	case wire.Kafka:
		b.Destination, err = brokertest.SharedTopic(topic).Create(ctx, brokertest.TopicConfig{Partitions: 4})
	case wire.RabbitMQ:
		b.Destination, err = brokertest.SharedQueue(topic).Create(brokertest.QueueConfig{SingleActive: s.topology.single})
	default:
		err = fmt.Errorf("unknown broker %q", s.broker)
	}
	if err != nil {
		return nil, fmt.Errorf("prepare %s for %s: %w", s.broker, s.point, err)
	}
	return b, nil
}

// direct is Kafka or RabbitMQ, to which the children connect by themselves.
type direct struct{ brokertest.Destination }

func (direct) attach(*exec.Cmd) (detach func(), err error) { return func() {}, nil }
func (d direct) close(ctx context.Context) error           { return d.Remove(ctx) }

// stored takes the place of a broker for children whose work is in the database already.
type stored struct{}

func (stored) Publish(context.Context, []*handler.Message) []error { return nil }
func (stored) attach(*exec.Cmd) (detach func(), err error)         { return func() {}, nil }
func (stored) close(context.Context) error                         { return nil }
