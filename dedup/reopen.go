package dedup

import (
	"context"
	"fmt"

	"github.com/jackc/pgx/v5"
)

// Reopen changes the outcome of a message from skipped to stored.
//
// Deprecated: Not for applications. It serves the engine of package inbox. Call Store.Reopen of that
// package.
//
// It reports false if the message has another outcome. If the record was
// purged, Reopen recreates it with the fingerprint and text of e. It ignores
// e.Outcome.
func (s Store) Reopen(ctx context.Context, tx pgx.Tx, e Entry) (bool, error) {
	tag, err := tx.Exec(ctx, s.queries().sql("reopen"), e.ConsumerID, e.MessageID, e.Fingerprint, e.Text)
	if err != nil {
		return false, fmt.Errorf("reopen message %s of consumer %d: %w", e.MessageID, e.ConsumerID, err)
	}
	return tag.RowsAffected() > 0, nil
}
