package main

import (
	"fmt"
	"os"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/testkit/brokertest"
	"github.com/semel-go/semel/suites/chaos/wire"
	"github.com/semel-go/semel/transports/kafka"
	"github.com/semel-go/semel/transports/rabbitmq"
)

// These timeouts decide how soon the group detects a killed member. The test
// broker allows half a second, but a busy machine needs more.
const (
	sessionTimeout   = 1500 * time.Millisecond
	heartbeat        = 250 * time.Millisecond
	rebalanceTimeout = 10 * time.Second
)

func source(setup wire.Setup) (handler.OrderedSource, error) {
	switch setup.Broker {
	case wire.Memory:
		return newPipeSource(os.NewFile(wire.MessagesFD, "messages"), os.NewFile(wire.AnswersFD, "answers")), nil
	case wire.Kafka:
		topic := brokertest.SharedTopic(setup.Topic)
		topic.Group = setup.Consumer
		return topic.Source(kafka.SourceConfig{},
			kgo.SessionTimeout(sessionTimeout), kgo.HeartbeatInterval(heartbeat), kgo.RebalanceTimeout(rebalanceTimeout)), nil
	case wire.RabbitMQ:
		return brokertest.SharedQueue(setup.Topic).Source(rabbitmq.SourceConfig{Prefetch: 30, SingleActiveConsumer: setup.Single}), nil
	default:
		return nil, fmt.Errorf("unknown broker %q", setup.Broker)
	}
}
