package main

import (
	"context"
	_ "embed"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"path"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox/inboxtest"
	"github.com/semel-go/semel/inbox/inboxtest/embedded"
	"github.com/semel-go/semel/transports/webhook"
)

const (
	testToken  = "token-of-the-storefront"
	testSecret = "whsec_dGhpcyBzZWNyZXQgaXMgb25seSBmb3IgdGhlIHRlc3Rz"
)

//go:embed tables.sql
var tables string

func TestCheckout(t *testing.T) {
	t.Parallel()

	shop := newShop(t)
	shop.start(t)
	require.Equal(t, http.StatusUnauthorized, shop.post(t, "wrong-token", "key-1", "good").Code)
	require.Equal(t, http.StatusBadRequest, shop.post(t, testToken, "key-1", "").Code)

	paid := shop.order(t, "key-1", "good")
	require.Equal(t, paid, shop.order(t, "key-1", "good"), "a repeated POST")
	declined := shop.order(t, "key-2", "empty")
	late := shop.order(t, "key-3", "good")
	shop.awaitEvents(t, declined, "order.placed", "order.declined")

	shop.awaitCharge(t, paid)
	shop.webhook(t, "evt_1", paid)
	shop.webhook(t, "evt_1", paid) // a copy
	shop.awaitEvents(t, paid, "order.placed", "order.paid")

	shop.awaitCharge(t, late)
	shop.expire(t, paid, late)
	shop.awaitEvents(t, late, "order.placed", "order.expired")
	shop.webhook(t, "evt_2", late)
	shop.awaitEvents(t, late, "order.placed", "order.expired", "order.refund_due")

	shop.stop()
	require.Equal(t, map[string]int{paid: 1, late: 1}, shop.provider.charges())
	var states string
	var deadLetters int
	require.NoError(t, shop.pool.QueryRow(t.Context(), `
		SELECT string_agg(state, ' ' ORDER BY state), (SELECT count(*) FROM semel.dead_letters) FROM orders`).Scan(&states, &deadLetters))
	require.Equal(t, "declined paid refund_due", states)
	require.Zero(t, deadLetters)
}

// While both consumers are paused, the shop takes orders and webhooks. In a database outage it
// answers 503. Afterwards, each order is charged once.
func TestCheckout_Downtime(t *testing.T) {
	t.Parallel()

	shop := newShop(t)
	resumeCharges, resumePayments := shop.pause(t, "charges"), shop.pause(t, "payments")
	shop.start(t)
	first := shop.order(t, "key-1", "good")
	shop.awaitEvents(t, first, "order.placed")

	shop.unreachable.Store(true)
	shop.pool.Reset()
	require.Equal(t, http.StatusServiceUnavailable, shop.post(t, testToken, "key-2", "good").Code)
	require.Equal(t, http.StatusServiceUnavailable, shop.postWebhook(t, "evt_1", first))
	shop.unreachable.Store(false)
	retryUntil(t, "an accepted order", func() bool { return shop.post(t, testToken, "key-2", "good").Code == http.StatusCreated })
	retryUntil(t, "an accepted webhook", func() bool { return shop.postWebhook(t, "evt_1", first) == http.StatusOK })
	require.Empty(t, shop.provider.charges())

	resumeCharges()
	shop.awaitCharge(t, first)
	second := shop.order(t, "key-2", "good")
	shop.awaitCharge(t, second)
	resumePayments()
	shop.awaitEvents(t, first, "order.placed", "order.paid")
	require.Equal(t, map[string]int{first: 1, second: 1}, shop.provider.charges())
}

// An order expires while the consumer that charges is paused. Its card is not charged afterwards.
func TestCheckout_ExpiredBeforeCharge(t *testing.T) {
	t.Parallel()

	shop := newShop(t)
	resumeCharges := shop.pause(t, "charges")
	shop.start(t)
	expired := shop.order(t, "key-1", "good")
	shop.expire(t, expired)
	shop.awaitEvents(t, expired, "order.placed", "order.expired")

	resumeCharges()
	retryUntil(t, "both events are processed", func() bool {
		var processed int
		require.NoError(t, shop.pool.QueryRow(t.Context(),
			`SELECT count(*) FROM semel.processed WHERE consumer = 'charges'`).Scan(&processed))
		return processed == 2
	})
	require.Empty(t, shop.provider.charges())
}

