package manual

import (
	"context"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/semel-go/semel/schema"
)

// Migrate applies the migrations that are missing. The target 0 means all of them.
func Migrate(ctx context.Context, pool *pgxpool.Pool) error {
	_, err := schema.Up(ctx, pool, schema.Default, 0)
	return err
}
