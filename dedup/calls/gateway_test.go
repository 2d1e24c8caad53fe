package calls_test

import (
	"context"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/breaker"
	"github.com/semel-go/semel/breaker/httpbreaker"
	"github.com/semel-go/semel/dedup/calls"
	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit"
)

// reply is an answer of a gateway. The zero value closes the connection instead.
type reply struct {
	status   int
	body     string
	replayed bool
}

// gateway is a payment provider over HTTP that charges once for each key.
type gateway struct {
	url     string
	client  *http.Client
	breaker *breaker.Breaker

	mu   sync.Mutex // guards keys
	keys map[string]bool
}

// newGateway answers a new key with first, and a known key with repeat.
func newGateway(t *testing.T, first, repeat reply) *gateway {
	t.Helper()
	g := &gateway{keys: map[string]bool{}}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		key, answer := r.Header.Get("Idempotency-Key"), first
		if key == "" {
			return
		}
		g.mu.Lock()
		defer g.mu.Unlock()
		if g.keys[key] {
			answer = repeat
		}
		g.keys[key] = true
		if answer.status == 0 {
			panic(http.ErrAbortHandler)
		}
		if answer.replayed {
			w.Header().Set("Idempotent-Replayed", "true")
		}
		w.WriteHeader(answer.status)
		_, _ = io.WriteString(w, answer.body)
	}))
	t.Cleanup(server.Close)
	transport := httpbreaker.New(httpbreaker.Config{
		Breaker: breaker.Config{OpenFor: 1, OpenMax: 1, RefusedFor: 1}, // every call may be a trial
		Logger:  slog.New(slog.DiscardHandler),
	})
	g.url, g.client, g.breaker = server.URL, transport.Client(), transport.Breaker(server.Listener.Addr().String())
	t.Cleanup(func() { g.client.CloseIdleConnections() })
	return g
}

func (g *gateway) charge(ctx context.Context, key string) ([]byte, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, g.url, strings.NewReader("{}"))
	if err != nil {
		return nil, err
	}
	req.Header.Set("Idempotency-Key", key)
	req.Header.Set("X-Request-Id", key) // must not count as a second request
	resp, err := g.client.Do(req)
	if err != nil {
		return nil, err
	}
	defer func() { _ = resp.Body.Close() }()
	if resp.StatusCode == http.StatusConflict {
		return nil, handler.InFlight(httpbreaker.Check(resp))
	}
	return nil, httpbreaker.Check(resp)
}

func (g *gateway) charges() int {
	g.mu.Lock()
	defer g.mu.Unlock()
	return len(g.keys)
}

// workUntilDead runs a worker until the message is a dead letter. Each run of Prepare
// ages the call by tick.
func (b *testBundle) workUntilDead(t *testing.T, call calls.Func, o calls.Options, tick time.Duration) (*inbox.Inbox, dlq.Letter) {
	t.Helper()
	in, err := inbox.New(b.Pool, consumer, func(context.Context, pgx.Tx, *handler.Message) error { return nil }, inbox.Config{
		Schema: b.Schema, Logger: slog.New(slog.DiscardHandler),
		QuickDelay: time.Millisecond, QuickMaxDelay: time.Millisecond,
		Retry: inbox.Retry{Attempts: 5, Delay: time.Millisecond, MaxDelay: time.Millisecond},
		Prepare: func(ctx context.Context, msg *handler.Message) error {
			b.age(t, tick)
			_, err := b.ledger.Do(ctx, msg, step, call, o)
			return err
		},
	})
	require.NoError(t, err)
	_, err = in.Store(t.Context(), b.msg)
	require.NoError(t, err)
	ctx, stop := context.WithCancel(t.Context())
	done := make(chan error, 1)
	go func() { done <- in.Work(ctx) }()
	defer func() {
		stop()
		require.NoError(t, <-done)
	}()
	var letters []dlq.Letter
	testkit.Await(t, "a dead letter for the operator", func() bool {
		letters, err = dlq.NewStore(b.Schema).List(t.Context(), b.Pool, dlq.Filter{})
		return err != nil || len(letters) > 0
	})
	require.NoError(t, err)
	return in, letters[0]
}
