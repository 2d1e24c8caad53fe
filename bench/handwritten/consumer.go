// Package handwritten contains the baselines of the benchmarks: the code that a
// service would use without Semel, written with pgx and the brokers' plain clients.
// It does exactly the work that such a service needs.
//
// It compares no payloads, retries nothing, keeps no order and has no dead
// letters.
package handwritten

import (
	"context"
	"fmt"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/semel-go/semel/handler"
)

// Table creates the consumer's table. It has a minimal row and the fastest
// known key order, because a slow baseline would favour Semel.
const Table = `
CREATE TABLE handled (
    handled_at  timestamptz NOT NULL DEFAULT clock_timestamp(),
    message_id  uuid        NOT NULL,
    consumer_id int         NOT NULL,
    PRIMARY KEY (consumer_id, message_id)
)`

// Claim records a message. It affects no row for a duplicate.
const Claim = `INSERT INTO handled (consumer_id, message_id) VALUES ($1, $2) ON CONFLICT DO NOTHING`

// Consumer handles each message once. It is safe for concurrent use.
type Consumer struct {
	Pool *pgxpool.Pool
	ID   int32
	Work handler.Func
}

// Handle runs Work unless msg is a duplicate, and reports whether it did. It
// takes four round trips, including BEGIN and COMMIT.
func (c *Consumer) Handle(ctx context.Context, msg *handler.Message) (fresh bool, err error) {
	tx, err := c.Pool.Begin(ctx)
	if err != nil {
		return false, fmt.Errorf("begin: %w", err)
	}
	defer func() { _ = tx.Rollback(ctx) }() // no-op after the commit
	tag, err := tx.Exec(ctx, Claim, c.ID, msg.ID)
	if err != nil {
		return false, fmt.Errorf("claim message %q: %w", msg.ID, err)
	}
	if tag.RowsAffected() == 0 {
		return false, nil
	}
	if err := c.Work(ctx, tx, msg); err != nil {
		return false, err
	}
	if err := tx.Commit(ctx); err != nil {
		return false, fmt.Errorf("commit message %q: %w", msg.ID, err)
	}
	return true, nil
}
