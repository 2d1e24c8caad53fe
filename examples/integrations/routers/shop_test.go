package routers_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/idempotency"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/faultproxy"
	"github.com/semel-go/semel/internal/testkit/pgtest"
)

// shop is an API under one framework. Its route is POST /orders/:action.
type shop struct {
	db     *pgtest.DB
	proxy  *faultproxy.Proxy
	server *httptest.Server
	log    testkit.Log

	// logged receives the status that the framework's logger sees. It has room for one request.
	logged chan int

	// hasRun is set by the first call of finish.
	hasRun atomic.Bool
}

func openShop(t *testing.T, newRouter func(*testing.T, *shop) http.Handler) *shop {
	t.Helper()
	s := &shop{db: pgtest.New(t), logged: make(chan int, 1)}
	_, err := s.db.Pool.Exec(t.Context(), `
		CREATE TABLE orders (n bigint GENERATED ALWAYS AS IDENTITY, item text);
		CREATE TABLE seats (n int UNIQUE DEFERRABLE INITIALLY DEFERRED)`)
	require.NoError(t, err)
	s.server = httptest.NewServer(newRouter(t, s))
	t.Cleanup(s.server.Close)
	return s
}

// keys returns keys that reach the database through the shop's proxy.
func (s *shop) keys(t *testing.T, scope func(*http.Request) string) *idempotency.Keys {
	t.Helper()
	config, err := pgxpool.ParseConfig(s.db.URL)
	require.NoError(t, err)
	s.proxy = faultproxy.New(t, net.JoinHostPort(config.ConnConfig.Host, fmt.Sprint(config.ConnConfig.Port)))
	config.ConnConfig.DialFunc = func(ctx context.Context, _, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "tcp", s.proxy.Addr())
	}
	pool, err := pgxpool.NewWithConfig(t.Context(), config)
	require.NoError(t, err)
	t.Cleanup(pool.Close)
	keys, err := idempotency.New(pool, "shop", idempotency.Config{Scope: scope, Schema: s.db.Schema, Logger: s.log.Logger(slog.LevelInfo)})
	require.NoError(t, err)
	return keys
}

type order struct {
	N    int    `json:"n"`
	Item string `form:"item" json:"item"`
}

func (o *order) insert(ctx context.Context, tx pgx.Tx) error {
	return tx.QueryRow(ctx, `INSERT INTO orders (item) VALUES ($1) RETURNING n`, o.Item).Scan(&o.N)
}

// finish ends a handler that has written its response. Its first call meets the fault that action names.
func (s *shop) finish(ctx context.Context, tx pgx.Tx, action string) (err error) {
	if s.hasRun.Swap(true) {
		return nil
	}
	switch action {
	case "error":
		err = errors.New("a bug")
	case "panic":
		panic("a bug")
	case "commit":
		_, err = tx.Exec(ctx, `INSERT INTO seats VALUES (1), (1)`)
	case "collide":
		_, err = tx.Exec(ctx, `DO 'BEGIN RAISE serialization_failure; END'`)
	case "cut":
		s.proxy.Cut()
	}
	return err
}

func (s *shop) count(t *testing.T, from string) (n int) {
	t.Helper()
	require.NoError(t, s.db.Pool.QueryRow(t.Context(), `SELECT count(*) FROM `+from).Scan(&n))
	return n
}

type answer struct {
	status int
	header http.Header
	body   string
}

// post sends JSON or a form, always with the same key. The framework's logger must see the client's status.
func (s *shop) post(t *testing.T, user, action, body string) answer {
	t.Helper()
	r, err := http.NewRequestWithContext(t.Context(), http.MethodPost, s.server.URL+"/orders/"+action, strings.NewReader(body))
	require.NoError(t, err)
	r.Header = http.Header{"Idempotency-Key": {"k"}, "Cookie": {"_csrf=t"}, "Content-Type": {"application/x-www-form-urlencoded"}}
	if strings.HasPrefix(body, "{") {
		r.Header.Set("Content-Type", "application/json")
		r.Header.Set("Token", "t")
	}
	r.SetBasicAuth(user, "secret")
	resp, err := s.server.Client().Transport.RoundTrip(r) // follows no redirect
	require.NoError(t, err)
	defer func() { _ = resp.Body.Close() }()
	text, err := io.ReadAll(resp.Body)
	require.NoError(t, err)
	require.Equal(t, resp.StatusCode, <-s.logged)
	return answer{resp.StatusCode, resp.Header, string(text)}
}
