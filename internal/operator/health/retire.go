package health

import (
	"context"
	"errors"
	"fmt"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/audit"
	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/internal/tables/consumerpause"
)

// ErrRunning is returned by [Store.Retire] for a consumer that runs.
var ErrRunning = errors.New("it runs: stop its processes first")

// Retire records that a consumer need not run, with the operator's name in the audit. It deletes
// nothing. A consumer that runs again is watched again. The error wraps [ErrRunning] or
// [consumerpause.ErrNoConsumer] if it changed nothing for these reasons.
func (s Store) Retire(ctx context.Context, db consumerpause.DB, consumer, by string) error {
	err := pgx.BeginTxFunc(ctx, db, pgx.TxOptions{IsoLevel: pgx.ReadCommitted}, func(tx pgx.Tx) error {
		var running bool
		err := tx.QueryRow(ctx, s.sql("retire"), consumer).Scan(&running)
		switch {
		case errors.Is(err, pgx.ErrNoRows):
			return consumerpause.ErrNoConsumer
		case err != nil:
			return err
		case running:
			return ErrRunning
		}
		return s.decisions.Record(ctx, tx, audit.Decision{Action: audit.Retire, By: by, ConsumerID: dedup.ConsumerID(consumer)})
	})
	if err != nil {
		return fmt.Errorf("retire consumer %.64q: %w", consumer, err)
	}
	return nil
}
