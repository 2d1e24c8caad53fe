package semel_test

import (
	"cmp"
	"context"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/faultproxy"
	"github.com/semel-go/semel/internal/testkit/pgtest"
	"github.com/semel-go/semel/outbox"
	"github.com/semel-go/semel/transports/webhook"
)

const (
	// defaultConns is the size of pgx's default pool on a machine with up to four cores.
	defaultConns = 4

	payments = "payments"
	secret   = "whsec_c2VtZWwgdGVzdCBzZWNyZXQgb2YgMzIgYnl0ZXMgISE="
)

// testBundle is a service with the consumer payments, whose handler writes an event, and a relay.
type testBundle struct {
	db     *pgtest.DB
	pool   *pgxpool.Pool // pool is the service's.
	broker *broker
	log    *testkit.Log
	cfg    semel.Config
}

func setup(t *testing.T) *testBundle {
	t.Helper()
	return setupOn(t, pgtest.New(t))
}

// setupOn sets a timeout so long that no test can pass by waiting for it.
func setupOn(t *testing.T, db *pgtest.DB) *testBundle {
	t.Helper()
	b := &testBundle{db: db, pool: db.NewPool(t, defaultConns), broker: &broker{}, log: &testkit.Log{}}
	b.cfg = semel.Config{
		Consumers:       []semel.Consumer{b.consumer(payments, b.writeEvent)},
		Relays:          []semel.Relay{{Publisher: b.broker, Config: outbox.RelayConfig{Schema: db.Schema}}},
		ShutdownTimeout: time.Hour,
		Logger:          b.log.Logger(slog.LevelInfo),
	}
	t.Cleanup(func() {
		if t.Failed() {
			t.Log(b.log.String())
		}
	})
	return b
}

func (b *testBundle) consumer(name string, h handler.Func) semel.Consumer {
	return semel.Consumer{Name: name, Handler: h, Config: inbox.Config{Schema: b.db.Schema}}
}

// writeEvent is a handler. Its event has the message's id as its payload, and the key as its aggregate.
func (b *testBundle) writeEvent(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
	aggregate := b.db.Schema + "/" + cmp.Or(string(msg.Key), msg.ID)
	return outbox.NewWriter(b.db.Schema).Write(ctx, tx, outbox.Event{AggregateType: "order", AggregateID: aggregate, Type: "paid", Payload: []byte(msg.ID)})
}

// writeEventAtShutdown is writeEvent for messages that must still be unhandled when the shutdown begins.
func (b *testBundle) writeEventAtShutdown(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
	if err := testkit.Poll(ctx, "the shutdown", b.isShuttingDown); err != nil {
		return err
	}
	return b.writeEvent(ctx, tx, msg)
}

func (b *testBundle) isShuttingDown() bool { return b.log.Has("service is shutting down") }

// connect replaces the service's pool with one whose settings change has edited.
func (b *testBundle) connect(t *testing.T, change func(*pgxpool.Config)) {
	t.Helper()
	config := b.pool.Config()
	change(config)
	pool, err := pgxpool.NewWithConfig(context.Background(), config)
	require.NoError(t, err)
	t.Cleanup(pool.Close)
	b.pool = pool
}

// throughProxy leads the service's connections through a proxy.
func (b *testBundle) throughProxy(t *testing.T) *faultproxy.Proxy {
	t.Helper()
	server := b.pool.Config().ConnConfig
	proxy := faultproxy.New(t, net.JoinHostPort(server.Host, strconv.Itoa(int(server.Port))))
	b.connect(t, func(config *pgxpool.Config) {
		config.ConnConfig.DialFunc = func(ctx context.Context, _, _ string) (net.Conn, error) {
			return (&net.Dialer{}).DialContext(ctx, "tcp", proxy.Addr())
		}
	})
	return proxy
}

func (b *testBundle) count(t *testing.T, from string) (n int) {
	t.Helper()
	require.NoError(t, b.db.Pool.QueryRow(t.Context(), "SELECT count(*) FROM "+from).Scan(&n))
	return n
}

func (b *testBundle) newService(t *testing.T) *semel.Service {
	t.Helper()
	service, err := semel.New(b.pool, b.cfg)
	require.NoError(t, err)
	return service
}

// running is a service whose Run was called.
type running struct {
	*semel.Service
	cancel context.CancelFunc
	done   chan struct{}
	err    error
}

func run(t *testing.T, service *semel.Service, tasks ...func(context.Context) error) *running {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	r := &running{Service: service, cancel: cancel, done: make(chan struct{})}
	go func() {
		defer close(r.done)
		r.err = service.Run(ctx, tasks...)
	}()
	t.Cleanup(func() { _ = r.stop(t) })
	return r
}

