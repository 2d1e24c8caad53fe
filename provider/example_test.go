package provider_test

import (
	"context"
	"database/sql"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/semel-go/semel"
	"github.com/semel-go/semel/dedup/calls"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/handler/sqltx"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit/exampledb"
	"github.com/semel-go/semel/jobs"
	"github.com/semel-go/semel/provider"
)

// Order is the payload of the examples' messages.
type Order struct {
	ID    int64 `json:"id"`
	Cents int64 `json:"cents"`
}

// Payment has the fields of the provider's response that the shop needs.
type Payment struct {
	Status string `json:"status"`
}

// Declined lets a 402 reach recordPayment as a result.
func (p Payment) Declined() bool { return p.Status == "DECLINED" }

func recordPayment(ctx context.Context, tx pgx.Tx, o Order, p Payment, _ *handler.Message) error {
	_, err := tx.Exec(ctx, `UPDATE orders SET status = $2 WHERE id = $1`, o.ID, p.Status)
	return err
}

// A message charges its order once, although it is delivered twice.
func Example() {
	pool, done := exampledb.Open()
	defer done()
	server := fakeProvider()
	defer server.Close()

	psp, err := provider.New(pool, provider.Config{
		URL:       server.URL,
		KeyHeader: "Idempotency-Key",
		Calls:     calls.Options{KeyTTL: 24 * time.Hour},
	})
	if err != nil {
		log.Fatal(err)
	}
	pay := provider.Call[Order, Payment]{
		Request:  func(o Order) provider.Request { return provider.Request{Path: "/charges", Body: o} },
		Declines: []int{http.StatusPaymentRequired},
		Then:     recordPayment,
	}.At(psp).Func()

	deliver(pool, pay)
	deliver(pool, pay)
	fmt.Println(exampledb.Status(pool, 42))
	// Output:
	// POST /charges {"id":42,"cents":1999}
	// processed
	// duplicate
	// PAID
}

// A webhook says only that a payment has changed, so its handler fetches the current state.
func ExampleRead() {
	pool, done := exampledb.Open()
	defer done()
	server := fakeProvider()
	defer server.Close()

	psp, err := provider.New(pool, provider.Config{URL: server.URL})
	if err != nil {
		log.Fatal(err)
	}
	refresh := provider.Read[Order, Payment]{
		Request: func(o Order) provider.Request {
			return provider.Request{Path: "/payments/{order}", Params: []string{fmt.Sprint(o.ID)}}
		},
		Then: recordPayment,
	}.At(psp).Func()

	deliver(pool, refresh)
	fmt.Println(exampledb.Status(pool, 42))
	// Output:
	// GET /payments/42
	// processed
	// PAID
}

// A charge is followed by a mail. Then adds a second job for it, which commits together with the payment.
// The mail server does not speak HTTP, so its call has a function.
func ExampleCall_twoCalls() {
	pool, done := exampledb.Open()
	defer done()
	server := fakeProvider()
	defer server.Close()

	psp, err := provider.New(pool, provider.Config{URL: server.URL, KeyHeader: "Idempotency-Key", Calls: calls.Stripe()})
	if err != nil {
		log.Fatal(err)
	}
	mailer, err := provider.New(pool, provider.Config{Name: "mail", Calls: calls.Options{KeyTTL: calls.NoKeys}})
	if err != nil {
		log.Fatal(err)
	}
	byOrder := jobs.Spec[Order]{ID: func(o Order) string { return fmt.Sprint(o.ID) }}
	billing := jobs.NewQueue("billing", inbox.Config{})
	charges, receipts := jobs.Define(billing, "charge", byOrder), jobs.Define(billing, "receipt", byOrder)

	pay := provider.Call[Order, Payment]{
		Request: func(o Order) provider.Request { return provider.Request{Path: "/charges", Body: o} },
		Then: func(ctx context.Context, tx pgx.Tx, o Order, p Payment, msg *handler.Message) error {
			if _, err := receipts.Add(ctx, tx, o); err != nil {
				return err
			}
			return recordPayment(ctx, tx, o, p, msg)
		},
	}
	mail := provider.Call[Order, struct{}]{
		Send: func(_ context.Context, _ string, o Order) (struct{}, error) {
			fmt.Println("mail the receipt of order", o.ID)
			return struct{}{}, nil
		},
		Then: func(ctx context.Context, tx pgx.Tx, o Order, _ struct{}, _ *handler.Message) error {
			_, err := tx.Exec(ctx, `UPDATE orders SET status = 'MAILED' WHERE id = $1`, o.ID)
			return err
		},
	}
	consumer := billing.Consumer(charges.Run(pay.At(psp)), receipts.Run(mail.At(mailer)))

	ctx := context.Background()
	err = pgx.BeginFunc(ctx, pool, func(tx pgx.Tx) error {
		_, err := charges.Add(ctx, tx, Order{ID: 42, Cents: 1999})
		return err
	})
	if err != nil {
		log.Fatal(err)
	}
	runUntilMailed(pool, consumer)
	// Output:
	// POST /charges {"id":42,"cents":1999}
	// mail the receipt of order 42
}

// Then passes its transaction to code that uses database/sql, sqlx or GORM.
func ExampleCall_databaseSQL() {
	pool, done := exampledb.Open()
	defer done()
	server := fakeProvider()
	defer server.Close()

	psp, err := provider.New(pool, provider.Config{URL: server.URL, KeyHeader: "Idempotency-Key", Calls: calls.Stripe()})
	if err != nil {
		log.Fatal(err)
	}
	pay := provider.Call[Order, Payment]{
		Request: func(o Order) provider.Request { return provider.Request{Path: "/charges", Body: o} },
		Then: func(ctx context.Context, tx pgx.Tx, o Order, p Payment, msg *handler.Message) error {
			return sqltx.Func(func(ctx context.Context, tx *sql.Tx, _ *handler.Message) error {
				_, err := tx.ExecContext(ctx, `UPDATE orders SET status = $2 WHERE id = $1`, o.ID, p.Status)
				return err
			})(ctx, tx, msg)
		},
	}.At(psp).Func()

	deliver(pool, pay)
	fmt.Println(exampledb.Status(pool, 42))
	// Output:
	// POST /charges {"id":42,"cents":1999}
	// processed
	// PAID
}

// fakeProvider prints each request, and reports a payment.
func fakeProvider() *httptest.Server {
	return httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		line := req.Method + " " + req.URL.Path
		if body, _ := io.ReadAll(req.Body); len(body) > 0 {
			line += " " + string(body)
		}
		fmt.Println(line)
		_, _ = io.WriteString(w, `{"status": "PAID", "client_secret": "never stored"}`)
	}))
}

// deliver passes one message to h, as a broker's source would, and prints its outcome.
func deliver(pool *pgxpool.Pool, h handler.Func) {
	in, err := inbox.New(pool, "payments", h, inbox.Config{})
	if err != nil {
		log.Fatal(err)
	}
	outcome, err := in.Process(context.Background(), &handler.Message{ID: "evt_1", Payload: []byte(`{"id":42,"cents":1999}`)})
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(outcome)
}

func runUntilMailed(pool *pgxpool.Pool, consumer semel.Consumer) {
	service, err := semel.New(pool, semel.Config{Consumers: []semel.Consumer{consumer}})
	if err != nil {
		log.Fatal(err)
	}
	ctx, stop := context.WithCancel(context.Background())
	go func() {
		defer stop()
		exampledb.Await(pool, 42, "MAILED")
	}()
	if err := service.Run(ctx); err != nil {
		log.Fatal(err)
	}
}
