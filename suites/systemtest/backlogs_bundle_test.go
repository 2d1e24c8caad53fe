package systemtest_test

import (
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"path"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/breaker"
	"github.com/semel-go/semel/breaker/httpbreaker"
	"github.com/semel-go/semel/dedup/calls"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/inboxkit"
)

// troubles holds the two ways in which an account is held.
var troubles = map[string]int{"Limit": http.StatusTooManyRequests, "Outage": http.StatusServiceUnavailable}

// bank is a provider with accounts. The id of a message is "account/number".
type bank struct {
	url string

	// retryAfter is the wait that each answer asks for, in seconds.
	retryAfter atomic.Int64

	mu       sync.Mutex // guards the fields below
	status   func(id string) int
	requests map[string]int
}

// newBank answers the ids that begin with prefix with status. A 429 asks for the shortest wait.
func newBank(t *testing.T, prefix string, status int) *bank {
	t.Helper()
	p := &bank{requests: map[string]int{}}
	p.answer(func(id string) int {
		if strings.HasPrefix(id, prefix) {
			return status
		}
		return http.StatusOK
	})
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		p.mu.Lock()
		defer p.mu.Unlock()
		id := r.URL.Path[1:]
		p.requests[id]++
		w.Header().Set("Retry-After", fmt.Sprint(p.retryAfter.Load()))
		w.WriteHeader(p.status(id))
	}))
	t.Cleanup(server.Close)
	p.url = server.URL
	return p
}

// answer sets the function that the bank calls with its lock held.
func (p *bank) answer(status func(id string) int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.status = status
}

func (p *bank) recovers() { p.answer(func(string) int { return http.StatusOK }) }

func (p *bank) seen() (messages, requests int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, n := range p.requests {
		requests += n
	}
	return len(p.requests), requests
}

// payer returns a handler that calls a bank through the ledger, with a breaker for each account.
func payer(pool *pgxpool.Pool, schema, url string, options calls.Options) (handler.Func, error) {
	logger := slog.New(slog.DiscardHandler)
	client := httpbreaker.New(httpbreaker.Config{
		Logger: logger, Base: &http.Transport{DisableKeepAlives: true},
		Name:    func(r *http.Request) string { return path.Dir(r.URL.Path[1:]) },
		Breaker: breaker.Config{OpenFor: 50 * time.Millisecond, OpenMax: 100 * time.Millisecond},
	}).Client()
	ledger, err := calls.New(pool, calls.Config{Schema: schema, Logger: logger, Grace: 500 * time.Millisecond})
	return prepared(func(ctx context.Context, msg *handler.Message) error {
		_, err := ledger.Do(ctx, msg, "pay", func(ctx context.Context, key string) ([]byte, error) {
			req, err := http.NewRequestWithContext(ctx, http.MethodPost, url+"/"+msg.ID, http.NoBody)
			if err != nil {
				return nil, err
			}
			req.Header.Set("Idempotency-Key", key)
			resp, err := client.Do(req)
			if err != nil {
				return nil, err
			}
			defer func() { _ = resp.Body.Close() }()
			return nil, httpbreaker.Check(resp)
		}, options)
		return err
	}), err
}

func (b *testBundle) payer(t *testing.T, p *bank) handler.Func {
	t.Helper()
	h, err := payer(b.Pool, b.Schema, p.url, calls.Options{KeyTTL: time.Hour})
	require.NoError(t, err)
	return h
}

// payments returns n messages of an account, spread over so many keys.
func payments(account string, n, keys int) []*handler.Message {
	msgs := invoices(n)
	for i, msg := range msgs {
		msg.ID = fmt.Sprintf("%s/%03d", account, i)
		if keys > 0 {
			msg.Key = fmt.Append(nil, account, i%keys)
		}
	}
	return msgs
}

// storeAndWork stores messages, and then starts a worker.
func (b *testBundle) storeAndWork(t *testing.T, h handler.Func, cfg inbox.Config, msgs ...*handler.Message) (in *inbox.Inbox, stop func()) {
	t.Helper()
	in = b.inbox(t, b.Pool, h, cfg)
	_, err := in.StoreAll(t.Context(), msgs)
	require.NoError(t, err)
	return in, inboxkit.Works(t, in)
}

// awaitRows waits until n rows of the inbox meet a condition.
func (b *testBundle) awaitRows(t *testing.T, n int, condition string) {
	t.Helper()
	testkit.AwaitCount(t, "rows with "+condition, n, func() int {
		var found int
		require.NoError(t, b.Pool.QueryRow(t.Context(), `SELECT count(*) FROM inbox_messages WHERE `+condition).Scan(&found))
		return found
	})
}

// requireAllInOrder waits for the effects of keyed messages.
func (b *testBundle) requireAllInOrder(t *testing.T, sent []*handler.Message) {
	t.Helper()
	b.awaitEffects(t, len(sent))
	b.requireOneEffectEach(t, ids(sent))
	b.requireOrder(t, sent)
}
