// Package destinations keeps the table outbox_destination, in which an outbox remembers where its events go.
//
// Relays share the events of an outbox, so each of two destinations would get only a part of them. The
// first relay that publishes an event therefore records its destination, and a relay to another one is refused.
// An operator changes the destination by a move, during which both are allowed.
package destinations

import (
	"context"
	"embed"
	"encoding/json"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/internal/brokers/relayhint"
	"github.com/semel-go/semel/internal/postgres/pgscan"
	"github.com/semel-go/semel/internal/postgres/sqlfiles"
)

//go:embed queries
var queries embed.FS

// Row is the content of the table.
type Row struct {
	// Current is empty until a relay or an operator has recorded a destination.
	Current relayhint.Identity

	// MovingTo is empty unless a move is in progress.
	MovingTo relayhint.Identity
}

// Relay is a relay that is running, or has run recently.
type Relay struct {
	Name string

	// To is empty if the relay has not described its destination.
	To relayhint.Identity

	IsAlive bool
}

// Store reads and writes the table of one schema. It is safe for concurrent use.
type Store struct {
	schema string
	sql    sqlfiles.Set
}

// NewStore returns the store of a schema. An empty name means the default schema.
func NewStore(schemaName string) Store {
	return Store{schema: schemaName, sql: sqlfiles.Load(queries, schemaName)}
}

// Read returns the row, which is zero if the table is empty.
func (s Store) Read(ctx context.Context, q pgscan.Querier) (row Row, _ error) {
	if err := pgscan.Into(ctx, q, []any{&row.Current, &row.MovingTo}, s.sql("read")); err != nil {
		return Row{}, fmt.Errorf("read the destination of the outbox: %w", err)
	}
	return row, nil
}

// Lock returns the row, and keeps others from changing it until tx ends. tx must be READ COMMITTED.
func (s Store) Lock(ctx context.Context, tx pgx.Tx) (row Row, _ error) {
	if err := tx.QueryRow(ctx, s.sql("lock")).Scan(&row.Current, &row.MovingTo); err != nil {
		return Row{}, fmt.Errorf("lock the destination of the outbox: %w", err)
	}
	return row, nil
}

// Write replaces the row that tx has locked.
func (s Store) Write(ctx context.Context, tx pgx.Tx, row Row) error {
	if _, err := tx.Exec(ctx, s.sql("write"), string(row.Current), string(row.MovingTo)); err != nil {
		return fmt.Errorf("record the destination of the outbox: %w", err)
	}
	return nil
}

// Relays returns the relays of the last hour, the last seen first. It omits those that may not record their activity.
func (s Store) Relays(ctx context.Context, q pgscan.Querier) ([]Relay, error) {
	return s.relaysWithin(ctx, q, time.Hour)
}

func (s Store) relaysWithin(ctx context.Context, q pgscan.Querier, period time.Duration) (relays []Relay, _ error) {
	var relay Relay
	var recorded string
	err := pgscan.Each(ctx, q, []any{&relay.Name, &recorded, &relay.IsAlive}, func() {
		var to relayhint.Destination
		_ = json.Unmarshal([]byte(recorded), &to) // without a readable record, the destination is unknown
		relay.To = to.Identity()
		relays = append(relays, relay)
	}, s.sql("relays"), period)
	if err != nil {
		return nil, fmt.Errorf("read the destinations of relays: %w", err)
	}
	return relays, nil
}
