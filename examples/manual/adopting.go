package manual

import (
	"context"
	"database/sql"
	"net/http"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/semel-go/semel"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/handler/sqltx"
	"github.com/semel-go/semel/transports/kafka"
	"github.com/semel-go/semel/transports/rabbitmq"
	"github.com/semel-go/semel/transports/webhook"
)

// SourceSince replaces a consumer that had no group. It skips the records from before the cutover.
func SourceSince(brokers []string, cutover time.Time) *kafka.Source {
	source := kafka.NewSource(kafka.SourceConfig{Group: "bank", Topics: []string{"transfers"}}, kgo.SeedBrokers(brokers...),
		kgo.ConsumeStartOffset(kgo.NewOffset().AfterMilli(cutover.UnixMilli())))
	return source
}

// OldQueue returns the source and the publisher that replace a loop on a classic queue.
func OldQueue(url, queue, exchange string) (*rabbitmq.Source, *rabbitmq.Publisher) {
	source := rabbitmq.NewSource(rabbitmq.SourceConfig{URL: url, Queue: queue, Prefetch: 10, Exclusive: true})
	publisher := rabbitmq.NewPublisher(rabbitmq.PublisherConfig{URL: url, Exchange: exchange})
	return source, publisher
}

// StripeEndpoint returns a service that runs your server, and the new handler of your route.
// handle is the old endpoint's code after its check of the signature.
func StripeEndpoint(pool *pgxpool.Pool, db *sql.DB, server *http.Server, secret string,
	handle func(ctx context.Context, body []byte) error,
) (*semel.Service, http.Handler, error) {
	h := sqltx.Func(func(ctx context.Context, tx *sql.Tx, msg *handler.Message) error {
		return handle(sqltx.With(ctx, db, tx), msg.Payload)
	})
	service, err := semel.New(pool, semel.Config{
		Consumers: []semel.Consumer{{Name: "billing", Handler: h}},
		Servers:   []*http.Server{server},
	})
	if err != nil {
		return nil, nil, err
	}
	hook, err := webhook.NewHandler(service.Inbox("billing"), webhook.Stripe(secret), webhook.Config{})
	return service, hook, err
}
