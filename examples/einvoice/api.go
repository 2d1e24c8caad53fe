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
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"golang.org/x/oauth2"
	"golang.org/x/oauth2/clientcredentials"

	"github.com/semel-go/semel/breaker"
	"github.com/semel-go/semel/breaker/httpbreaker"
	"github.com/semel-go/semel/dedup/calls"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/provider"
)

const (
	// callTimeout limits a call. The provider may keep working on the request
	// for callGrace after that, so an earlier query is unreliable.
	callTimeout = time.Second
	callGrace   = time.Second

	// opensAfter is how many failures in a row open the breaker of a provider.
	opensAfter = 3

	// maxRate is the number of requests that a provider allows in a second, for all senders together.
	maxRate = 60
)

// api is a provider's API. All calls go through its breaker, keep its rate limit, and carry its token.
type api struct {
	account

	provider *provider.Provider
}

// account holds the settings for one provider.
type account struct {
	Name     string
	URL      string
	TokenURL string
	Keys     bool // supports idempotency keys
}

// receipt is the provider's response for a document.
type receipt struct {
	ID     string `json:"id"`
	Number string `json:"number"`
}

func newAPI(pool *pgxpool.Pool, a account, schemaName string, logger *slog.Logger) (api, error) {
	options := calls.Options{KeyTTL: time.Hour, Timeout: callTimeout}
	if !a.Keys {
		// Without idempotency keys: ask for our own number first, and send only if
		// the provider does not have it.
		options.KeyTTL = calls.NoKeys
		options.AskFirst = true
	}
	p, err := provider.New(pool, provider.Config{
		URL:    a.URL,
		Name:   a.Name,
		OAuth:  &clientcredentials.Config{ClientID: "einvoice", TokenURL: a.TokenURL, AuthStyle: oauth2.AuthStyleInHeader},
		Rate:   maxRate,
		Calls:  options,
		Ledger: calls.Config{Schema: schemaName, Grace: callGrace, Logger: logger},
		Transport: httpbreaker.Config{
			Breaker: breaker.Config{Failures: opensAfter, OpenFor: 500 * time.Millisecond}, // shorter than the default, to keep the example quick
			Logger:  logger,
		},
	})
	return api{account: a, provider: p}, err
}

// create creates a document at the provider. It sends its own request, as an SDK would, because it
// checks the response against the document and reads the reason for a refusal. For a simpler API,
// a provider.Request is enough.
func (a api) create(ctx context.Context, key string, d document) (receipt, error) {
	made, err := a.post(ctx, key, d)
	switch {
	case err != nil:
		return receipt{}, fmt.Errorf("send document %q to %s: %w", d.Number, a.Name, err)
	case made.Number != d.Number:
		return receipt{}, fmt.Errorf("send document %q to %s: response is for a different document", d.Number, a.Name)
	}
	return made, nil
}

// post sends a document, decodes the response and classifies errors for retries.
func (a api) post(ctx context.Context, key string, d document) (made receipt, err error) {
	body, err := json.Marshal(d)
	if err != nil {
		return made, err
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, a.URL, bytes.NewReader(body))
	if err != nil {
		return made, err
	}
	req.Header.Set("Content-Type", "application/json")
	if a.Keys {
		req.Header.Set("Idempotency-Key", key)
	}
	resp, err := a.provider.SDKClient().Do(req)
	if err != nil {
		return made, err
	}
	defer resp.Body.Close()  //nolint:errcheck // it was only read
	switch resp.StatusCode { // as documented by the provider
	case http.StatusConflict:
		return made, handler.InFlight(errors.New("a call with this key is still in progress"))
	case http.StatusUnprocessableEntity:
		var refusal struct{ Error string }
		_ = json.NewDecoder(io.LimitReader(resp.Body, 1<<10)).Decode(&refusal) // the reason is optional
		return made, handler.Permanent(fmt.Errorf("provider rejected %.64q", refusal.Error))
	}
	if err := httpbreaker.Check(resp); err != nil {
		return made, err
	}
	err = json.NewDecoder(io.LimitReader(resp.Body, 1<<20)).Decode(&made)
	return made, err
}

// find looks up a document by its number.
func (a api) find(ctx context.Context, _ calls.Call, d document) (receipt, calls.Answer, error) {
	made, err := provider.Get[[]receipt](ctx, a.provider, provider.Request{Path: "?number={number}", Params: []string{d.Number}})
	switch {
	case err != nil:
		return receipt{}, calls.Unclear, fmt.Errorf("ask %s for document %q: %w", a.Name, d.Number, err)
	case len(made) == 0:
		return receipt{}, calls.No, nil
	case made[0].Number != d.Number:
		return receipt{}, calls.Unclear, fmt.Errorf("ask %s for document %q: response is for a different document", a.Name, d.Number)
	}
	return made[0], calls.Yes, nil
}
