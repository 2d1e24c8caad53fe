package handwritten

import (
	"context"
	"fmt"
	"slices"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/semel-go/semel/handler"
)

// ClaimAll records messages and returns the ids of the new ones. It inserts in
// id order, so that overlapping batches cannot deadlock.
const ClaimAll = `
INSERT INTO handled (consumer_id, message_id)
SELECT $1, id FROM unnest($2::uuid[]) AS id ORDER BY id
ON CONFLICT DO NOTHING
RETURNING message_id`

// BatchConsumer handles several messages per transaction. It is safe for
// concurrent use, but concurrent batches can deadlock if Work shares rows.
type BatchConsumer struct {
	Pool *pgxpool.Pool
	ID   int32
	Work func(context.Context, pgx.Tx, []*handler.Message) error
}

// Handle claims msgs in one statement, passes the new ones to Work and commits.
func (c *BatchConsumer) Handle(ctx context.Context, msgs []*handler.Message) error {
	ids := make([]pgtype.UUID, len(msgs))
	for i, msg := range msgs {
		if err := ids[i].Scan(msg.ID); err != nil {
			return fmt.Errorf("parse message id %q: %w", msg.ID, err)
		}
	}
	return pgx.BeginFunc(ctx, c.Pool, func(tx pgx.Tx) error {
		rows, _ := tx.Query(ctx, ClaimAll, c.ID, ids) // CollectRows returns the error
		claimed, err := pgx.CollectRows(rows, pgx.RowTo[pgtype.UUID])
		if err != nil {
			return fmt.Errorf("claim %d messages: %w", len(msgs), err)
		}
		if len(claimed) == len(msgs) {
			return c.Work(ctx, tx, msgs)
		}
		var fresh []*handler.Message
		for i, id := range ids {
			if slices.Contains(claimed, id) && !slices.Contains(ids[:i], id) {
				fresh = append(fresh, msgs[i])
			}
		}
		return c.Work(ctx, tx, fresh)
	})
}

// Pipelined returns a Work for [BatchConsumer] that calls queue for each message, then
// sends all statements in one round trip.
func Pipelined(queue func(context.Context, *pgx.Batch, *handler.Message) error) func(context.Context, pgx.Tx, []*handler.Message) error {
	return func(ctx context.Context, tx pgx.Tx, msgs []*handler.Message) error {
		var batch pgx.Batch
		for _, msg := range msgs {
			if err := queue(ctx, &batch, msg); err != nil {
				return err
			}
		}
		return tx.SendBatch(ctx, &batch).Close()
	}
}
