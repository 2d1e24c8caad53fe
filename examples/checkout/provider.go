package main

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/breaker/httpbreaker"
	"github.com/semel-go/semel/handler"
)

type provider struct {
	url, apiKey string
	client      *http.Client
}

// charge runs outside any transaction. The ledger supplies the key.
func (p provider) charge(ctx context.Context, key string, o order) ([]byte, error) {
	form := url.Values{"order": {o.ID}, "cents": {fmt.Sprint(o.Cents)}, "card": {o.Card}}
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, p.url+"/charges", strings.NewReader(form.Encode()))
	if err != nil {
		return nil, err
	}
	req.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	req.Header.Set("Authorization", "Bearer "+p.apiKey)
	req.Header.Set("Idempotency-Key", key)
	resp, err := p.client.Do(req)
	if err != nil {
		return nil, err
	}
	err = httpbreaker.Check(resp) // turns a failed status into an error
	if refusal, ok := errors.AsType[*httpbreaker.StatusError](err); ok && refusal.StatusCode == http.StatusPaymentRequired {
		return []byte("declined"), nil
	}
	if err != nil {
		return nil, err
	}
	defer func() { _ = resp.Body.Close() }()
	return []byte("accepted"), nil
}

// recordCharge gets the result of charge, in the message's transaction.
func recordCharge(ctx context.Context, tx pgx.Tx, o order, result []byte, _ *handler.Message) error {
	if string(result) == "declined" {
		return move(ctx, tx, o.ID, "unpaid", "declined")
	}
	return nil // a webhook will report the payment
}
