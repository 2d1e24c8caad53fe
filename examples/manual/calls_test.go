package manual

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel"
	"github.com/semel-go/semel/dedup/calls"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/inbox/inboxtest"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/provider"
)

// The guide to testing shows the body of this test.
func TestBank_LostResponse(t *testing.T) {
	t.Parallel()
	services.Postgres(t)

	db := inboxtest.Database(t, `CREATE TABLE invoices (id text PRIMARY KEY, cents bigint, state text, charge_id text);
		INSERT INTO invoices VALUES ('inv-7', 500, 'open')`)
	keys := make(chan string, 10)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		keys <- r.Header.Get("Idempotency-Key")
		if len(keys) == 1 {
			w.WriteHeader(http.StatusBadGateway)
			return
		}
		_, _ = io.WriteString(w, `{"id": "ch_1", "status": "succeeded"}`)
	}))
	defer server.Close()
	psp, err := NewPSP(db.Pool, server.URL, "test")
	require.NoError(t, err)
	require.NoError(t, pgx.BeginFunc(t.Context(), db.Pool, func(tx pgx.Tx) error {
		_, err := chargeBill.Add(t.Context(), tx, bill{Invoice: "inv-7", Customer: "ann", Cents: 500})
		return err
	}))

	inboxtest.Advance(t, db, 0, Bank(db.Pool, psp))

	require.Len(t, keys, 2)
	first, repeat := <-keys, <-keys
	require.Equal(t, first, repeat)
	var state string
	require.NoError(t, db.Pool.QueryRow(t.Context(), `SELECT state FROM invoices`).Scan(&state))
	require.Equal(t, "paid", state)
}

// Only a charge that has succeeded pays an invoice, and a declined card needs no operator.
func TestBank_Responses(t *testing.T) {
	t.Parallel()

	tests := []struct {
		name          string
		response      pspResponse
		state, letter string
	}{
		{name: "Succeeded", response: succeeds(""), state: "paid"},
		{name: "Declined", response: declines(""), state: "declined"},
		{name: "Refused", response: pspResponse{http.StatusUnprocessableEntity, `{}`}, state: "open", letter: "permanent"},
		{name: "Pending", response: pspResponse{http.StatusOK, `{"id": "ch_1", "status": "pending"}`}, state: "open", letter: "call_unknown"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			db := database(t, invoicesTable)
			psp := newFakePSP(t, func(string) pspResponse { return tt.response })
			bank := Bank(db.Pool, psp.provider(t, db))
			commit(t, db, func(ctx context.Context, tx pgx.Tx) error {
				return issueInvoice(ctx, tx, bill{Invoice: "7", Cents: 100})
			})

			inboxtest.Drain(t, db, bank)

			require.Len(t, psp.requests(), 1)
			require.Equal(t, 1, countRows(t, db.Pool, `invoices WHERE state = '`+tt.state+`'`))
			var letter string
			require.NoError(t, db.Pool.QueryRow(t.Context(), `SELECT coalesce(max(reason), '') FROM semel.dead_letters`).Scan(&letter))
			require.Equal(t, tt.letter, letter)
		})
	}
}

// One invoice was paid before its job, as when the job's id is no longer remembered, and is not charged.
// Another is paid during its call, and is marked for a refund.
func TestBank_PaidInAnotherWay(t *testing.T) {
	t.Parallel()

	db := database(t, invoicesTable, `INSERT INTO invoices VALUES ('before', 100, 'paid')`)
	psp := newFakePSP(t, func(request string) pspResponse {
		_, _ = db.Pool.Exec(t.Context(), `UPDATE invoices SET state = 'paid'`)
		return succeeds(request)
	})
	commit(t, db, func(ctx context.Context, tx pgx.Tx) error {
		_, err := chargeBill.Add(ctx, tx, bill{Invoice: "before", Cents: 100})
		return errors.Join(err, issueInvoice(ctx, tx, bill{Invoice: "during", Cents: 100}))
	})

	inboxtest.Advance(t, db, 0, Bank(db.Pool, psp.provider(t, db)))

	require.Len(t, psp.requests(), 1)
	require.Equal(t, 2, countRows(t, db.Pool, `invoices WHERE (id, state) IN (('before', 'paid'), ('during', 'refund_due'))`))
}

// A provider without idempotency keys issues an invoice, and its response is lost. The search finds that invoice.
func TestTaxInvoices_LostResponse(t *testing.T) {
	t.Parallel()

	db := database(t, `CREATE TABLE tax_invoices (order_id text, number text)`)
	var issued testkit.Log
	mux := http.NewServeMux()
	mux.HandleFunc("POST /invoices", func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(&issued, r.Body)
		fmt.Fprintln(&issued)
		w.WriteHeader(http.StatusBadGateway)
	})
	mux.HandleFunc("GET /invoices/{reference}", func(w http.ResponseWriter, r *http.Request) {
		if len(issued.Lines(r.PathValue("reference"))) == 0 {
			w.WriteHeader(http.StatusNotFound)
			return
		}
		_, _ = io.WriteString(w, `{"number": "R-1"}`)
	})
	server := httptest.NewServer(mux)
	t.Cleanup(server.Close)
	office, err := provider.New(db.Pool, provider.Config{URL: server.URL, Calls: calls.Options{KeyTTL: calls.NoKeys, Timeout: time.Second}})
	require.NoError(t, err)
	consumer := semel.Consumer{Name: "tax", Handler: TaxInvoices(office)}

	require.Equal(t, handler.Stored, inboxtest.Deliver(t, db, consumer, sale{Order: "7"}))
	_, err = db.Pool.Exec(t.Context(), `UPDATE semel.calls SET deadline = now() - interval '1 hour'`)
	require.NoError(t, err)
	inboxtest.Advance(t, db, 0, consumer)

	require.Len(t, issued.Lines(`"order":"7"`), 1)
	require.Equal(t, 1, countRows(t, db.Pool, `tax_invoices WHERE number = 'R-1'`))
}

// A plan changes while the response to an earlier read is on its way. The second read waits for the first, also on
// another replica, so the newer status commits last.
func TestPlans_ReadsCommitInOrder(t *testing.T) {
	t.Parallel()

	db := database(t, `CREATE TABLE plans (id text PRIMARY KEY, status text)`)
	var isReading, mayRespond atomic.Bool
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		status := "active"
		if !isReading.Swap(true) {
			status = "incomplete"
			_ = testkit.Poll(r.Context(), "the release", mayRespond.Load)
		}
		fmt.Fprintf(w, `{"status": %q}`, status)
	}))
	t.Cleanup(server.Close)
	psp, err := NewPSP(db.Pool, server.URL, "test")
	require.NoError(t, err)
	for range 2 {
		startReplica(t, db.Pool, Plans(psp))
	}
	endpoint, err := inbox.New(db.Pool, "plans", Plans(psp).Handler, Plans(psp).Config)
	require.NoError(t, err)
	webhook := func(id string) {
		_, err := endpoint.Store(t.Context(), &handler.Message{ID: id, Payload: []byte(`{"plan": "p1"}`)})
		require.NoError(t, err)
	}

	webhook("created")
	testkit.Await(t, "the first read", isReading.Load)
	webhook("paid")
	require.Equal(t, 1, countRows(t, db.Pool, `semel.stored WHERE state = 'behind'`))
	mayRespond.Store(true)

	awaitRows(t, db.Pool, 0, `semel.stored`)
	require.Equal(t, 1, countRows(t, db.Pool, `plans WHERE status = 'active'`))
}
