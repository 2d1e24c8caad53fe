package backlogmodel_test

import (
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/breaker"
	"github.com/semel-go/semel/breaker/httpbreaker"
	"github.com/semel-go/semel/dedup/calls"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/testkit/inboxkit"
)

// hold is the wait that a 429 asks for, and the time for which a breaker stays open.
// It is a tenth of the default OpenFor.
const hold = 200 * time.Millisecond

// payment is the payload of each message.
type payment struct{ Account int }

func (payment) Validate() error { return nil }

// payer makes the requests of one replica.
type payer struct {
	history history
	client  *http.Client
	ledger  *calls.Ledger
}

// newHandler returns the handler of one replica, with breakers of its own.
func newHandler(h history, base http.RoundTripper, ledger *calls.Ledger) handler.Func {
	transport := httpbreaker.New(httpbreaker.Config{
		Base: base, RequestTimeout: hold, Logger: slog.New(slog.DiscardHandler),
		Name:    func(r *http.Request) string { return r.URL.Host + r.URL.Path },
		Breaker: breaker.Config{OpenFor: hold, OpenMax: hold, RefusedFor: hold},
		Budget:  breaker.BudgetConfig{PerSecond: 100}, // scaled like hold
		RateLimit: func(resp *http.Response) (time.Duration, bool) {
			return hold, resp.StatusCode == http.StatusTooManyRequests
		},
	})
	p := payer{history: h, client: transport.Client(), ledger: ledger}
	if h.Prepared {
		return handler.Prepared(
			func(ctx context.Context, value payment, msg *handler.Message) (bool, error) {
				return true, p.pay(ctx, value, msg)
			},
			func(ctx context.Context, tx pgx.Tx, _ payment, _ bool, msg *handler.Message) error {
				return inboxkit.Effect(ctx, tx, msg)
			})
	}
	return handler.Validated(func(ctx context.Context, tx pgx.Tx, value payment, msg *handler.Message) error {
		if err := p.pay(ctx, value, msg); err != nil {
			return err
		}
		return inboxkit.Effect(ctx, tx, msg)
	})
}

func (p payer) pay(ctx context.Context, value payment, msg *handler.Message) error {
	if p.history.SendsMail {
		if _, err := p.post(ctx, "http://"+mailHost, msg); err != nil {
			return err
		}
	}
	if !p.history.Ledger {
		return p.charge(ctx, value, msg)
	}
	_, err := p.ledger.Do(ctx, msg, "charge", func(ctx context.Context, _ string) ([]byte, error) {
		return nil, p.charge(ctx, value, msg)
	}, calls.Options{KeyTTL: time.Hour})
	return err
}

// charge is the provider's client library.
func (p payer) charge(ctx context.Context, value payment, msg *handler.Message) error {
	url := fmt.Sprintf("http://%s/%d", bankHost, value.Account)
	status, err := p.post(ctx, url, msg)
	for p.history.Client == repeats && status == http.StatusTooManyRequests && ctx.Err() == nil {
		time.Sleep(hold / 2) // the client's own backoff, which knows nothing of the hold
		status, err = p.post(ctx, url, msg)
	}
	switch {
	case err == nil:
		return nil
	case p.history.Client == wraps:
		return fmt.Errorf("charge: %w", err)
	default:
		return fmt.Errorf("charge: %v", err) //nolint:errorlint // this client loses the cause on purpose
	}
}

func (p payer) post(ctx context.Context, url string, msg *handler.Message) (status int, err error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, url, http.NoBody)
	if err != nil {
		return 0, err
	}
	req.Header.Set(keyHeader, string(msg.Key))
	req.Header.Set(messageHeader, msg.ID)
	resp, err := p.client.Do(req)
	if err != nil {
		return 0, err
	}
	defer func() { _ = resp.Body.Close() }()
	return resp.StatusCode, httpbreaker.Check(resp)
}
