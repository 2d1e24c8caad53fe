package manual

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/semel-go/semel"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/jobs"
	"github.com/semel-go/semel/transports/webhook"
)

// DeliveryTables holds the customers' endpoints, and the end of each delivery.
const DeliveryTables = `
	CREATE TABLE endpoints (
		id text PRIMARY KEY, url text NOT NULL, secret text NOT NULL,
		failures int NOT NULL DEFAULT 0, last_error text, rests_until timestamptz NOT NULL DEFAULT now()
	);
	CREATE TABLE deliveries (event text, endpoint text, delivered bool NOT NULL, PRIMARY KEY (event, endpoint))`

// Webhook is one try to post an event to a customer's endpoint.
type Webhook struct {
	Event, Type, Endpoint string
	Body                  json.RawMessage
	Deadline              time.Time
	Try                   int
}

// Validate implements [handler.Validator].
func (d Webhook) Validate() error {
	if d.Event == "" || d.Endpoint == "" || d.Deadline.IsZero() {
		return errors.New("a delivery needs an event, an endpoint and a deadline")
	}
	return nil
}

var (
	// Each endpoint gets one request at a time, so a hanging endpoint takes one worker.
	deliveryJobs = jobs.NewQueue("deliveries", inbox.Config{Ordering: inbox.ViaInbox, Workers: 100})
	postWebhook  = jobs.Define(deliveryJobs, "post", jobs.Spec[Webhook]{
		ID:  func(d Webhook) string { return fmt.Sprintf("%s/%s/%d", d.Event, d.Endpoint, d.Try) },
		Key: func(d Webhook) string { return d.Endpoint },
	})
)

// Deliver adds the job of a delivery. Call it for each endpoint, in the transaction of the event.
func Deliver(ctx context.Context, tx pgx.Tx, d Webhook) error {
	_, err := postWebhook.Add(ctx, tx, d)
	return err
}

// Deliveries returns the consumer of those jobs. Pass it the result of [PublicTransport].
// A repeated webhook is harmless, and each has its own URL, so the request needs no call of package provider.
func Deliveries(pool *pgxpool.Pool, transport http.RoundTripper) semel.Consumer {
	post := handler.Prepared(courier{pool, transport}.post, recordTry)
	return deliveryJobs.Consumer(postWebhook.Handle(func(ctx context.Context, tx pgx.Tx, _ Webhook, msg *handler.Message) error {
		return post(ctx, tx, msg)
	}))
}

type courier struct {
	pool      *pgxpool.Pool
	transport http.RoundTripper
}

// try has the endpoint's failure as a result. As an error, it would alert your own operators.
type try struct {
	made    bool
	failure error
}

func (c courier) post(ctx context.Context, d Webhook, _ *handler.Message) (try, error) {
	var url, secret string
	err := c.pool.QueryRow(ctx, `SELECT url, secret FROM endpoints WHERE id = $1 AND rests_until <= now() AND now() < $2`, d.Endpoint, d.Deadline).Scan(&url, &secret)
	if errors.Is(err, pgx.ErrNoRows) { // it rests or was deleted, or the deadline has passed
		return try{}, nil
	}
	if err != nil {
		return try{}, err
	}
	publisher, failure := webhook.NewPublisher(url, secret, webhook.PublisherConfig{Transport: c.transport, RequestTimeout: 10 * time.Second})
	if failure == nil {
		event := &handler.Message{ID: d.Event, Type: d.Type, Payload: d.Body, ContentType: "application/json"} // without the job's headers
		failure = publisher.Publish(ctx, []*handler.Message{event})[0]
	}
	return try{made: true, failure: failure}, ctx.Err() // a shutdown is not the endpoint's fault
}

// recordTry ends the delivery, or adds its next try.
func recordTry(ctx context.Context, tx pgx.Tx, d Webhook, t try, _ *handler.Message) error {
	if t.made {
		if err := rateEndpoint(ctx, tx, d.Endpoint, t.failure); err != nil {
			return err
		}
	}
	var next *time.Time // nil after the deadline, and for a deleted endpoint
	err := tx.QueryRow(ctx, `SELECT (SELECT rests_until FROM endpoints WHERE id = $1 AND greatest(rests_until, now()) < $2)`, d.Endpoint, d.Deadline).Scan(&next)
	if err != nil {
		return err
	}
	delivered := t.made && t.failure == nil
	if !delivered && next != nil {
		d.Try++
		_, err = postWebhook.At(*next).Add(ctx, tx, d)
		return err
	}
	_, err = tx.Exec(ctx, `INSERT INTO deliveries VALUES ($1, $2, $3)`, d.Event, d.Endpoint, delivered)
	return err
}

// rateEndpoint lets a failing endpoint rest, for a time that doubles from a second to about an hour.
func rateEndpoint(ctx context.Context, tx pgx.Tx, endpoint string, failure error) error {
	if failure == nil {
		_, err := tx.Exec(ctx, `UPDATE endpoints SET failures = 0 WHERE id = $1 AND failures > 0`, endpoint)
		return err
	}
	quoted := fmt.Sprintf("%.500q", failure) // an answer may have bytes that PostgreSQL refuses
	_, err := tx.Exec(ctx, `
		UPDATE endpoints SET failures = failures + 1, last_error = $2, rests_until = now() + 2 ^ least(failures, 12) * interval '1 second'
		WHERE id = $1`, endpoint, quoted)
	return err
}
