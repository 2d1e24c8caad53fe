package idempotency_test

import (
	"context"
	"net/http"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/idempotency"
)

// A handler ignored a deadlock in a savepoint. Its other writes were committed, and the log was silent.
func TestWarning_HiddenDeadlock(t *testing.T) {
	t.Parallel()

	const deadlock = `DO $$ BEGIN RAISE deadlock_detected; END $$`
	tests := []struct {
		name     string
		warnings int
		run      func(context.Context, pgx.Tx) error
	}{
		{name: "Exec", warnings: 1, run: func(ctx context.Context, tx pgx.Tx) error {
			_, err := tx.Exec(ctx, deadlock)
			return err
		}},
		{name: "Query", warnings: 1, run: func(ctx context.Context, tx pgx.Tx) error {
			rows, _ := tx.Query(ctx, deadlock)
			rows.Close()
			return rows.Err()
		}},
		{name: "QueryRow", warnings: 1, run: func(ctx context.Context, tx pgx.Tx) error { return tx.QueryRow(ctx, deadlock).Scan() }},
		{name: "SendBatch", warnings: 1, run: func(ctx context.Context, tx pgx.Tx) error {
			return tx.SendBatch(ctx, &pgx.Batch{QueuedQueries: []*pgx.QueuedQuery{{SQL: deadlock}}}).Close()
		}},
		{name: "OtherError", run: func(ctx context.Context, tx pgx.Tx) error { return tx.QueryRow(ctx, `SELECT 1/0`).Scan(nil) }},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			h := b.keys(t, idempotency.Config{}).Handler(func(w http.ResponseWriter, r *http.Request, tx pgx.Tx) error {
				_ = pgx.BeginFunc(r.Context(), tx, func(savepoint pgx.Tx) error { return tt.run(r.Context(), savepoint) })
				return placeOrder(w, r, tx)
			})

			for _, key := range []string{"a", "b"} {
				require.Equal(t, 201, serve(h, newRequest(key, "a book")).Status)
			}

			require.Equal(t, 2, b.count(t, "orders"))
			require.Len(t, b.log.Lines("WARN", "after a deadlock"), tt.warnings)
		})
	}
}
