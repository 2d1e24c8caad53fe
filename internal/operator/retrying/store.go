// Package retrying groups the stored messages that wait for a retry by their cause, and makes
// a group ready at once. The console and the command share it.
//
// The engine keeps no index of causes, so that a failure costs it nothing more. The groups
// are computed from a bounded number of messages, with the rule of the dead letters' groups.
package retrying

import (
	"context"
	"embed"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/semel-go/semel/internal/msgrow"
	"github.com/semel-go/semel/internal/postgres/pgscan"
	"github.com/semel-go/semel/internal/postgres/sqlfiles"
	"github.com/semel-go/semel/internal/tables/inboxstore"
)

//go:embed queries
var queries embed.FS

// Store is the inbox of one schema. It is safe for concurrent use.
type Store struct {
	sql   sqlfiles.Set
	inbox inboxstore.Store
}

// NewStore returns the store of the named schema.
func NewStore(schemaName string) Store {
	return Store{sql: sqlfiles.Load(queries, schemaName), inbox: inboxstore.New(schemaName)}
}

// configure makes the planner use indexes in tx, sets the statement timeout, and returns the time at which tx
// began. A timeout of 0 keeps that of the session.
func (s Store) configure(ctx context.Context, tx pgx.Tx, timeout time.Duration) (time.Time, error) {
	var now pgtype.Timestamptz
	err := tx.QueryRow(ctx, s.sql("settings"), timeout.Milliseconds()).Scan(pgscan.Time(&now), nil, nil)
	return msgrow.UTC(now), err
}
