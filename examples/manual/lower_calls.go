package manual

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/semel-go/semel"
	"github.com/semel-go/semel/breaker"
	"github.com/semel-go/semel/breaker/httpbreaker"
	"github.com/semel-go/semel/dedup/calls"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/provider"
)

type authorized struct {
	Order int64 `json:"order"`
	Cents int64 `json:"cents"`
}

// Validate runs before the call, so an invalid payload never reaches the provider.
func (p authorized) Validate() error {
	if p.Cents <= 0 {
		return errors.New("cents must be positive")
	}
	return nil
}

type capture struct {
	Status string `json:"status"`
}

type acquirer struct {
	url    string
	client *http.Client
}

// send makes the request, outside any transaction. The ledger supplies the key.
func (to acquirer) send(ctx context.Context, key string, p authorized) ([]byte, error) {
	body, err := json.Marshal(p)
	if err != nil {
		return nil, err
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, to.url+"/captures", bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	req.Header.Set("Content-Type", "application/json")
	req.Header.Set("Idempotency-Key", key)
	resp, err := to.client.Do(req)
	if err != nil {
		return nil, err
	}
	if err := httpbreaker.Check(resp); err != nil {
		return nil, err // Check has classified the error
	}
	defer func() { _ = resp.Body.Close() }()

	// Decode the response here, or the ledger would store a proxy's HTML page as the result.
	var result capture
	if err := json.NewDecoder(http.MaxBytesReader(nil, resp.Body, 1<<20)).Decode(&result); err != nil {
		return nil, err
	}
	if result.Status == "" {
		return nil, errors.New("the response has no status")
	}
	return json.Marshal(result)
}

// Captures returns a consumer that captures each authorized payment once.
func Captures(pool *pgxpool.Pool, source handler.Source, url string) (semel.Consumer, error) {
	ledger, err := calls.New(pool, calls.Config{})
	if err != nil {
		return semel.Consumer{}, err
	}
	transport := httpbreaker.New(httpbreaker.Config{})
	gate, err := transport.BreakerFor(url)
	if err != nil {
		return semel.Consumer{}, err
	}
	bank := acquirer{url: url, client: transport.Client()}
	step := calls.Step(ledger, "capture", bank.send, calls.Options{KeyTTL: time.Hour})
	h := handler.Prepared(step, func(ctx context.Context, tx pgx.Tx, p authorized, stored []byte, msg *handler.Message) error {
		var result capture
		if err := json.Unmarshal(stored, &result); err != nil {
			return err
		}
		return recordCapture(ctx, tx, p, result, msg)
	})
	return semel.Consumer{Name: "captures", Source: source, Handler: h, Config: inbox.Config{Gates: []*breaker.Breaker{gate}}}, nil
}

func recordCapture(ctx context.Context, tx pgx.Tx, p authorized, result capture, _ *handler.Message) error {
	tag, err := tx.Exec(ctx, `UPDATE orders SET status = $2 WHERE id = $1`, p.Order, result.Status)
	if err == nil && tag.RowsAffected() == 0 {
		return fmt.Errorf("there is no order %d", p.Order)
	}
	return err
}

// TypedCaptures replaces [Captures]. The two continue each other's calls.
func TypedCaptures(pool *pgxpool.Pool, source handler.Source, url string) (semel.Consumer, error) {
	bank, err := provider.New(pool, provider.Config{URL: url, KeyHeader: "Idempotency-Key", Calls: calls.Options{KeyTTL: time.Hour}})
	if err != nil {
		return semel.Consumer{}, err
	}
	call := provider.Call[authorized, capture]{
		Step:    "capture", // the name of the step that this call replaces
		Request: func(p authorized) provider.Request { return provider.Request{Path: "/captures", Body: p} },
		Then:    recordCapture,
	}
	h := call.At(bank).Func()
	return semel.Consumer{Name: "captures", Source: source, Handler: h, Config: inbox.Config{Gates: []*breaker.Breaker{bank.Breaker()}}}, nil
}

// ByInvoiceNumber returns the options for a provider that can be searched by your reference number.
func ByInvoiceNumber(find func(ctx context.Context, number string) (invoice []byte, found bool, err error)) calls.Options {
	return calls.Options{
		AskFirst: true,
		Key:      func(c calls.Call) string { return "R-" + c.MessageID.String() },
		WasItDone: func(ctx context.Context, c calls.Call) ([]byte, calls.Answer, error) {
			invoice, found, err := find(ctx, c.Key)
			if err != nil {
				return nil, calls.Unclear, err
			}
			if !found {
				return nil, calls.No, nil
			}
			return invoice, calls.Yes, nil
		},
	}
}