// testShop is the service, with a database, a Kafka and a provider of its own.
type testShop struct {
	pool     *pgxpool.Pool
	brokers  []string
	mux      *http.ServeMux
	provider *fakeProvider
	stop     func()

	// unreachable makes the new connections of pool fail.
	unreachable atomic.Bool

	reader *kgo.Client
	seen   map[string]bool     // seen has the ids of the events that reader has returned.
	events map[string][]string // events has the types of these events, by order.
}

func newShop(t *testing.T) *testShop {
	t.Helper()
	db := inboxtest.DatabaseOn(t, embedded.URL(t), tables)
	cluster, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.SeedTopics(1, "order"))
	require.NoError(t, err)
	t.Cleanup(cluster.Close)
	reader, err := kgo.NewClient(kgo.SeedBrokers(cluster.ListenAddrs()...), kgo.ConsumeTopics("order"))
	require.NoError(t, err)
	t.Cleanup(reader.Close)
	s := &testShop{
		brokers: cluster.ListenAddrs(), mux: http.NewServeMux(), provider: &fakeProvider{orders: map[string]string{}},
		reader: reader, seen: map[string]bool{}, events: map[string][]string{},
	}
	config := db.Pool.Config()
	config.ConnConfig.DialFunc = func(ctx context.Context, network, addr string) (net.Conn, error) {
		if s.unreachable.Load() {
			return nil, net.ErrClosed
		}
		return new(net.Dialer).DialContext(ctx, network, addr)
	}
	s.pool, err = pgxpool.NewWithConfig(t.Context(), config)
	require.NoError(t, err)
	t.Cleanup(s.pool.Close)
	return s
}

// pause pauses a consumer before its first start. It writes the columns that "semel consumer pause" writes.
func (s *testShop) pause(t *testing.T, consumer string) (resume func()) {
	t.Helper()
	require.NoError(t, dedup.Register(t.Context(), s.pool, consumer))
	_, err := s.pool.Exec(t.Context(), `UPDATE semel.consumers SET paused_at = now() WHERE name = $1`, consumer)
	require.NoError(t, err)
	return func() {
		_, err := s.pool.Exec(t.Context(), `UPDATE semel.consumers SET paused_at = NULL, resumed_at = now() WHERE name = $1`, consumer)
		require.NoError(t, err)
	}
}

func (s *testShop) start(t *testing.T) {
	t.Helper()
	server := httptest.NewServer(s.provider)
	t.Cleanup(server.Close)

	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() {
		err := serve(ctx, s.pool, s.mux, settings{
			listen: "127.0.0.1:0", apiToken: testToken, webhookSecret: testSecret,
			providerURL: server.URL, providerKey: "test", brokers: s.brokers,
		})
		if err != nil {
			t.Error(err)
		}
	})
	s.stop = func() {
		cancel()
		running.Wait()
	}
	t.Cleanup(s.stop)
	require.Eventually(t, func() bool {
		return s.do(httptest.NewRequest(http.MethodGet, "/readyz", nil)).Code == http.StatusOK
	}, time.Minute, 20*time.Millisecond, "the service is not ready")
}

func (s *testShop) do(req *http.Request) *httptest.ResponseRecorder {
	resp := httptest.NewRecorder()
	s.mux.ServeHTTP(resp, req)
	return resp
}

func (s *testShop) post(t *testing.T, token, key, card string) *httptest.ResponseRecorder {
	body := strings.NewReader(fmt.Sprintf(`{"cents": 1000, "card": %q}`, card))
	req := httptest.NewRequestWithContext(t.Context(), http.MethodPost, "/orders", body)
	req.Header.Set("Authorization", "Bearer "+token)
	req.Header.Set("Idempotency-Key", key)
	return s.do(req)
}

// order places an order, and returns its id.
func (s *testShop) order(t *testing.T, key, card string) string {
	t.Helper()
	resp := s.post(t, testToken, key, card)
	require.Equal(t, http.StatusCreated, resp.Code, "%s", resp.Body)
	return path.Base(resp.Header().Get("Location"))
}

