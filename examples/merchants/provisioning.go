package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
)

// callTimeout bounds a call to the configuration API.
const callTimeout = 2 * time.Second

// runProvisioning is the consumer that configures each approved merchant
// through an external API.
//
// The call is not part of the transaction. It is repeated if the response is
// lost or the process dies before the commit. The merchant ID as idempotency
// key makes repeats harmless, so the call needs no ledger.
func runProvisioning(ctx context.Context, c childConfig) error {
	client := &http.Client{Timeout: callTimeout}
	prepare := func(ctx context.Context, e approved, _ *handler.Message) (struct{}, error) {
		return struct{}{}, configure(ctx, client, c.API, e)
	}
	return consume(ctx, c, provisioning, inbox.Config{HandlerTimeout: 2 * callTimeout}, handler.Prepared(prepare, recordProvisioned))
}

// Validate runs before the call, so an invalid event never reaches the API.
func (e approved) Validate() error {
	if e.MerchantID == "" {
		return errors.New("the event has no merchant_id")
	}
	return nil
}

// configure requests a merchant's configuration. It runs before the
// transaction, so no database connection waits for the API.
func configure(ctx context.Context, client *http.Client, api string, e approved) error {
	body, err := json.Marshal(configuration{MerchantID: e.MerchantID})
	if err != nil {
		return err
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, api+"/configurations", bytes.NewReader(body))
	if err != nil {
		return err
	}
	req.Header.Set("Idempotency-Key", e.MerchantID)
	resp, err := client.Do(req)
	if err != nil {
		return fmt.Errorf("configure merchant %q: %w", e.MerchantID, err)
	}
	defer resp.Body.Close()                                      //nolint:errcheck // it was only read
	_, _ = io.Copy(io.Discard, io.LimitReader(resp.Body, 1<<16)) // so that the connection can be used again
	switch {
	case resp.StatusCode < 300:
		return nil
	case resp.StatusCode == http.StatusBadRequest, resp.StatusCode == http.StatusUnprocessableEntity:
		return handler.Permanent(fmt.Errorf("configure merchant %q: API rejected the request with %s", e.MerchantID, resp.Status))
	default: // also an expired key or a rate limit, which is no fault of this message
		return fmt.Errorf("configure merchant %q: API returned %s", e.MerchantID, resp.Status)
	}
}

// recordProvisioned records that a merchant is configured.
func recordProvisioned(ctx context.Context, tx pgx.Tx, e approved, _ struct{}, msg *handler.Message) error {
	_, err := tx.Exec(ctx, `INSERT INTO provisioned (merchant_id, message) VALUES ($1, $2)`, e.MerchantID, msg.ID)
	return err
}
