package manual_test

import (
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel"
	"github.com/semel-go/semel/examples/manual"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/inbox/inboxtest"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/inboxkit"
	"github.com/semel-go/semel/transports/webhook"
)

// The guide's endpoint stores a webhook in a pause, and answers 503 in an outage.
func TestReceive_Downtime(t *testing.T) {
	t.Parallel()

	const secret = "whsec_only_for_this_test"
	db := inboxtest.Database(t, `CREATE TABLE invoices (id text, status text); INSERT INTO invoices VALUES ('a'), ('b')`)
	downtime := inboxkit.NewDowntime(t, db.Pool, "")
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	addr := listener.Addr().String()
	post := func(id string) (status int) {
		body := `{"id": "evt_` + id + `", "object": "event", "type": "invoice.paid", "data": {"object": {"id": "` + id + `"}}}`
		req, err := http.NewRequestWithContext(t.Context(), http.MethodPost, "http://"+addr+"/webhooks/stripe", strings.NewReader(body))
		require.NoError(t, err)
		req.Header.Set("Content-Type", "application/json")
		require.NoError(t, webhook.Stripe(secret).Sign(req, time.Now()))
		resp, err := http.DefaultClient.Do(req)
		if err != nil {
			return 0 // the service does not listen yet
		}
		require.NoError(t, resp.Body.Close())
		return resp.StatusCode
	}

	resume := downtime.Pause("billing")
	require.NoError(t, listener.Close())
	background(t, func() error { return manual.Receive(t.Context(), downtime.Pool, addr, secret) })
	testkit.Await(t, "a stored webhook", func() bool { return post("a") == http.StatusOK })
	end := downtime.Outage()
	require.Equal(t, http.StatusServiceUnavailable, post("b"))
	end()
	resume()

	testkit.Await(t, "an accepted repeat", func() bool { return post("b") == http.StatusOK })
	testkit.Await(t, "two paid invoices", func() bool { return count(t, db, `invoices WHERE status = 'PAID'`) == 2 })
}

// The guide's API serves requests while a consumer is paused. In an outage it answers 503,
// and does not keep that answer for the repeat.
func TestRunAPI_Downtime(t *testing.T) {
	t.Parallel()

	db := inboxtest.Database(t, `CREATE TABLE orders (id uuid, item text)`)
	downtime := inboxkit.NewDowntime(t, db.Pool, "")
	service, err := semel.New(downtime.Pool, semel.Config{Consumers: []semel.Consumer{{Name: "shipping", Handler: handler.Skip}}})
	require.NoError(t, err)
	mux := http.NewServeMux()
	post := func(key string) (status int) {
		req := httptest.NewRequestWithContext(t.Context(), http.MethodPost, "/orders", strings.NewReader(`{"item": "book"}`))
		req.Header.Set("Idempotency-Key", key)
		resp := httptest.NewRecorder()
		mux.ServeHTTP(resp, req)
		return resp.Code
	}

	downtime.Pause("shipping")
	background(t, func() error {
		return manual.RunAPI(t.Context(), service, downtime.Pool, mux, func(*http.Request) string { return "ann" })
	})
	testkit.Await(t, "a ready service", func() bool { return service.Ready(t.Context()) == nil })
	require.Equal(t, http.StatusCreated, post("a"))
	end := downtime.Outage()
	require.Equal(t, http.StatusServiceUnavailable, post("b"))
	end()

	testkit.Await(t, "an accepted repeat", func() bool { return post("b") == http.StatusCreated })
	require.Equal(t, 2, count(t, db, `orders`))
}

// After downtime, a job passes Stripe's list of events to the guide's function twice. Only the first run finds
// missed events, and it stores the oldest first.
func TestCatchUp(t *testing.T) {
	t.Parallel()

	db := inboxtest.Database(t)
	in, err := inbox.New(db.Pool, "billing", handler.Skip, inbox.Config{})
	require.NoError(t, err)
	hook, err := webhook.NewHandler(in, webhook.Stripe("whsec_only_for_this_test"), webhook.Config{Types: []string{"invoice.paid"}})
	require.NoError(t, err)
	event := func(id, kind string) json.RawMessage {
		return fmt.Appendf(nil, `{"id": %q, "type": %q, "created": %d}`, id, kind, time.Now().Unix())
	}
	events := []json.RawMessage{event("evt_3", "invoice.paid"), event("evt_2", "invoice.sent"), event("evt_1", "invoice.paid")}

	for _, want := range []int{2, 0} {
		missed, err := manual.CatchUp(t.Context(), hook, events)
		require.NoError(t, err)
		require.Equal(t, want, missed)
	}

	var first string
	require.NoError(t, db.Pool.QueryRow(t.Context(), `SELECT message_text FROM semel.inbox_messages ORDER BY seq LIMIT 1`).Scan(&first))
	require.Equal(t, "stripe:evt_1", first)
}
