package main

import (
	"context"
	"fmt"
	"time"

	"github.com/semel-go/semel/handler"
)

// counting wraps handle to expect one effect for each message.
func (db *database) counting(handle handleFunc) handleFunc {
	return func(ctx context.Context, msg *handler.Message) error {
		db.expected.Add(1)
		return handle(ctx, msg)
	}
}

// checked wraps s to fail a round after which the balances differ from the
// expected effects. The check is not timed.
func (db *database) checked(s side) side {
	return side{s.name, func(ctx context.Context) (float64, error) {
		number, err := s.measure(ctx)
		if err != nil {
			return 0, err
		}
		return number, db.checkEffects(ctx)
	}}
}

func (db *database) checkEffects(ctx context.Context) error {
	var effects int64
	if err := db.pool.QueryRow(ctx, `SELECT sum(balance)::bigint FROM accounts`).Scan(&effects); err != nil {
		return fmt.Errorf("count the effects: %w", err)
	}
	if want := db.expected.Load(); effects != want {
		return fmt.Errorf("%d messages had %d effects", want, effects)
	}
	return nil
}

// awaitEffects waits for the expected effects, up to drainTimeout. [database.checked] reports missing ones.
func (db *database) awaitEffects(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, drainTimeout)
	defer cancel()
	for ctx.Err() == nil && db.checkEffects(ctx) != nil {
		time.Sleep(10 * time.Millisecond)
	}
}

// checkNone returns an error if a round has left unfinished rows. rows is a table with an optional WHERE clause.
func (db *database) checkNone(ctx context.Context, rows string) error {
	var n int
	if err := db.pool.QueryRow(ctx, `SELECT count(*) FROM `+rows).Scan(&n); err != nil {
		return fmt.Errorf("count the unfinished rows: %w", err)
	}
	if n > 0 {
		return fmt.Errorf("%d rows are left in %s", n, rows)
	}
	return nil
}
