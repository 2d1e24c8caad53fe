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
	"github.com/wneessen/go-mail"

	"github.com/semel-go/semel"
	"github.com/semel-go/semel/breaker"
	"github.com/semel-go/semel/dedup/calls"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/jobs"
	"github.com/semel-go/semel/outbox"
	"github.com/semel-go/semel/provider"
)

type receipt struct {
	Order    int64
	To, Name string
}

// Validate runs before the mail is sent.
func (r receipt) Validate() error {
	if r.To == "" {
		return errors.New("the receipt has no address")
	}
	return nil
}

var (
	mailJobs    = jobs.NewQueue("receipts", inbox.Config{})
	mailReceipt = jobs.Define(mailJobs, "receipt", jobs.Spec[receipt]{ID: func(r receipt) string { return fmt.Sprint(r.Order) }})
)

// mailLater replaces your call of the mailer. The job commits with tx, or not at all.
func mailLater(ctx context.Context, tx *sql.Tx, r receipt) error {
	_, err := mailReceipt.AddSQL(ctx, tx, r) // it adds nothing if this order already has its job
	return err
}

// NewMailer describes the mail server. SMTP has neither a URL nor idempotency keys.
func NewMailer(pool *pgxpool.Pool) (*provider.Provider, error) {
	return provider.New(pool, provider.Config{Name: "mail", Calls: calls.Options{KeyTTL: calls.NoKeys}})
}

// Receipts returns the consumer of the jobs.
func Receipts(mailer *provider.Provider, server mailServer) semel.Consumer {
	return mailJobs.Consumer(mailReceipt.Run(sendReceipt(server).At(mailer)))
}

func sendReceipt(server mailServer) provider.Call[receipt, struct{}] {
	return provider.Call[receipt, struct{}]{
		Send: func(ctx context.Context, _ string, r receipt) (struct{}, error) {
			msg := mail.NewMsg()
			if err := errors.Join(msg.From("shop@example.com"), msg.To(r.To)); err != nil {
				return struct{}{}, handler.Permanent(err)
			}
			msg.Subject("Your receipt, " + r.Name)
			msg.SetBodyString(mail.TypeTextPlain, fmt.Sprintf("Thank you for order %d.", r.Order))
			return struct{}{}, server.send(ctx, msg)
		},
		Then: func(ctx context.Context, tx pgx.Tx, r receipt, _ struct{}, _ *handler.Message) error {
			_, err := tx.Exec(ctx, `INSERT INTO sent_receipts (order_id) VALUES ($1)`, r.Order)
			return err
		},
	}
}

// mailServer is an SMTP server with STARTTLS.
type mailServer struct {
	Host    string
	Options []mail.Option // such as the port and the login
}

// send sends one mail. Its error tells the ledger whether a retry is safe.
func (s mailServer) send(ctx context.Context, msg *mail.Msg) error {
	// The library watches ctx only while it dials, so the end of ctx must close the connection.
	ctx, hangUp := context.WithCancel(ctx)
	defer hangUp()
	dial := mail.WithDialContextFunc(func(dialing context.Context, network, address string) (net.Conn, error) {
		conn, err := new(net.Dialer).DialContext(dialing, network, address)
		if err == nil {
			context.AfterFunc(ctx, func() { _ = conn.Close() })
		}
		return conn, err
	})
	client, err := mail.NewClient(s.Host, append([]mail.Option{dial}, s.Options...)...)
	if err != nil {
		return calls.NotSent(err)
	}
	session, err := client.DialToSMTPClientWithContext(ctx)
	if err != nil {
		return calls.NotSent(err)
	}

	err = client.SendWithSMTPClient(session, msg)
	if msg.IsDelivered() {
		_ = session.Quit() // the server has the mail, so later errors do not matter
		return nil
	}
	if failed, ok := errors.AsType[*mail.SendError](err); ok {
		atAddress, atEnd := failed.Reason == mail.ErrSMTPRcptTo, failed.Reason == mail.ErrSMTPDataClose
		switch code := failed.ErrorCode(); {
		case atEnd && code == 0:
			return err // no response: the server may have accepted the mail
		case (atAddress || atEnd) && code >= 500 && code != 530: // 530 asks for a login
			return handler.Permanent(err)
		}
	}
	return calls.NotSent(err)
}

// mailByEvent replaces mailLater if another service sends the mail.
func mailByEvent(ctx context.Context, tx *sql.Tx, r receipt) error {
	payload, err := json.Marshal(r)
	if err != nil {
		return err
	}
	return outbox.WriteSQL(ctx, tx, outbox.Event{AggregateType: "receipts", AggregateID: fmt.Sprint(r.Order), Type: "receipt.due", Payload: payload})
}

// ReceiptEvents returns the consumer of those events, for the service that sends the mails.
func ReceiptEvents(mailer *provider.Provider, server mailServer, source handler.Source) semel.Consumer {
	return semel.Consumer{
		Name:    "receipt-events",
		Source:  source,
		Handler: sendReceipt(server).At(mailer).Func(),
		Config:  inbox.Config{Gates: []*breaker.Breaker{mailer.Breaker()}},
	}
}
