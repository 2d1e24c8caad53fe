package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/url"
	"time"

	"golang.org/x/oauth2"
	"golang.org/x/oauth2/clientcredentials"

	"github.com/semel-go/semel/breaker"
	"github.com/semel-go/semel/breaker/httpbreaker"
	"github.com/semel-go/semel/dedup/calls"
	"github.com/semel-go/semel/handler"
)

// api is a provider's API. All calls go through its breaker, keep its rate limit, and carry its token.
type api struct {
	account

	client  *http.Client
	breaker *breaker.Breaker
}

// account holds the settings for one provider.
type account struct {
	Name     string
	URL      string
	TokenURL string
	Keys     bool // supports idempotency keys
}

// receipt is the provider's answer for a document.
type receipt struct {
	ID     string `json:"id"`
	Number string `json:"number"`
}

// opensAfter is how many failures in a row open the breaker of a provider.
const opensAfter = 3

// maxRate is the number of requests that a provider allows in a second, for all senders together.
const maxRate = 60

func newAPI(a account, ledger *calls.Ledger, logger *slog.Logger) api {
	credentials := clientcredentials.Config{ClientID: "einvoice", TokenURL: a.TokenURL, AuthStyle: oauth2.AuthStyleInHeader}
	t := httpbreaker.New(httpbreaker.Config{
		Name:       func(*http.Request) string { return a.Name },
		MaxRate:    ledger.Rate(maxRate, time.Second),
		Login:      func(ctx context.Context, _ string) (httpbreaker.Token, error) { return credentials.Token(ctx) },
		TokenHosts: []string{a.URL},
		Breaker:    breaker.Config{Failures: opensAfter, OpenFor: 500 * time.Millisecond}, // shorter than the default, to keep the example quick
		Logger:     logger,
	})
	return api{account: a, client: t.Client(), breaker: t.Breaker(a.Name)}
}

// create creates a document and returns the provider's ID for it.
func (a api) create(ctx context.Context, key string, d document) ([]byte, error) {
	body, err := json.Marshal(d)
	if err != nil {
		return nil, err
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, a.URL, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	req.Header.Set("Content-Type", "application/json")
	if a.Keys {
		req.Header.Set("Idempotency-Key", key)
	}
	var made receipt
	if err := a.do(req, &made); err != nil {
		return nil, fmt.Errorf("send document %q to %s: %w", d.Number, a.Name, err)
	}
	if made.Number != d.Number {
		return nil, fmt.Errorf("send document %q to %s: response is for a different document", d.Number, a.Name)
	}
	return []byte(made.ID), nil
}

// find looks up a document by its number.
func (a api) find(ctx context.Context, number string) ([]byte, calls.Answer, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, a.URL+"?number="+url.QueryEscape(number), nil)
	if err != nil {
		return nil, calls.Unclear, err
	}
	var made []receipt
	if err := a.do(req, &made); err != nil {
		return nil, calls.Unclear, fmt.Errorf("ask %s for document %q: %w", a.Name, number, err)
	}
	switch {
	case len(made) == 0:
		return nil, calls.No, nil
	case made[0].Number != number:
		return nil, calls.Unclear, fmt.Errorf("ask %s for document %q: response is for a different document", a.Name, number)
	}
	return []byte(made[0].ID), calls.Yes, nil
}

// do sends a request, decodes the response and classifies errors for retries.
func (a api) do(req *http.Request, answer any) error {
	resp, err := a.client.Do(req)
	if err != nil {
		return err
	}
	defer resp.Body.Close()  //nolint:errcheck // it was only read
	switch resp.StatusCode { // as documented by the provider
	case http.StatusConflict:
		return handler.InFlight(errors.New("a call with this key is still in progress"))
	case http.StatusUnprocessableEntity:
		var refusal struct{ Error string }
		_ = json.NewDecoder(io.LimitReader(resp.Body, 1<<10)).Decode(&refusal) // the reason is optional
		return handler.Permanent(fmt.Errorf("provider rejected %.64q", refusal.Error))
	}
	if err := httpbreaker.Check(resp); err != nil {
		return err
	}
	return json.NewDecoder(io.LimitReader(resp.Body, 1<<20)).Decode(answer)
}
