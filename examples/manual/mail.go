package manual

import (
	"context"
	"database/sql"
	"encoding/json"
	"errors"
	"fmt"
	"net"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/semel-go/semel"
	"github.com/semel-go/semel/dedup/calls"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/outbox"
)

type receipt struct {
	Order int64
	To    string
}

// mailLater replaces your call of the mailer. The job commits with tx, or not at all.
func mailLater(ctx context.Context, tx *sql.Tx, r receipt) error {
	payload, err := json.Marshal(r)
	if err != nil {
		return err
	}
	err = inbox.NewTimers("", "receipts").SetSQL(ctx, tx, inbox.Timer{ID: fmt.Sprint("receipt:", r.Order), Payload: payload})
	if errors.Is(err, inbox.ErrTimerDue) {
		return nil // this order has its job already
	}
	return err
}

// Receipts returns the consumer of those jobs. If an answer is lost, it sends the mail again.
func Receipts(send func(context.Context, receipt) error) semel.Consumer {
	h := handler.JSON(func(ctx context.Context, tx pgx.Tx, r receipt, _ *handler.Message) error {
		if _, err := tx.Exec(ctx, `INSERT INTO sent_receipts (order_id) VALUES ($1)`, r.Order); err != nil {
			return err
		}
		return send(ctx, r) // last, so that no failed statement repeats the mail
	})
	return semel.Consumer{Name: "receipts", Handler: h, Config: inbox.Config{Workers: 2}}
}

// Validate runs before the mail is sent.
func (r receipt) Validate() error {
	if r.To == "" {
		return errors.New("the receipt has no address")
	}
	return nil
}

// ReceiptsByLedger replaces Receipts. If a mail may have been sent, an operator decides.
func ReceiptsByLedger(pool *pgxpool.Pool, send func(context.Context, receipt) error) (semel.Consumer, error) {
	ledger, err := calls.New(pool, calls.Config{})
	if err != nil {
		return semel.Consumer{}, err
	}
	call := func(ctx context.Context, _ string, r receipt) ([]byte, error) {
		err := send(ctx, r)
		if failed, ok := errors.AsType[*net.OpError](err); ok && failed.Op == "dial" {
			return nil, calls.NotSent(err) // without a connection, a retry is safe
		}
		return nil, err
	}
	note := func(ctx context.Context, tx pgx.Tx, r receipt, _ []byte, _ *handler.Message) error {
		_, err := tx.Exec(ctx, `INSERT INTO sent_receipts (order_id) VALUES ($1)`, r.Order)
		return err
	}
	step := calls.Step(ledger, "mail", call, calls.Options{KeyTTL: -1}) // a mail server has no idempotency keys
	return semel.Consumer{Name: "receipts", Handler: handler.Prepared(step, note)}, nil
}

// mailByEvent replaces mailLater if another service sends the mail.
func mailByEvent(ctx context.Context, tx *sql.Tx, r receipt) error {
	payload, err := json.Marshal(r)
	if err != nil {
		return err
	}
	return outbox.WriteSQL(ctx, tx, outbox.Event{AggregateType: "receipts", AggregateID: fmt.Sprint(r.Order), Type: "receipt.due", Payload: payload})
}
