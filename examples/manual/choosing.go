package manual

import (
	"context"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
)

// Once runs work unless the id is recorded. Acknowledge the message if Once returns nil.
// It needs this table: CREATE TABLE handled (id text PRIMARY KEY).
func Once(ctx context.Context, pool *pgxpool.Pool, id string, work func(pgx.Tx) error) error {
	return pgx.BeginFunc(ctx, pool, func(tx pgx.Tx) error {
		tag, err := tx.Exec(ctx, `INSERT INTO handled (id) VALUES ($1) ON CONFLICT DO NOTHING`, id)
		if err != nil {
			return err
		}
		if tag.RowsAffected() == 0 {
			return nil // a duplicate
		}
		return work(tx)
	})
}
