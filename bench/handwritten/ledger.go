package handwritten

import (
	"context"
	"fmt"

	"github.com/jackc/pgx/v5/pgxpool"
)

// LedgerTable creates the table of outbound calls.
const LedgerTable = `
CREATE TABLE outbound (
    started_at timestamptz NOT NULL DEFAULT clock_timestamp(),
    message_id uuid        NOT NULL PRIMARY KEY,
    result     bytea
)`

// Call commits the intent of a message's call, runs send, and commits its result. It returns a stored
// result without sending. Unlike Semel, it has no lease, and repeats a call of any age under the same key.
func Call(ctx context.Context, pool *pgxpool.Pool, id string, send func(key string) ([]byte, error)) (result []byte, err error) {
	const intent = `
		INSERT INTO outbound (message_id) VALUES ($1)
		ON CONFLICT (message_id) DO UPDATE SET started_at = excluded.started_at
		RETURNING result`
	if err := pool.QueryRow(ctx, intent, id).Scan(&result); err != nil {
		return nil, fmt.Errorf("record the intent: %w", err)
	}
	if result != nil {
		return result, nil
	}
	if result, err = send(id); err != nil {
		return nil, err
	}
	if _, err := pool.Exec(ctx, `UPDATE outbound SET result = $2 WHERE message_id = $1`, id, result); err != nil {
		return nil, fmt.Errorf("record the result: %w", err)
	}
	return result, nil
}
