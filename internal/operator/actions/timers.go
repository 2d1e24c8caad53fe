package actions

import (
	"context"
	"fmt"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/brokers/producers"
	"github.com/semel-go/semel/internal/tables/inboxstore"
)

// DropWarning returns a warning for an operator who is about to discard or remove a message, or "". Only a
// timer needs one, because dropping it can also affect later timers or the runs of a schedule.
func DropWarning(consumer string, msg *handler.Message) string {
	switch name := producers.TimerName(msg.ID); {
	case msg.Origin.Transport != producers.Timer: // only timers have further consequences
	case name == producers.Clock: // the timer that starts the runs of a schedule
		return "Dropping a schedule's timer also drops the record of its last period. If the schedule has a next run time, a process starts a new series, and no run covers the time before it."
	case name != "":
		return "A named timer that is dropped cannot set its next timer. If it recurs, its series ends until your program sets that name again."
	case producers.IsRunID(consumer, msg.ID):
		return "No later run of a schedule covers the period of a dropped run."
	}
	return ""
}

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
