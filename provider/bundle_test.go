package provider_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/dedup/calls"
	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/tables/callstore"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/inboxkit"
	"github.com/semel-go/semel/provider"
)

func TestMain(m *testing.M) { testkit.VerifyTestMain(m) }

type bill struct {
	Invoice string `json:"invoice"`
	Cents   int64  `json:"cents"`
}

type payment struct {
	ID     string `json:"id"`
	Status string `json:"status"`
}

func (p payment) Declined() bool { return p.Status == "declined" }

const (
	billJSON     = `{"invoice":"INV-1","cents":100}`
	paidJSON     = `{"id":"pay_1","status":"paid"}`
	declinedJSON = `{"id":"pay_1","status":"declined"}`

	// paidEffect, declinedEffect and foundEffect are the effects of the results above, and of answering.
	paidEffect     = "{pay_1 paid}"
	declinedEffect = "{pay_1 declined}"
	foundEffect    = "{pay_1 found}"
)

var (
	paid        = reply{status: http.StatusOK, body: paidJSON}
	unavailable = reply{status: http.StatusServiceUnavailable}
	lost        = reply{}

	errLater = errors.New("try again later")
)

func withKeys() provider.Config {
	return provider.Config{KeyHeader: "Idempotency-Key", Calls: calls.Options{KeyTTL: time.Hour}}
}

func withoutKeys() provider.Config {
	return provider.Config{Calls: calls.Options{KeyTTL: calls.NoKeys}}
}

// reply is a response of the mock. Without a status, the mock closes the connection instead.
type reply struct {
	status int
	body   string
	header http.Header
}

func ok(body string) reply { return reply{status: http.StatusOK, body: body} }

// received is a request that the mock has read.
type received struct {
	method, uri, body string
	header            http.Header
}

// testBundle has a database, and a mock that sends its replies in turn and then repeats the last.
type testBundle struct {
	*inboxkit.Bundle
	server *httptest.Server

	// crashes makes the ledger panic after a request, so that it records no outcome.
	crashes atomic.Bool

	// keepsDeadline is off by default. Each attempt then finds the deadline of the one before in the past.
	keepsDeadline atomic.Bool

	mu       sync.Mutex // guards the fields below
	replies  []reply
	received []received
}

func setup(t *testing.T, replies ...reply) *testBundle {
	t.Helper()
	b := &testBundle{Bundle: inboxkit.SetupQuiet(t), replies: replies}
	b.server = serve(t, b)
	return b
}

func serve(t *testing.T, h http.Handler) *httptest.Server {
	t.Helper()
	server := httptest.NewServer(h)
	t.Cleanup(server.Close)
	return server
}

func (b *testBundle) ServeHTTP(w http.ResponseWriter, req *http.Request) {
	body, _ := io.ReadAll(req.Body)
	b.mu.Lock()
	r := b.replies[min(len(b.received), len(b.replies)-1)]
	b.received = append(b.received, received{req.Method, req.RequestURI, string(body), req.Header})
	b.mu.Unlock()
	if r.status == 0 {
		panic(http.ErrAbortHandler)
	}
	for name, values := range r.header {
		w.Header()[name] = values
	}
	w.WriteHeader(r.status)
	_, _ = io.WriteString(w, r.body)
}

func (b *testBundle) requests() []received {
	b.mu.Lock()
	defer b.mu.Unlock()
	return slices.Clone(b.received)
}

// keys returns the distinct idempotency keys that the mock has received.
func (b *testBundle) keys() (keys []string) {
	for _, r := range b.requests() {
		if key := r.header.Get("Idempotency-Key"); key != "" && !slices.Contains(keys, key) {
			keys = append(keys, key)
		}
	}
	return keys
}

func (b *testBundle) ledgerConfig() calls.Config {
	return calls.Config{Schema: b.Schema, Logger: slog.New(slog.DiscardHandler), Trace: func(ctx context.Context, p calls.Point, _ calls.Call) {
		if p == calls.AfterAnswer && b.crashes.Load() {
			panic("the process crashes")
		}
		if p == calls.BeforeIntent && !b.keepsDeadline.Load() {
			_, _ = b.Pool.Exec(ctx, `UPDATE calls SET deadline = now() - interval '1 second' WHERE deadline IS NOT NULL AND lease_owner IS NULL`)
		}
	}}
}

// provider returns the provider of a new process. Without a URL and a Name, it calls the mock.
func (b *testBundle) provider(t *testing.T, cfg provider.Config) *provider.Provider {
	t.Helper()
	if cfg.URL == "" && cfg.Name == "" {
		cfg.URL = b.server.URL
	}
	cfg.Ledger = b.ledgerConfig()
	if cfg.Transport.Logger == nil {
		cfg.Transport.Logger = slog.New(slog.DiscardHandler)
	}
	if cfg.Transport.Breaker.OpenFor == 0 {
		cfg.Transport.Breaker.OpenFor, cfg.Transport.Breaker.OpenMax = 10*time.Millisecond, 10*time.Millisecond
	}
	p, err := provider.New(b.Pool, cfg)
	require.NoError(t, err)
	return p
}

