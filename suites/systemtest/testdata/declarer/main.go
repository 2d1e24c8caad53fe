// Command declarer runs a relay whose publisher declares a fanout exchange. Its arguments are the database's
// URL, the schema, the broker's URL and the exchange.
package main

import (
	"context"
	"log"
	"os"

	"github.com/jackc/pgx/v5/pgxpool"
	amqp "github.com/rabbitmq/amqp091-go"

	"github.com/semel-go/semel/outbox"
	"github.com/semel-go/semel/transports/rabbitmq"
)

func main() {
	ctx, database, schema, broker, exchange := context.Background(), os.Args[1], os.Args[2], os.Args[3], os.Args[4]
	pool, err := pgxpool.New(ctx, database)
	if err != nil {
		log.Fatal(err)
	}
	publisher := rabbitmq.NewPublisher(rabbitmq.PublisherConfig{URL: broker, Exchange: exchange, Declare: func(ch *amqp.Channel) error {
		return ch.ExchangeDeclare(exchange, amqp.ExchangeFanout, true, false, false, false, nil)
	}})
	relay, err := outbox.NewRelay(pool, publisher, outbox.RelayConfig{Schema: schema})
	if err != nil {
		log.Fatal(err)
	}
	log.Fatal(relay.Run(ctx))
}
