// Package after is package before with Semel. It gives the same results, also if records
// arrive twice or the process crashes.
package after

import (
	"context"
	"encoding/json"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/semel-go/semel"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/outbox"
	"github.com/semel-go/semel/transports/kafka"
)

// Run handles the records of the topic "transfers", one at a time, until ctx ends.
func Run(ctx context.Context, accounts Accounts, databaseURL string, brokers []string) error {
	pool, err := pgxpool.New(ctx, databaseURL)
	if err != nil {
		return err
	}
	defer pool.Close()
	publisher, err := kafka.OpenPublisher(kgo.SeedBrokers(brokers...))
	if err != nil {
		return err
	}
	source := kafka.NewSource(kafka.SourceConfig{Group: "bank", Topics: []string{"transfers"}}, kgo.SeedBrokers(brokers...))

	service, err := semel.New(pool, semel.Config{
		Consumers: []semel.Consumer{{Name: "transfers", Source: source, Handler: Handler(accounts), Config: Config()}},
		Relays:    []semel.Relay{{Publisher: publisher.Route(outbox.AggregateType)}},
	})
	if err != nil {
		return err
	}
	return service.Run(ctx)
}

// Config keeps the order of the old loop. That loop went on after an error, so a message gets few attempts.
func Config() inbox.Config {
	return inbox.Config{Serial: true, Retry: inbox.Retry{Attempts: 3}, ID: transferID}
}

// transferID reads the id from the payload, because the producers send none in a header.
func transferID(msg *handler.Message) (string, error) {
	var t struct{ ID string }
	err := json.Unmarshal(msg.Payload, &t)
	return t.ID, err
}
