package manual

import (
	"context"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"golang.org/x/oauth2/clientcredentials"

	"github.com/semel-go/semel"
	"github.com/semel-go/semel/breaker"
	"github.com/semel-go/semel/dedup/calls"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/jobs"
	"github.com/semel-go/semel/provider"
)

type packed struct {
	Order string `json:"order"`
}

type parcel struct {
	Number string `json:"number"`
}

// NewCarrier describes a provider with a rate limit and a login.
func NewCarrier(pool *pgxpool.Pool, url string, credentials *clientcredentials.Config) (*provider.Provider, error) {
	return provider.New(pool, provider.Config{
		URL:       url,
		KeyHeader: "Idempotency-Key",
		Calls:     calls.Options{KeyTTL: time.Hour},
		Rate:      5,           // requests in a second, on all replicas together
		OAuth:     credentials, // a *clientcredentials.Config of golang.org/x/oauth2
	})
}

// Shipments returns a consumer that books one parcel for each packed order, unless that is cancelled.
func Shipments(pool *pgxpool.Pool, source handler.Source, carrier *provider.Provider) semel.Consumer {
	book := provider.Call[packed, parcel]{
		If: func(ctx context.Context, p packed) (open bool, err error) {
			err = pool.QueryRow(ctx, `SELECT NOT cancelled FROM orders WHERE id = $1`, p.Order).Scan(&open)
			return open, err
		},
		Request: func(p packed) provider.Request { return provider.Request{Path: "/parcels", Body: p} },
		Then:    recordParcel,
	}
	return semel.Consumer{
		Name:    "shipments",
		Source:  source,
		Handler: handler.Mux(map[string]handler.Func{"order.packed": book.At(carrier).Func()}, nil),
		Config:  inbox.Config{Gates: []*breaker.Breaker{carrier.Breaker()}},
	}
}

func recordParcel(ctx context.Context, tx pgx.Tx, p packed, booked parcel, _ *handler.Message) error {
	var cancelled bool
	err := tx.QueryRow(ctx, `UPDATE orders SET parcel = $2 WHERE id = $1 RETURNING cancelled`, p.Order, booked.Number).Scan(&cancelled)
	if err == nil && cancelled {
		_, err = cancelParcel.Add(ctx, tx, booked) // the order was cancelled too late, so a job undoes the booking
	}
	return err
}

var (
	returnJobs   = jobs.NewQueue("returns", inbox.Config{})
	cancelParcel = jobs.Define(returnJobs, "cancel", jobs.Spec[parcel]{ID: func(p parcel) string { return p.Number }})
)

// Returns returns the consumer that cancels the parcels of cancelled orders.
func Returns(carrier *provider.Provider) semel.Consumer {
	cancel := provider.Call[parcel, struct{}]{
		Request: func(p parcel) provider.Request {
			return provider.Request{Path: "/parcels/{number}/cancel", Params: []string{p.Number}}
		},
	}
	return returnJobs.Consumer(cancelParcel.Run(cancel.At(carrier)))
}
