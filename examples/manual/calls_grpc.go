package manual

import (
	"context"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/semel-go/semel"
	"github.com/semel-go/semel/breaker"
	"github.com/semel-go/semel/dedup/calls"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/provider"
)

type reservation struct {
	SKU   string `json:"sku"`
	Count int    `json:"count"`
}

// Reservations returns a consumer that reserves stock through reserve, such as a method of a gRPC client.
func Reservations(
	pool *pgxpool.Pool, source handler.Source, reserve func(ctx context.Context, key, sku string, count int) (string, error),
) (semel.Consumer, error) {
	warehouse, err := provider.New(pool, provider.Config{Name: "warehouse", Calls: calls.Options{KeyTTL: time.Hour}})
	if err != nil {
		return semel.Consumer{}, err
	}
	call := provider.Call[reservation, string]{
		Send: func(ctx context.Context, key string, r reservation) (string, error) {
			return reserve(ctx, key, r.SKU, r.Count) // your client, which must send the key
		},
		Then: func(ctx context.Context, tx pgx.Tx, r reservation, id string, _ *handler.Message) error {
			_, err := tx.Exec(ctx, `INSERT INTO reservations (id, sku) VALUES ($1, $2)`, id, r.SKU)
			return err
		},
	}
	return semel.Consumer{
		Name:    "reservations",
		Source:  source,
		Handler: call.At(warehouse).Func(),
		Config:  inbox.Config{Gates: []*breaker.Breaker{warehouse.Breaker()}},
	}, nil
}