// start runs the service and waits until it is ready.
func (b *testBundle) start(t *testing.T, tasks ...func(context.Context) error) *running {
	t.Helper()
	r := run(t, b.newService(t), tasks...)
	r.awaitReady(t)
	return r
}

func (r *running) awaitReady(t *testing.T) {
	t.Helper()
	testkit.Await(t, "a ready service", func() bool {
		if r.hasEnded() {
			t.Fatalf("Run has returned %v", r.err)
		}
		return status(r.ServeReady) == http.StatusOK
	})
}

func (r *running) hasEnded() bool {
	select {
	case <-r.done:
		return true
	default:
		return false
	}
}

func (r *running) wait(t *testing.T) error {
	t.Helper()
	testkit.Await(t, "the end of Run", r.hasEnded)
	return r.err
}

func (r *running) stop(t *testing.T) error {
	t.Helper()
	r.cancel()
	return r.wait(t)
}

// store stores one message of the key for each id.
func (r *running) store(t *testing.T, key string, ids ...string) {
	t.Helper()
	for _, id := range ids {
		_, err := r.Inbox(payments).Store(t.Context(), &handler.Message{ID: id, Key: []byte(key)})
		require.NoError(t, err)
	}
}

func status(serve http.HandlerFunc) int {
	w := httptest.NewRecorder()
	serve(w, httptest.NewRequest(http.MethodGet, "/", nil))
	return w.Code
}

func numbered(prefix string, n int) (ids []string) {
	for i := range n {
		ids = append(ids, prefix+strconv.Itoa(i))
	}
	return ids
}

// site is a server of a service, on a free port.
type site struct {
	*http.ServeMux
	server  *http.Server
	address atomic.Pointer[string]
}

func (b *testBundle) addSite() *site {
	s := &site{ServeMux: http.NewServeMux()}
	s.server = &http.Server{Addr: "127.0.0.1:0", Handler: s.ServeMux, BaseContext: func(l net.Listener) context.Context {
		s.address.Store(new(l.Addr().String()))
		return context.Background()
	}}
	b.cfg.Servers = append(b.cfg.Servers, s.server)
	return s
}

// route adds the probes, and a webhook for the consumer payments.
func (s *site) route(t *testing.T, service *semel.Service) {
	t.Helper()
	hook, err := webhook.NewHandler(service.Inbox(payments), webhook.StandardWebhooks(secret),
		webhook.Config{Timeout: testkit.Timeout, Logger: slog.New(slog.DiscardHandler)})
	require.NoError(t, err)
	s.Handle("/hook", hook)
	s.HandleFunc("/ready", service.ServeReady)
	s.HandleFunc("/live", service.ServeLive)
}

func (s *site) awaitAddress(t *testing.T) string {
	t.Helper()
	testkit.Await(t, "a listening server", func() bool { return s.address.Load() != nil })
	return *s.address.Load()
}

func (s *site) get(t *testing.T, path string) int {
	t.Helper()
	req, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+s.awaitAddress(t)+path, nil)
	require.NoError(t, err)
	return send(t, req)
}

// post sends a signed webhook.
func (s *site) post(t *testing.T, id string) int {
	t.Helper()
	req, err := http.NewRequestWithContext(t.Context(), http.MethodPost, "http://"+s.awaitAddress(t)+"/hook", strings.NewReader(`{"type": "paid"}`))
	require.NoError(t, err)
	req.Header.Set("Content-Type", "application/json")
	req.Header.Set("Webhook-Id", id)
	require.NoError(t, webhook.StandardWebhooks(secret).Sign(req, time.Now()))
	return send(t, req)
}

func send(t *testing.T, req *http.Request) int {
	t.Helper()
	req.Close = true
	resp, err := http.DefaultClient.Do(req)
	require.NoError(t, err)
	require.NoError(t, resp.Body.Close())
	return resp.StatusCode
}

// broker is a publisher that records payloads.
type broker struct {
	// answer, if set, may refuse a message.
	answer func(ctx context.Context, payload string) error

	mu        sync.Mutex // guards the fields below
	confirmed []string
	closes    int
}

func (b *broker) Publish(ctx context.Context, msgs []*handler.Message) []error {
	errs := make([]error, len(msgs))
	for i, msg := range msgs {
		if b.answer != nil {
			errs[i] = b.answer(ctx, string(msg.Payload))
		}
		b.mu.Lock()
		if errs[i] == nil && b.closes == 0 {
			b.confirmed = append(b.confirmed, string(msg.Payload))
		}
		b.mu.Unlock()
	}
	return errs
}

func (b *broker) Close(context.Context) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.closes++
	return nil
}

// payloads returns those that were confirmed before Close.
func (b *broker) payloads() []string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return slices.Clone(b.confirmed)
}

func (b *broker) closed() int {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.closes
}
