package main

import (
	"context"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net/http"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/breaker/httpbreaker"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/suites/chaos/wire"
)

// The provider has so many accounts, and refuses one request in refusedIn.
const accounts, refusedIn = 3, 4

// limited lets each healthy message call a provider with rate limits. The messages of a key use all accounts.
func limited(next handler.Func) handler.Func {
	client := httpbreaker.New(httpbreaker.Config{Base: refusing{}, Logger: slog.New(slog.DiscardHandler)}).Client()
	return func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		if err := next(ctx, tx, msg); err != nil || msg.Type != wire.Paid {
			return err
		}
		url := fmt.Sprintf("http://account-%d.invalid", msg.ID[len(msg.ID)-1]%accounts)
		req, err := http.NewRequestWithContext(ctx, http.MethodGet, url, http.NoBody)
		if err != nil {
			return err
		}
		resp, err := client.Do(req)
		if err != nil {
			return err
		}
		defer func() { _ = resp.Body.Close() }()
		return httpbreaker.Check(resp)
	}
}

// refusing is that provider. It uses no network.
type refusing struct{}

func (refusing) RoundTrip(req *http.Request) (*http.Response, error) {
	resp := &http.Response{StatusCode: http.StatusOK, Header: http.Header{"Retry-After": {"0"}}, Body: http.NoBody, Request: req}
	if rand.IntN(refusedIn) == 0 {
		resp.StatusCode = http.StatusTooManyRequests
	}
	return resp, nil
}
