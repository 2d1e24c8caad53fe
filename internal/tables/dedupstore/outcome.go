package dedupstore

import (
	"context"
	"fmt"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/handler"
)

// End records the outcome that the handler chose for a message claimed by tx:
// [handler.Superseded] or [handler.Skipped].
func (s Store) End(ctx context.Context, tx pgx.Tx, consumerID int32, id dedup.ID, outcome handler.Outcome) error {
	tag, err := tx.Exec(ctx, s.sql("end"), consumerID, id, int16(outcome))
	if err == nil && tag.RowsAffected() != 1 {
		err = fmt.Errorf("the deduplication record is missing from the transaction")
	}
	if err != nil {
		return fmt.Errorf("record message as %s: %w", outcome, err)
	}
	return nil
}

// Reopen changes the outcome of a message from skipped to stored.
//
// It reports false if the message has another outcome. If the record was
// purged, Reopen recreates it with the fingerprint and text of e. It ignores
// e.Outcome.
func (s Store) Reopen(ctx context.Context, tx pgx.Tx, e dedup.Entry) (bool, error) {
	tag, err := tx.Exec(ctx, s.sql("reopen"), e.ConsumerID, e.MessageID, e.Fingerprint, e.Text)
	if err != nil {
		return false, fmt.Errorf("reopen message %s of consumer %d: %w", e.MessageID, e.ConsumerID, err)
	}
	return tag.RowsAffected() > 0, nil
}
