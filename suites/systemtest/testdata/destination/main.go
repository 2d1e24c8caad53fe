// This program relays an outbox to Kafka. The tests build it in this tree and in that of the last release.
//
// Its arguments are the database's URL, the schema, the brokers and a topic. If the topic is empty, it routes
// by aggregate type. It stops cleanly when its standard input ends.
package main

import (
	"context"
	"io"
	"log"
	"os"
	"strings"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/semel-go/semel/outbox"
	"github.com/semel-go/semel/transports/kafka"
)

func main() {
	address, schema, brokers, topic := os.Args[1], os.Args[2], os.Args[3], os.Args[4]
	ctx, stop := context.WithCancel(context.Background())
	publisher := kafka.NewPublisher(must(kgo.NewClient(kgo.SeedBrokers(strings.Split(brokers, ",")...)))).Route(outbox.AggregateType)
	if topic != "" {
		publisher = publisher.To(topic)
	}
	relay := must(outbox.NewRelay(must(pgxpool.New(ctx, address)), publisher, outbox.RelayConfig{Schema: schema}))
	go func() {
		must(io.Copy(io.Discard, os.Stdin))
		stop()
	}()
	must(0, relay.Run(ctx))
}

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}