// webhook reports a payment, as the provider does.
func (s *testShop) webhook(t *testing.T, id, orderID string) {
	t.Helper()
	require.Equal(t, http.StatusOK, s.postWebhook(t, id, orderID))
}

func (s *testShop) postWebhook(t *testing.T, id, orderID string) (status int) {
	t.Helper()
	body := strings.NewReader(fmt.Sprintf(`{"type": "charge.succeeded", "data": {"order": %q}}`, orderID))
	req := httptest.NewRequestWithContext(t.Context(), http.MethodPost, "/webhooks", body)
	req.Header.Set("Content-Type", "application/json")
	req.Header.Set("Webhook-Id", id)
	require.NoError(t, webhook.StandardWebhooks(testSecret).Sign(req, time.Now()))
	return s.do(req).Code
}

// expire makes the expiry jobs of these orders due now.
func (s *testShop) expire(t *testing.T, orderIDs ...string) {
	t.Helper()
	for _, id := range orderIDs {
		require.NoError(t, pgx.BeginFunc(t.Context(), s.pool, func(tx pgx.Tx) error {
			// A cancelled job must stay cancelled, so only one that is still scheduled is added again.
			if scheduled, err := expiry.Cancel(t.Context(), tx, unpaidOrder{ID: id}); err != nil || !scheduled {
				return err
			}
			_, err := expiry.Add(t.Context(), tx, unpaidOrder{ID: id})
			return err
		}))
	}
}

func (s *testShop) awaitCharge(t *testing.T, orderID string) {
	t.Helper()
	require.Eventually(t, func() bool { return s.provider.charges()[orderID] > 0 }, time.Minute, 20*time.Millisecond, "no charge")
}

// awaitEvents reads Kafka until the order has as many events as want, and compares their types.
func (s *testShop) awaitEvents(t *testing.T, orderID string, want ...string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	for len(s.events[orderID]) < len(want) && ctx.Err() == nil {
		for _, record := range s.reader.PollFetches(ctx).Records() {
			var msg handler.Message
			for _, h := range record.Headers {
				msg.Headers = append(msg.Headers, handler.Header{Name: h.Key, Value: h.Value})
			}
			msg.ReadHeaders()
			var o order
			require.NoError(t, json.Unmarshal(record.Value, &o))
			if !s.seen[msg.ID] { // a relay may publish an event twice
				s.seen[msg.ID], s.events[o.ID] = true, append(s.events[o.ID], msg.Type)
			}
		}
	}
	require.Equal(t, want, s.events[orderID])
}

// fakeProvider charges once for each idempotency key, and declines the card "empty".
// Its first answer is a rate limit. Its second answer is lost, after the charge.
type fakeProvider struct {
	mu       sync.Mutex // guards the fields below
	requests int
	orders   map[string]string // orders has the order of each key that has led to a charge.
}

func (p *fakeProvider) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if r.FormValue("card") == "empty" {
		w.WriteHeader(http.StatusPaymentRequired)
		_, _ = io.WriteString(w, `{"status": "declined"}`)
		return
	}
	p.requests++
	if p.requests == 1 {
		w.Header().Set("Retry-After", "1")
		w.WriteHeader(http.StatusTooManyRequests)
		return
	}
	p.orders[r.Header.Get("Idempotency-Key")] = r.FormValue("order")
	if p.requests == 2 {
		w.WriteHeader(http.StatusGatewayTimeout)
		return
	}
	_, _ = io.WriteString(w, `{"status": "pending"}`)
}

// charges returns the number of charges of each order.
func (p *fakeProvider) charges() map[string]int {
	p.mu.Lock()
	defer p.mu.Unlock()
	counts := map[string]int{}
	for _, orderID := range p.orders {
		counts[orderID]++
	}
	return counts
}

// retryUntil calls succeeds on the test's goroutine until it returns true, for at most a minute.
func retryUntil(t *testing.T, what string, succeeds func() bool) {
	t.Helper()
	for began := time.Now(); !succeeds(); time.Sleep(20 * time.Millisecond) {
		require.Less(t, time.Since(began), time.Minute, "not reached: %s", what)
	}
}
