// Package responses purges the table in which package idempotency stores the responses to requests.
// That package and the command semel use it.
package responses

import (
	"context"
	"embed"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/internal/postgres/sqlfiles"
	"github.com/semel-go/semel/internal/postgres/sqlstate"
)

// batchTimeout limits one transaction, so that a server that never answers does not block all later
// purges.
const batchTimeout = time.Minute

//go:embed queries/*.sql
var queryFiles embed.FS

// Store is the table of one schema. It is safe for concurrent use.
type Store struct {
	sql sqlfiles.Set
}

// NewStore returns the store of a schema. An empty name means the default schema.
func NewStore(schemaName string) Store {
	return Store{sql: sqlfiles.Load(queryFiles, schemaName)}
}

// DB is a pool or a connection.
type DB interface {
	BeginTx(ctx context.Context, options pgx.TxOptions) (pgx.Tx, error)
	QueryRow(ctx context.Context, sql string, args ...any) pgx.Row
}

// HasExpired reports whether a purge would delete a response. It is false if the role may not
// read the table, so that such a role can still purge other tables.
func (s Store) HasExpired(ctx context.Context, db DB) (expired bool, err error) {
	err = db.QueryRow(ctx, s.sql("has_expired"), pgx.QueryExecModeExec).Scan(&expired)
	if err != nil && !sqlstate.Is(err, sqlstate.Forbidden) {
		return false, fmt.Errorf("look for expired responses: %w", err)
	}
	return expired, nil
}

// Purge deletes the expired responses, in transactions of at most batch rows. It returns their
// number, also with an error. Concurrent purges share the work.
func (s Store) Purge(ctx context.Context, db DB, batch int) (deleted int64, err error) {
	for {
		n, err := s.purgeBatch(ctx, db, batch)
		if err != nil {
			return deleted, fmt.Errorf("purge responses: %w", err)
		}
		deleted += n
		if n < int64(batch) {
			return deleted, nil
		}
	}
}

func (s Store) purgeBatch(ctx context.Context, db DB, batch int) (deleted int64, err error) {
	ctx, cancel := context.WithTimeout(ctx, batchTimeout)
	defer cancel()
	// At a higher isolation level, concurrent purges would fail each other.
	err = pgx.BeginTxFunc(ctx, db, pgx.TxOptions{IsoLevel: pgx.ReadCommitted}, func(tx pgx.Tx) error {
		// This mode plans the statement each time. A plan that was cached while the table was empty would
		// scan all of it once it is full.
		tag, err := tx.Exec(ctx, s.sql("purge"), pgx.QueryExecModeExec, batch)
		deleted = tag.RowsAffected()
		return err
	})
	return deleted, err
}
