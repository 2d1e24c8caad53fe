package actions

import (
	"context"
	"fmt"
	"slices"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/internal/brokers/producers"
	"github.com/semel-go/semel/internal/tables/inboxstore"
)

// RunTimer is [Store.RunNow] for a timer that an operator has seen. It returns [ErrUnchanged] if the timer
// was set again since, or is no longer stored.
func (s Store) RunTimer(ctx context.Context, db inboxstore.DB, seen *inboxstore.Record, by string) error {
	return s.onTimer(ctx, db, seen, func(db inboxstore.DB) error {
		_, err := s.RunNow(ctx, db, seen, by)
		return err
	})
}

// RemoveTimer is [inboxstore.Store.Remove] for a timer that an operator has seen. It returns [ErrUnchanged] in the
// same cases as [Store.RunTimer].
func (s Store) RemoveTimer(ctx context.Context, db inboxstore.DB, seen *inboxstore.Record, by string) error {
	return s.onTimer(ctx, db, seen, func(db inboxstore.DB) error {
		letters, err := s.inbox.Remove(ctx, db, []inboxstore.Record{*seen}, by)
		if err == nil && len(letters) == 0 {
			return ErrUnchanged
		}
		return err
	})
}

// onTimer locks the timer's row, and runs act in the same transaction if the timer is still as seen. In
// Semel's lock order, a timer comes before claims, keys, inbox rows and dead letters, so act may lock those.
func (s Store) onTimer(ctx context.Context, db inboxstore.DB, seen *inboxstore.Record, act func(inboxstore.DB) error) error {
	return pgx.BeginTxFunc(ctx, db, pgx.TxOptions{IsoLevel: pgx.ReadCommitted}, func(tx pgx.Tx) error {
		tag, err := tx.Exec(ctx, s.sql("lock_timer"), seen.ConsumerID, seen.MessageID, seen.StoredAt, seen.ReadyAt)
		switch {
		case err != nil:
			return fmt.Errorf("lock timer %.255q: %w", seen.Message.ID, err)
		case tag.RowsAffected() == 0:
			return ErrUnchanged
		}
		return act(nested{tx}) // a transaction that act begins becomes a savepoint of tx
	})
}

// BeforeRunNow returns the caution for [Store.RunNow] on these stored messages or timers.
func BeforeRunNow(records ...inboxstore.Record) Caution {
	if slices.ContainsFunc(records, StartsExtraRun) {
		return warning("This starts an extra run of the schedule, whose period ends now. It replaces no scheduled run, " +
			"so work that does not depend on the period, such as a flat fee, is done once more.")
	}
	return Caution{}
}

// StartsExtraRun reports whether a record is the timer of a schedule, and is not due yet.
func StartsExtraRun(record inboxstore.Record) bool {
	return record.State == inboxstore.StateScheduled && producers.TimerName(record.Message.ID) == producers.Clock
}
