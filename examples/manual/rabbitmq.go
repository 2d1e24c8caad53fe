package manual

import (
	"github.com/semel-go/semel"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/transports/rabbitmq"
)

// QueueConsumer passes the messages of the queue "payments" to h.
func QueueConsumer(url string, h handler.Func) semel.Consumer {
	source := rabbitmq.NewSource(rabbitmq.SourceConfig{URL: url, Queue: "payments"})
	return semel.Consumer{Name: "orders", Source: source, Handler: h}
}
