package manual

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/jackc/pgx/v5/stdlib"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/semel-go/semel"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/handler/sqltx"
	"github.com/semel-go/semel/inbox/inboxtest"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/transports/kafka"
)

// mailBundle is a database and a fake mail server.
type mailBundle struct {
	*inboxtest.DB

	// firstError is the result of the first attempt. The server has accepted that mail, unless the error
	// is from dialling.
	firstError      error
	attempts, mails atomic.Int64
}

func setupMail(t *testing.T) *mailBundle {
	t.Helper()
	return &mailBundle{DB: inboxtest.DatabaseOn(t, services.Postgres(t), `CREATE TABLE sent_receipts (order_id bigint)`)}
}

func (b *mailBundle) send(context.Context, receipt) error {
	var err error
	if b.attempts.Add(1) == 1 {
		err = b.firstError
	}
	if failed, ok := errors.AsType[*net.OpError](err); !ok || failed.Op != "dial" {
		b.mails.Add(1)
	}
	return err
}

func (b *mailBundle) consumer(t *testing.T, byLedger bool) semel.Consumer {
	t.Helper()
	if !byLedger {
		return Receipts(b.send)
	}
	consumer, err := ReceiptsByLedger(b.Pool, b.send)
	require.NoError(t, err)
	return consumer
}

// order asks for the receipt of an order, in a transaction that the caller ends.
func (b *mailBundle) order(t *testing.T, ask func(context.Context, *sql.Tx, receipt) error, id int64) *sql.Tx {
	t.Helper()
	db := stdlib.OpenDBFromPool(b.Pool)
	t.Cleanup(func() { _ = db.Close() })
	tx, err := db.BeginTx(t.Context(), nil)
	require.NoError(t, err)
	require.NoError(t, ask(t.Context(), tx, receipt{Order: id, To: "ann@example.com"}))
	return tx
}

func TestMail_Check(t *testing.T) {
	t.Parallel()

	receipts := inboxtest.Messages(receipt{Order: 1, To: "ann@example.com"}, receipt{Order: 2, To: "ben@example.com"})
	sent := inboxtest.Effect(`SELECT * FROM sent_receipts`)
	for name, tt := range map[string]struct {
		ask    func(context.Context, *sql.Tx, receipt) error
		effect string
	}{
		"Job":   {mailLater, `SELECT message FROM semel.stored WHERE consumer = 'receipts'`},
		"Event": {mailByEvent, `SELECT aggregateid FROM semel.outbox`},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			h := sqltx.JSON(func(ctx context.Context, tx *sql.Tx, r receipt, _ *handler.Message) error { return tt.ask(ctx, tx, r) })
			inboxtest.Check(t, setupMail(t).DB, h, receipts, inboxtest.Effect(tt.effect))
		})
	}
	t.Run("Receipts", func(t *testing.T) {
		t.Parallel()

		b := setupMail(t)
		inboxtest.Check(t, b.DB, b.consumer(t, false).Handler, receipts, sent)
	})
	t.Run("ReceiptsByLedger", func(t *testing.T) {
		t.Parallel()

		b := setupMail(t)
		inboxtest.Check(t, b.DB, b.consumer(t, true).Handler, receipts, sent, inboxtest.Calls(func() int { return int(b.mails.Load()) }))
	})
}

// These are the rows of the guide's table. Order 1 is rolled back, and order 2 asks twice for its receipt.
func TestMail_WithoutABroker(t *testing.T) {
	t.Parallel()

	refused := fmt.Errorf("send mail: %w", &net.OpError{Op: "dial", Err: errors.New("connection refused")})
	lost := &net.OpError{Op: "read", Err: io.ErrUnexpectedEOF}
	tests := []struct {
		name           string
		byLedger       bool
		firstError     error
		mails, unknown int
	}{
		{name: "Plain", mails: 1},
		{name: "PlainRefused", firstError: refused, mails: 1},
		{name: "PlainAnswerLost", firstError: lost, mails: 2},
		{name: "Ledger", byLedger: true, mails: 1},
		{name: "LedgerRefused", byLedger: true, firstError: refused, mails: 1},
		{name: "LedgerAnswerLost", byLedger: true, firstError: lost, mails: 1, unknown: 1},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			b := setupMail(t)
			b.firstError = tt.firstError
			require.NoError(t, b.order(t, mailLater, 1).Rollback())
			require.NoError(t, b.order(t, mailLater, 2).Commit())
			startReplica(t, b.Pool, b.consumer(t, tt.byLedger))

			awaitRows(t, b.Pool, 0, `semel.stored`)
			require.NoError(t, b.order(t, mailLater, 2).Commit())

			require.Zero(t, countRows(t, b.Pool, `semel.stored`))
			require.EqualValues(t, tt.mails, b.mails.Load())
			require.Equal(t, 1-tt.unknown, countRows(t, b.Pool, `sent_receipts WHERE order_id = 2`))
			require.Equal(t, tt.unknown, countRows(t, b.Pool, `semel.dead_letters WHERE reason = 'call_unknown'`))
		})
	}
}

// The relay publishes the event twice, as after a crash. Either consumer sends one mail.
func TestMail_ThroughABroker(t *testing.T) {
	t.Parallel()

	for name, byLedger := range map[string]bool{"Plain": false, "Ledger": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			cluster, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.SeedTopics(1, "receipts"))
			require.NoError(t, err)
			t.Cleanup(cluster.Close)
			shop, mailer := setupMail(t), setupMail(t)
			consumer := mailer.consumer(t, byLedger)
			consumer.Source = kafka.NewSource(kafka.SourceConfig{Group: "mailer", Topics: []string{"receipts"}}, kgo.SeedBrokers(cluster.ListenAddrs()...))
			startReplica(t, mailer.Pool, consumer)
			relay := func() {
				ctx, stop := context.WithCancel(t.Context())
				var running sync.WaitGroup
				defer running.Wait()
				defer stop()
				running.Go(func() {
					if err := Publish(ctx, shop.Pool, cluster.ListenAddrs()); err != nil {
						t.Error(err)
					}
				})
				awaitRows(t, shop.Pool, 0, `semel.outbox WHERE published_at IS NULL`)
			}

			require.NoError(t, shop.order(t, mailByEvent, 1).Commit())
			relay()
			_, err = shop.Pool.Exec(t.Context(), `UPDATE semel.outbox SET published_at = NULL`)
			require.NoError(t, err)
			relay()
			require.NoError(t, shop.order(t, mailByEvent, 2).Commit()) // it follows the copy in the partition
			relay()

			awaitRows(t, mailer.Pool, 1, `sent_receipts WHERE order_id = 2`)
			awaitRows(t, mailer.Pool, 1, `sent_receipts WHERE order_id = 1`)
			require.EqualValues(t, 2, mailer.mails.Load())
		})
	}
}
