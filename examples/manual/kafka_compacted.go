package manual

import (
	"context"

	"github.com/jackc/pgx/v5"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/semel-go/semel"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/transports/kafka"
)

type price struct {
	Cents int64 `json:"cents"`
}

func setPrice(ctx context.Context, tx pgx.Tx, p price, msg *handler.Message) error {
	_, err := tx.Exec(ctx, `INSERT INTO prices (item, cents) VALUES ($1, $2) ON CONFLICT (item) DO UPDATE SET cents = $2`, string(msg.Key), p.Cents)
	return err
}

func deletePrice(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
	_, err := tx.Exec(ctx, `DELETE FROM prices WHERE item = $1`, string(msg.Key))
	return err
}

// Prices keeps a copy of the compacted topic "prices" in a table.
func Prices(brokers []string) semel.Consumer {
	return semel.Consumer{
		Name: "prices",
		Source: kafka.NewSource(kafka.SourceConfig{Group: "prices", Topics: []string{"prices"}},
			kgo.SeedBrokers(brokers...), kgo.ConsumeStartOffset(kgo.NewOffset().AtStart())),
		Handler: handler.Chain(handler.JSON(setPrice), handler.Tombstones(deletePrice)),
		Config:  inbox.Config{Retention: inbox.KeepForever},
	}
}
