package handwritten

import (
	"context"
	"fmt"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/semel-go/semel/handler"
)

// OutboxTable creates the relay's table. It has a minimal row, an index of
// pending events only, and the autovacuum settings of Semel's outbox.
const OutboxTable = `
CREATE TABLE outgoing (
    seq            bigint      NOT NULL GENERATED ALWAYS AS IDENTITY,
    created_at     timestamptz NOT NULL DEFAULT now(),
    published_at   timestamptz,
    id             uuid        NOT NULL PRIMARY KEY,
    aggregate_type text        NOT NULL,
    aggregate_id   text        NOT NULL,
    type           text        NOT NULL,
    payload        bytea       NOT NULL
) WITH (
    autovacuum_vacuum_scale_factor = 0,
    autovacuum_vacuum_threshold = 10000,
    autovacuum_vacuum_insert_scale_factor = 0,
    autovacuum_vacuum_insert_threshold = 100000,
    autovacuum_vacuum_cost_delay = 0
);
CREATE INDEX outgoing_seq_idx ON outgoing (seq) WHERE published_at IS NULL`

// The statements of a relay.
const (
	Take = `
SELECT id, aggregate_id, type, payload, created_at
FROM outgoing
WHERE published_at IS NULL
ORDER BY seq
LIMIT $1
FOR UPDATE SKIP LOCKED`

	Mark = `UPDATE outgoing SET published_at = now() WHERE id = ANY ($1)`
)

// PublishFunc returns nil once the broker has confirmed all of msgs.
type PublishFunc func(ctx context.Context, msgs []*handler.Message) error

// Relay publishes events in batches, when [Poll] calls its Next. Several relays
// skip each other's locked rows, so events of one aggregate may be published in
// any order. A relay is not safe for concurrent use.
type Relay struct {
	Pool    *pgxpool.Pool
	Batch   int
	Publish PublishFunc
}

// Next publishes the next batch and returns its size. The transaction stays
// open during publishing, to keep the rows locked.
func (r *Relay) Next(ctx context.Context) (int, error) {
	tx, err := r.Pool.Begin(ctx)
	if err != nil {
		return 0, fmt.Errorf("begin: %w", err)
	}
	defer func() { _ = tx.Rollback(ctx) }() // no-op after the commit
	ids, msgs, err := r.take(ctx, tx)
	if err != nil {
		return 0, fmt.Errorf("take events: %w", err)
	}
	if len(msgs) == 0 {
		return 0, nil
	}
	if err := r.Publish(ctx, msgs); err != nil {
		return 0, fmt.Errorf("publish %d events: %w", len(msgs), err)
	}
	if _, err := tx.Exec(ctx, Mark, ids); err != nil {
		return 0, fmt.Errorf("mark %d events: %w", len(msgs), err)
	}
	if err := tx.Commit(ctx); err != nil {
		return 0, fmt.Errorf("commit %d events: %w", len(msgs), err)
	}
	return len(msgs), nil
}

func (r *Relay) take(ctx context.Context, tx pgx.Tx) ([]pgtype.UUID, []*handler.Message, error) {
	rows, err := tx.Query(ctx, Take, r.Batch)
	if err != nil {
		return nil, nil, err
	}
	defer rows.Close()
	ids, msgs := make([]pgtype.UUID, 0, r.Batch), make([]*handler.Message, 0, r.Batch)
	for rows.Next() {
		var id pgtype.UUID
		msg := &handler.Message{}
		if err := rows.Scan(&id, &msg.Key, &msg.Type, &msg.Payload, &msg.OccurredAt); err != nil {
			return nil, nil, err
		}
		msg.ID = id.String()
		ids, msgs = append(ids, id), append(msgs, msg)
	}
	return ids, msgs, rows.Err()
}

// Insert writes an event to Semel's outbox, setting only the required columns.
const Insert = `INSERT INTO outbox (id, aggregatetype, aggregateid, type, payload) VALUES ($1, $2, $3, $4, $5)`

// Write writes an event in the caller's transaction.
func Write(ctx context.Context, tx pgx.Tx, aggregateType string, msg *handler.Message) error {
	if _, err := tx.Exec(ctx, Insert, msg.ID, aggregateType, string(msg.Key), msg.Type, msg.Payload); err != nil {
		return fmt.Errorf("write event %s: %w", msg.ID, err)
	}
	return nil
}
