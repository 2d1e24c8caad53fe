package manual

import (
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/semel-go/semel"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/transports/kafka"
)

// TopicConsumer passes the records of the topic "payments" to h.
func TopicConsumer(brokers []string, h handler.Func) semel.Consumer {
	source := kafka.NewSource(kafka.SourceConfig{Group: "orders", Topics: []string{"payments"}},
		kgo.SeedBrokers(brokers...))
	return semel.Consumer{Name: "orders", Source: source, Handler: h}
}
