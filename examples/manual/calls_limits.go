package manual

import (
	"context"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/semel-go/semel/handler"
)

type prepareFunc[T any] = func(context.Context, T, *handler.Message) ([]byte, error)

// Paced makes step wait for the provider's next free turn, which all processes take from one row.
//
// Create that row first:
//
//	CREATE TABLE rate_limits (provider text PRIMARY KEY, gap interval NOT NULL, next_at timestamptz NOT NULL DEFAULT now());
//	INSERT INTO rate_limits VALUES ('bank', '105 ms'); -- a little under 10 calls a second
//
// Pass Paced(pool, "bank", calls.Step(...)) to handler.Prepared. The wait is then outside the
// call's timeout, and holds no connection. It lasts up to gap times the workers of all processes,
// which must stay well below HandlerTimeout.
func Paced[T any](pool *pgxpool.Pool, provider string, step prepareFunc[T]) prepareFunc[T] {
	return func(ctx context.Context, value T, msg *handler.Message) ([]byte, error) {
		var wait time.Duration
		err := pool.QueryRow(ctx, `
			UPDATE rate_limits SET next_at = greatest(next_at, clock_timestamp()) + gap WHERE provider = $1
			RETURNING next_at - gap - clock_timestamp()`, provider).Scan(&wait)
		if err != nil {
			return nil, fmt.Errorf("take a turn at %s: %w", provider, err)
		}
		select {
		case <-time.After(wait):
			return step(ctx, value, msg)
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}
