package manual

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strconv"
	"sync/atomic"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel"
	"github.com/semel-go/semel/breaker"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox/inboxtest"
	"github.com/semel-go/semel/internal/testkit/inboxkit"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/transports/memory"
)

func TestCharges_RateLimitDelaysOnlyItsAccount(t *testing.T) {
	t.Parallel()

	services.Postgres(t)
	db := inboxtest.Database(t, `CREATE TABLE receipts (invoice_id text, charge_id text, status text)`)
	var lifted atomic.Bool
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Account-Id") == "busy" && !lifted.Load() {
			w.Header().Set("Retry-After", "1")
			w.WriteHeader(http.StatusTooManyRequests)
			return
		}
		_, _ = w.Write([]byte(succeeds("").body))
	}))
	t.Cleanup(server.Close)
	queue := memory.NewQueue("charges")
	publish := func(id, account string) {
		payload := fmt.Appendf(nil, `{"id": %q, "account": %q, "cents": 100}`, id, account)
		queue.Publish(t.Context(), []*handler.Message{{ID: id, Type: "invoice.due", Key: []byte(id), Payload: payload}})
	}
	gateway, err := NewGateway(db.Pool, server.URL)
	require.NoError(t, err)
	startReplica(t, db.Pool, Charges(db.Pool, memory.NewSource(queue), gateway))

	publish("a", "busy")
	publish("b", "busy")
	awaitRows(t, db.Pool, 2, `semel.stored`)
	publish("c", "quiet")
	awaitRows(t, db.Pool, 1, `receipts WHERE invoice_id = 'c'`)

	lifted.Store(true)
	awaitRows(t, db.Pool, 3, `receipts WHERE status = 'succeeded'`)
}

// The backlog of a closed account also holds a message of an open one, behind its key.
func TestSkipClosed(t *testing.T) {
	t.Parallel()

	const backlog = 200
	services.Postgres(t)
	db := inboxtest.Database(t, `CREATE TABLE accounts AS SELECT 'gone' AS id, false AS closed`)
	gone := inboxkit.NewProvider(breaker.Config{})
	gone.GoesDown()
	charge := inboxkit.PreparedForAnyPayload(func(ctx context.Context, msg *handler.Message) error {
		if msg.ID == "other" {
			return nil
		}
		return gone.Call(ctx, msg)
	}, func(context.Context, pgx.Tx, *handler.Message) error { return nil })
	queue := memory.NewQueue("charges")
	for n := range backlog {
		queue.Publish(t.Context(), []*handler.Message{{ID: strconv.Itoa(n), Key: fmt.Append(nil, n), Payload: []byte(`{"Account": "gone"}`)}})
	}
	queue.Publish(t.Context(), []*handler.Message{{ID: "other", Key: []byte("99"), Payload: []byte(`{"Account": "open"}`)}})
	startReplica(t, db.Pool, semel.Consumer{Name: "charges", Source: memory.NewSource(queue), Handler: SkipClosed(charge)})
	awaitRows(t, db.Pool, backlog+1, `semel.stored`)

	_, err := db.Pool.Exec(t.Context(), `UPDATE accounts SET closed = true`)
	require.NoError(t, err)

	awaitRows(t, db.Pool, backlog, `semel.processed WHERE outcome = 'skipped'`)
	awaitRows(t, db.Pool, 1, `semel.processed WHERE outcome = 'processed'`)
}
