package manual

import (
	"context"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/handler/sqltx"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit/inboxkit"
)

// A payment arrived before its invoice was committed. The handler updated no row and returned nil,
// so the invoice stayed open, and each resend was a duplicate.
func TestHandlers_MessageBeforeItsRow(t *testing.T) {
	t.Parallel()

	tests := []struct {
		name, table string
		handle      handler.Func
	}{
		{name: "Webhooks", table: "invoices", handle: invoicePaid},
		{name: "Consuming", table: "orders", handle: sqltx.JSON(markPaid)},
		{name: "Calls", table: "orders", handle: func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
			return recordCapture(ctx, tx, authorized{Order: 7}, capture{Status: "PAID"}, msg)
		}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			b := inboxkit.Setup(t)
			b.Exec(t, `CREATE TABLE `+tt.table+` (id bigint PRIMARY KEY, status text)`)
			in := b.Inbox(t, func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
				err := tt.handle(ctx, tx, msg)
				if err != nil { // the row appears before the retry
					b.Exec(t, `INSERT INTO `+tt.table+` VALUES (7, 'OPEN')`)
				}
				return err
			}, inbox.Config{})

			for _, id := range []string{"early", "already paid"} {
				msg := &handler.Message{ID: id, Payload: []byte(`{"order_id": 7, "data": {"object": {"id": "7"}}}`)}
				inboxkit.RequireOutcome(t, in, msg, handler.Processed)
				require.Equal(t, 1, b.Count(t, `SELECT count(*) FROM `+tt.table+` WHERE status = 'PAID'`))
			}
		})
	}
}
