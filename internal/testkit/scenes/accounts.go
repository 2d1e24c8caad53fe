package scenes

import (
	"context"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strconv"
	"sync/atomic"
	"testing"

	"github.com/semel-go/semel/breaker/httpbreaker"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/pgtest"
)

// A [Provider] never limits FreeAccount. LimitedAccount is one of the others.
const (
	FreeAccount    = "acct_1"
	LimitedAccount = "acct_7"
)

// Provider is an HTTP server with a rate limit, and its client with a breaker for each account.
// It is safe for concurrent use.
type Provider struct {
	// RetryAfter is the wait in seconds with which it refuses requests. At 0 it accepts all.
	RetryAfter atomic.Int64

	// Status, if it is not 0, is the answer to every request that the rate limit lets through.
	Status atomic.Int64

	url    string
	client *http.Client
}

// NewProvider returns a provider that asks for waits of 2 minutes. It runs until the test ends.
func NewProvider(t *testing.T, cfg httpbreaker.Config) *Provider {
	t.Helper()
	account := func(r *http.Request) string { return r.Header.Get("Account") }
	p := &Provider{}
	p.RetryAfter.Store(120)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if wait := p.RetryAfter.Load(); wait > 0 && account(r) != FreeAccount {
			w.Header().Set("Retry-After", strconv.FormatInt(wait, 10))
			w.WriteHeader(http.StatusTooManyRequests)
		} else if status := p.Status.Load(); status != 0 {
			w.WriteHeader(int(status))
		}
	}))
	t.Cleanup(server.Close)
	cfg.Name, cfg.Logger = account, slog.New(slog.DiscardHandler)
	p.url, p.client = server.URL, httpbreaker.New(cfg).Client()
	return p
}

// Consumer returns the consumer [Consumer], which makes a call for the account in each message's Source.
func (p *Provider) Consumer(t *testing.T, db *pgtest.DB, cfg inbox.Config) *inbox.Inbox {
	t.Helper()
	cfg.Prepare = p.call
	return NewInbox(t, db, cfg, func(*handler.Message) error { return nil })
}

func (p *Provider) call(ctx context.Context, msg *handler.Message) error {
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, p.url, http.NoBody)
	if err != nil {
		return err
	}
	req.Header.Set("Account", msg.Source)
	resp, err := p.client.Do(req)
	if err != nil {
		return err
	}
	defer func() { _ = resp.Body.Close() }()
	return httpbreaker.Check(resp)
}

// HoldOrders delivers 12 orders of [LimitedAccount] and 3 of [FreeAccount]. The 11th and 12th have the
// key of the first. It returns when the 12 wait in the inbox, and the others are handled.
func HoldOrders(t *testing.T, db *pgtest.DB, in *inbox.Inbox) {
	t.Helper()
	msgs := Orders(15)
	for i, msg := range msgs {
		msg.Source = LimitedAccount
		if i >= 12 {
			msg.Source = FreeAccount
		}
	}
	msgs[10].Key, msgs[11].Key = msgs[0].Key, msgs[0].Key
	Deliver(t, in, msgs...)
	testkit.Await(t, "only held messages", func() bool {
		return count(t, db, `SELECT count(*) FROM inbox_messages WHERE ready_at < now() + interval '30 min'`) == 0
	})
}

// OneLimitedAccount is a Strict consumer whose provider has limited one account for 2 hours.
func OneLimitedAccount(t *testing.T, db *pgtest.DB) {
	t.Helper()
	HoldOrders(t, db, NewProvider(t, httpbreaker.Config{}).Consumer(t, db, inbox.Config{Ordering: inbox.Strict}))
	exec(t, db, `UPDATE inbox_messages SET stored_at = stored_at - interval '2 h', waits_since = waits_since - interval '2 h'`)
}
