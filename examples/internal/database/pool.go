package database

import (
	"context"
	"fmt"

	"github.com/jackc/pgx/v5/pgxpool"
)

// NewPool returns a pool whose search path is the schema of one run. Only the
// example's tables need that; Semel qualifies its own. The application name in
// pg_stat_activity is the schema followed by application.
func NewPool(ctx context.Context, url, schemaName, application string, size int32) (*pgxpool.Pool, error) {
	config, err := pgxpool.ParseConfig(url)
	if err != nil {
		return nil, fmt.Errorf("read the connection string: %w", err)
	}
	config.MaxConns = size
	config.ConnConfig.RuntimeParams["search_path"] = schemaName
	config.ConnConfig.RuntimeParams["application_name"] = schemaName + " " + application
	return pgxpool.NewWithConfig(ctx, config)
}
