package dlq_test

import (
	"context"
	"errors"
	"fmt"
	"log"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/errchain"
	"github.com/semel-go/semel/internal/tables/dlqstore"
)

func addLetter(ctx context.Context, pool *pgxpool.Pool) {
	err := pgx.BeginFunc(ctx, pool, func(tx pgx.Tx) error {
		if err := dedup.Register(ctx, tx, "shipping"); err != nil {
			return err
		}
		_, _, err := dlqstore.New("").Add(ctx, tx, &dlq.Letter{
			ConsumerID: dedup.ConsumerID("shipping"),
			MessageID:  dedup.MessageID("evt_1"),
			Reason:     dlq.Exhausted,
			Attempts:   3,
			Errors:     errchain.Texts(fmt.Errorf("ship order 42: %w", errors.New("no such warehouse"))),
			Message:    &handler.Message{ID: "evt_1", Type: "order.paid", Payload: []byte(`{"id": 42}`)},
		})
		return err
	})
	if err != nil {
		log.Fatal(err)
	}
}