// charge returns the call of most tests.
func charge[R any]() provider.Call[bill, R] {
	return provider.Call[bill, R]{Request: postBill, Then: record[R]}
}

func postBill(b bill) provider.Request { return provider.Request{Path: "/charges", Body: b} }

// sending returns a call whose function Send returns result.
func sending[R any](result R) provider.Call[bill, R] {
	return provider.Call[bill, R]{Send: func(context.Context, string, bill) (R, error) { return result, nil }, Then: record[R]}
}

// record stores the result as the message's effect.
func record[R any](ctx context.Context, tx pgx.Tx, _ bill, result R, _ *handler.Message) error {
	_, err := tx.Exec(ctx, `INSERT INTO effects (message_id) VALUES ($1)`, fmt.Sprint(result))
	return err
}

func failing[R any](context.Context, pgx.Tx, bill, R, *handler.Message) error {
	return handler.Permanent(errLater)
}

// answering returns a WasItDone that always gives answer.
func answering(answer calls.Answer) func(context.Context, calls.Call, bill) (payment, calls.Answer, error) {
	return func(context.Context, calls.Call, bill) (payment, calls.Answer, error) {
		return payment{ID: "pay_1", Status: "found"}, answer, nil
	}
}

func message(id string) *handler.Message { return &handler.Message{ID: id, Payload: []byte(billJSON)} }

// process runs one message in a new inbox, until it is handled or has become a dead letter after three attempts.
func (b *testBundle) process(t *testing.T, h handler.Func) handler.Outcome {
	t.Helper()
	outcome, err := b.Inbox(t, h, inbox.Config{}).Process(t.Context(), message("m1"))
	require.NoError(t, err)
	return outcome
}

// crash lets the message make one request, whose outcome is not recorded. It leaves a dead letter.
func (b *testBundle) crash(t *testing.T, h handler.Func) {
	t.Helper()
	b.crashes.Store(true)
	defer b.crashes.Store(false)
	inboxkit.RequireOutcome(t, b.Inbox(t, h, inbox.Config{QuickAttempts: 1}), message("m1"), handler.Dead)
	b.Exec(t, `UPDATE calls SET lease_owner = gen_random_uuid(), lease_until = now() - interval '1 second', deadline = now() - interval '1 second'`)
	require.Equal(t, callstore.Started, b.call(t).State)
}

// replay runs the newest dead letter in a new inbox.
func (b *testBundle) replay(t *testing.T, h handler.Func, want handler.Outcome) {
	t.Helper()
	inboxkit.RequireReplayed(t, b.Inbox(t, h, inbox.Config{}), b.letter(t).ID, want)
}

func (b *testBundle) letter(t *testing.T) dlq.Letter {
	t.Helper()
	letters := b.Letters(t)
	require.NotEmpty(t, letters)
	return letters[len(letters)-1]
}

func (b *testBundle) lastError(t *testing.T) string {
	t.Helper()
	return b.letter(t).Errors[0]
}

// ending returns the message's only effect, or else the reason of its dead letter, or else "nothing".
func (b *testBundle) ending(t *testing.T) string {
	t.Helper()
	switch effects := b.effects(t); {
	case len(effects) > 0:
		require.Len(t, effects, 1)
		return effects[0]
	case len(b.Letters(t)) > 0:
		return string(b.letter(t).Reason)
	}
	return "nothing"
}

func (b *testBundle) effects(t *testing.T) []string {
	t.Helper()
	rows, _ := b.Pool.Query(t.Context(), `SELECT message_id FROM effects ORDER BY 1`)
	effects, err := pgx.CollectRows(rows, pgx.RowTo[string])
	require.NoError(t, err)
	return effects
}

// call returns the only call, as an operator sees it.
func (b *testBundle) call(t *testing.T) *callstore.Record {
	t.Helper()
	var ref callstore.Ref
	require.Equal(t, 1, b.Count(t, `SELECT count(*) FROM calls`))
	require.NoError(t, b.Pool.QueryRow(t.Context(), `SELECT consumer_id, message_id, step FROM calls`).Scan(&ref.ConsumerID, &ref.MessageID, &ref.Step))
	call, err := callstore.New(b.Schema).Load(t.Context(), b.Pool, ref)
	require.NoError(t, err)
	return call
}

// resolve enters the result of the only call, as an operator does.
func (b *testBundle) resolve(t *testing.T, result []byte) {
	t.Helper()
	changed, err := callstore.New(b.Schema).Resolve(t.Context(), b.Pool, callstore.Resolution{Decision: callstore.WasDone, Result: result}, b.call(t).Ref)
	require.NoError(t, err)
	require.Len(t, changed, 1)
}

// panicOf returns the text with which f panics.
func panicOf(t *testing.T, f func()) (text string) {
	t.Helper()
	defer func() {
		value := recover()
		require.NotNil(t, value, "the function has not panicked")
		text = fmt.Sprint(value)
	}()
	f()
	return ""
}
