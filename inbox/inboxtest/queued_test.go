package inboxtest_test

import (
	"context"
	"errors"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox/inboxtest"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/outbox"
)

func TestCheck_QueuedHandler(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	check := func(t *testing.T, queue func(context.Context, *pgx.Batch, int, *handler.Message) error) string {
		db := setup(t).db
		return failureOf(t, func(t testing.TB) {
			inboxtest.Check(t, db, handler.QueuedJSON(queue), inboxtest.Messages(30, 12),
				inboxtest.Effect(`SELECT * FROM totals`), inboxtest.Effect(`SELECT amount FROM entries`))
		})
	}
	t.Run("Correct", func(t *testing.T) {
		t.Parallel()

		require.Empty(t, check(t, func(ctx context.Context, b *pgx.Batch, amount int, msg *handler.Message) error {
			b.Queue(insert, amount)
			b.Queue(add, amount).Exec(func(tag pgconn.CommandTag) error {
				if tag.RowsAffected() != 1 {
					return handler.Permanent(errors.New("no total"))
				}
				return nil
			})
			return outbox.Queue(ctx, b, outbox.Event{AggregateType: "payment", AggregateID: msg.ID, Type: "Booked"})
		}))
	})
	t.Run("DependsOnOrder", func(t *testing.T) {
		t.Parallel()
		services.Long(t)

		require.Contains(t, check(t, func(_ context.Context, b *pgx.Batch, amount int, _ *handler.Message) error {
			b.Queue(set, amount)
			return nil
		}), "order")
	})
	t.Run("WrongOnlyInABatch", func(t *testing.T) {
		t.Parallel()

		require.Contains(t, check(t, func(_ context.Context, b *pgx.Batch, amount int, _ *handler.Message) error {
			b.Queue(insert, amount)
			b.Queue(`UPDATE totals SET total = total + (SELECT sum(amount) FROM entries WHERE at = now())`)
			return nil
		}), "another effect in a batch")
	})
}
