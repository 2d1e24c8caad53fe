package campaign

import (
	"context"
	"embed"
	"fmt"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/semel-go/semel/internal/postgres/sqlfiles"
	"github.com/semel-go/semel/schema"
)

//go:embed queries/*.sql
var queryFiles embed.FS

// store is the schema of one group.
type store struct {
	pool *pgxpool.Pool
	name string
	sql  sqlfiles.Set
}

func newStore(pool *pgxpool.Pool, name string) store {
	return store{pool: pool, name: name, sql: sqlfiles.Load(queryFiles, name)}
}

// create creates the schema with Semel's tables and those of the effects.
func (s store) create(ctx context.Context) error {
	if _, err := schema.Up(ctx, s.pool, s.name, 0); err != nil {
		return err
	}
	if _, err := s.pool.Exec(ctx, s.sql("tables")); err != nil {
		return fmt.Errorf("create the tables of the effects in schema %q: %w", s.name, err)
	}
	if _, err := s.pool.Exec(ctx, schema.Qualify(`INSERT INTO semel.balances (key) SELECT unnest($1::text[])`, s.name), keys()); err != nil {
		return fmt.Errorf("fill the balances of schema %q: %w", s.name, err)
	}
	return nil
}

// drop terminates the sessions of killed children and drops the schema.
func (s store) drop(ctx context.Context) error {
	_, err := s.pool.Exec(ctx, `SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE application_name = $1`, s.name)
	if err == nil {
		_, err = s.pool.Exec(ctx, `DROP SCHEMA IF EXISTS `+pgx.Identifier{s.name}.Sanitize()+` CASCADE`)
	}
	if err != nil {
		return fmt.Errorf("drop schema %q: %w", s.name, err)
	}
	return nil
}
