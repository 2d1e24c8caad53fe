package main

import (
	"context"
	"strings"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
)

// runSearchIndex is the consumer that indexes approved merchants.
func runSearchIndex(ctx context.Context, c childConfig) error {
	pool, err := c.Pool(ctx, consumerConnections)
	if err != nil {
		return err
	}
	defer pool.Close()
	return consume(ctx, pool, c, searchIndex, inbox.Config{}, handler.JSON(index))
}

// index adds a merchant to the index. It is not idempotent.
func index(ctx context.Context, tx pgx.Tx, e approved, msg *handler.Message) error {
	_, err := tx.Exec(ctx, `INSERT INTO search_index (merchant_id, words, version, message) VALUES ($1, $2, $3, $4)`,
		e.MerchantID, strings.ToLower(e.Name), msg.Version, msg.ID)
	return err
}
