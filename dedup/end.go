package dedup

import (
	"context"
	"fmt"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/handler"
)

// End records the outcome that the handler chose for a message claimed by tx:
// [handler.Superseded] or [handler.Skipped].
//
// Deprecated: Not for applications. It serves the engine of package inbox. A handler calls
// [handler.Cause.End].
func (s Store) End(ctx context.Context, tx pgx.Tx, consumerID int32, id ID, outcome handler.Outcome) error {
	tag, err := tx.Exec(ctx, s.queries().sql("end"), consumerID, id, int16(outcome))
	if err == nil && tag.RowsAffected() != 1 {
		err = fmt.Errorf("the claim's row is missing from the transaction")
	}
	if err != nil {
		return fmt.Errorf("record message as %s: %w", outcome, err)
	}
	return nil
}
