package inboxtest_test

import (
	"context"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/inbox/inboxtest"
	"github.com/semel-go/semel/internal/testkit/services"
)

// checkSet checks a set-based handler whose statement gets the amounts as an array.
func checkSet(t *testing.T, sql string) string {
	h := handler.Batch(func(ctx context.Context, tx pgx.Tx, msgs []*handler.Message) error {
		var amounts []string
		for _, msg := range msgs {
			amounts = append(amounts, string(msg.Payload))
		}
		_, err := tx.Exec(ctx, sql, amounts)
		return err
	})
	db := setup(t).db
	return failureOf(t, func(t testing.TB) {
		inboxtest.Check(t, db, handler.Mux(nil, h), inboxtest.Messages(30, 12), inboxtest.Effect(`SELECT * FROM totals`))
	})
}

// A set-based handler joins its messages to one row, which PostgreSQL updates only
// once. Check passed, because it never gave the handler two messages.
func TestCheck_SetBasedHandler(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	t.Run("Wrong", func(t *testing.T) {
		t.Parallel()

		require.Contains(t, checkSet(t, `UPDATE totals SET total = total + n::int FROM unnest($1::text[]) n`), "another effect in a batch")
	})
	t.Run("Correct", func(t *testing.T) {
		t.Parallel()
		services.Long(t)

		require.Empty(t, checkSet(t, `UPDATE totals SET total = total + (SELECT sum(n::int) FROM unnest($1::text[]) n)`))
	})
}

// A handler stages its rows in a temporary table. In a batch, each handler also
// books the rows of the earlier ones, and Check names that if the consumer uses batches.
func TestCheck_TemporaryTable(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	check := func(t *testing.T, cfg inbox.Config) string {
		return setup(t).check(t, func(p payment) error {
			_, err := p.tx.Exec(p.ctx, `CREATE TEMP TABLE IF NOT EXISTS staged (amount int) ON COMMIT DROP;
				INSERT INTO staged VALUES (1); INSERT INTO entries (amount) SELECT amount FROM staged`)
			return err
		}, inboxtest.Messages(30, 12), inboxtest.Config(cfg))
	}
	t.Run("InBatches", func(t *testing.T) {
		t.Parallel()

		require.Contains(t, check(t, inbox.Config{MaxBatch: 10}), "temporary table")
	})
	t.Run("Alone", func(t *testing.T) {
		t.Parallel()
		services.Long(t)

		require.Empty(t, check(t, inbox.Config{}))
	})
}
