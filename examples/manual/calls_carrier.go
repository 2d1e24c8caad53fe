package manual

import (
	"context"
	"errors"
	"io"
	"net/http"
	"net/url"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"golang.org/x/oauth2/clientcredentials"

	"github.com/semel-go/semel"
	"github.com/semel-go/semel/breaker/httpbreaker"
	"github.com/semel-go/semel/dedup/calls"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
)

type packed struct {
	Order string `json:"order"`
}

// Validate runs before the call, so an invalid payload never reaches the carrier.
func (p packed) Validate() error {
	if p.Order == "" {
		return errors.New("order is empty")
	}
	return nil
}

// Shipments returns a consumer that books one parcel for each packed order, unless that is cancelled.
func Shipments(pool *pgxpool.Pool, source handler.Source, carrierURL string, credentials *clientcredentials.Config) (semel.Consumer, error) {
	ledger, err := calls.New(pool, calls.Config{})
	if err != nil {
		return semel.Consumer{}, err
	}
	transport := httpbreaker.New(httpbreaker.Config{
		MaxRate: ledger.Rate(5, time.Second), // on all replicas together
		Login: func(ctx context.Context, _ string) (httpbreaker.Token, error) {
			return credentials.Token(ctx) // a clientcredentials.Config of golang.org/x/oauth2
		},
		TokenHosts: []string{carrierURL}, // no other host gets the token
	})
	carrier := carrierAPI{url: carrierURL, client: transport.Client()}

	isOpen := func(ctx context.Context, p packed) (open bool, err error) {
		err = pool.QueryRow(ctx, `SELECT NOT cancelled FROM orders WHERE id = $1`, p.Order).Scan(&open)
		return open, err
	}
	book := handler.Prepared(calls.StepIf(ledger, "book", isOpen, carrier.book, calls.Options{KeyTTL: time.Hour}), recordParcel)

	return semel.Consumer{Name: "shipments", Source: source, Handler: book}, nil
}

func recordParcel(ctx context.Context, tx pgx.Tx, p packed, booking calls.Optional, _ *handler.Message) error {
	if !booking.Called {
		return nil
	}
	var cancelled bool
	err := tx.QueryRow(ctx, `UPDATE orders SET parcel = $2 WHERE id = $1 RETURNING cancelled`, p.Order, string(booking.Result)).Scan(&cancelled)
	if err != nil || !cancelled {
		return err
	}
	// The order was cancelled too late, so a job must undo the booking.
	return inbox.NewTimers("", "returns").Set(ctx, tx, inbox.Timer{ID: p.Order, Type: "parcel.unwanted", Payload: booking.Result})
}

type carrierAPI struct {
	url    string
	client *http.Client
}

// book returns the number of the parcel. The transport adds the token.
func (c carrierAPI) book(ctx context.Context, key string, p packed) ([]byte, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, c.url+"/parcels?order="+url.QueryEscape(p.Order), http.NoBody)
	if err != nil {
		return nil, err
	}
	req.Header.Set("Idempotency-Key", key)
	resp, err := c.client.Do(req)
	if err != nil {
		return nil, err
	}
	if err := httpbreaker.Check(resp); err != nil {
		return nil, err
	}
	defer func() { _ = resp.Body.Close() }()
	return io.ReadAll(http.MaxBytesReader(nil, resp.Body, 1<<20)) // a longer body is an error
}
