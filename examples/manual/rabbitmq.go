package manual

import (
	"fmt"

	amqp "github.com/rabbitmq/amqp091-go"

	"github.com/semel-go/semel"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/transports/rabbitmq"
)

// QueueConsumer passes the messages of the queue "payments" to h.
func QueueConsumer(url string, h handler.Func) semel.Consumer {
	source := rabbitmq.NewSource(rabbitmq.SourceConfig{URL: url, Queue: "payments"})
	return semel.Consumer{Name: "orders", Source: source, Handler: h}
}

// OrderedConsumer keeps the order of each customer, on any number of replicas.
func OrderedConsumer(url, queue string, h handler.Func) semel.Consumer {
	declare := func(ch *amqp.Channel) error {
		_, err := ch.QueueDeclare(queue, true, false, false, false, amqp.Table{"x-single-active-consumer": true})
		return err
	}
	source := rabbitmq.NewSource(rabbitmq.SourceConfig{URL: url, Queue: queue, SingleActiveConsumer: true, Declare: declare})
	return semel.Consumer{Name: "billing", Source: source, Handler: h, Config: inbox.Config{Key: Customer, Ordering: inbox.ViaInbox}}
}

// DeclareShards declares the exchange "postings", which sends each key to one of three queues.
func DeclareShards(ch *amqp.Channel) error {
	byKey := amqp.Table{"hash-header": "message-key"}
	if err := ch.ExchangeDeclare("postings", "x-consistent-hash", true, false, false, false, byKey); err != nil {
		return err
	}
	for _, queue := range []string{"postings-0", "postings-1", "postings-2"} {
		if _, err := ch.QueueDeclare(queue, true, false, false, false, amqp.Table{"x-single-active-consumer": true}); err != nil {
			return err
		}
		if err := ch.QueueBind(queue, "1", "postings", false, nil); err != nil { // "1" is the queue's weight
			return err
		}
	}
	return nil
}

// ShardConsumer reads the queue of one replica. Replicas are numbered from 0, as in a StatefulSet.
func ShardConsumer(url string, replica int, h handler.Func) semel.Consumer {
	source := rabbitmq.NewSource(rabbitmq.SourceConfig{
		URL: url, Queue: fmt.Sprint("postings-", replica%3), SingleActiveConsumer: true, Declare: DeclareShards,
	})
	return semel.Consumer{Name: "ledger", Source: source, Handler: h, Config: inbox.Config{Ordering: inbox.Strict}}
}
