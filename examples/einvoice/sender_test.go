package main

import (
	"context"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/dedup/calls"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/provider"
)

// serveProvider serves a provider in this process.
func serveProvider(t *testing.T, keys bool, script ...provider.Fault) (a account, p *provider.Provider, stop func()) {
	t.Helper()
	p, err := provider.New(filepath.Join(t.TempDir(), "ledger.jsonl"), provider.Config{
		Faults: provider.Faults{Script: script, LateBy: lateBy},
		Access: provider.Access{TokenUses: tokenUses, MaxRate: maxRate},
		Die:    func() { panic(http.ErrAbortHandler) },
	})
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, p.Close()) })
	server := httptest.NewServer(p)
	t.Cleanup(server.Close)
	a = account{Name: variantQuery, URL: server.URL + "/invoices"}
	if keys {
		a = account{Name: variantKeys, URL: server.URL + "/keyed/invoices", Keys: true}
	}
	a.TokenURL = server.URL + "/token"
	return a, p, server.Close
}

// sender returns the inbox of the consumer that sends to a provider.
func (b *testBundle) sender(t *testing.T, a account) *inbox.Inbox {
	t.Helper()
	senders, err := newSenders(b.Pool, b.config(a))
	require.NoError(t, err)
	return senders.Inbox(senderPrefix + a.Name)
}

// After any fault in the first call, the provider has one document and its ID
// is recorded. This holds with and without idempotency keys.
func TestSender_Faults(t *testing.T) {
	t.Parallel()

	for _, keys := range []bool{false, true} {
		for _, fault := range append(provider.AllFaults(), "") {
			t.Run(map[bool]string{false: "query", true: "keys"}[keys]+"/"+string(fault), func(t *testing.T) {
				t.Parallel()
				b := setup(t)
				account, p, stopProvider := serveProvider(t, keys, fault)
				a, err := newAdapter(b.Pool, b.config(account))
				require.NoError(t, err)
				in := b.sender(t, account)
				o := order{ID: "o1", TaxNumber: "DE123", Amount: 100}
				event, err := o.event("order", orderConfirmed)
				require.NoError(t, err)
				_, err = b.consumer(t, adapterName, a.request(order.invoice)).Process(t.Context(), &handler.Message{ID: "e1", CorrelationID: o.ID, Payload: event.Payload})
				require.NoError(t, err)
				require.Equal(t, []string{"PENDING"}, b.Texts(t, `SELECT status FROM invoice_requests`))

				ctx, stop := context.WithCancel(t.Context())
				ended := make(chan error, 1)
				go func() { ended <- in.Work(ctx) }()
				testkit.Await(t, "a sent invoice", func() bool {
					return len(b.Texts(t, `SELECT number FROM invoice_requests WHERE status = 'SENT'`)) == 1
				})
				stop()
				require.NoError(t, <-ended)
				stopProvider() // late work counts too

				require.Equal(t, 1, p.Counts().Effects)
				require.Equal(t, []string{"inv_000001"}, b.Texts(t, `SELECT provider_id FROM invoice_requests`))
				require.Empty(t, b.Texts(t, `SELECT reason FROM semel.dead_letters`))
			})
		}
	}
}

// A rejected tax number yields a dead letter after one attempt, with
// correlation ID and owner.
func TestSender_Refused(t *testing.T) {
	t.Parallel()
	b := setup(t)
	account, p, _ := serveProvider(t, false)
	in := b.sender(t, account)

	outcome, err := in.Process(t.Context(), &handler.Message{ID: "INV-o1", CorrelationID: "o1", Payload: []byte(`{"number":"INV-o1","tax_number":"de 1","amount":1}`)})

	require.NoError(t, err)
	require.Equal(t, handler.Dead, outcome)
	require.Equal(t, []string{"INV-o1 permanent 1 o1 billing"},
		b.Texts(t, `SELECT concat_ws(' ', message_text, reason, attempts, correlation_id, owner) FROM semel.dead_letters`))
	require.Equal(t, 1, p.Counts().Calls)
	require.Zero(t, p.Counts().Effects)
}

// The first request is lost, and the provider refuses the tax number of the repeat.
// The sender asks the provider, so the dead letter names the refusal and not an unknown outcome.
func TestSender_RefusedAfterLostRequest(t *testing.T) {
	t.Parallel()
	b := setup(t)
	account, p, _ := serveProvider(t, true, provider.ResetBefore)
	in := b.sender(t, account)

	_, err := in.Process(t.Context(), &handler.Message{ID: "INV-o1", Payload: []byte(`{"number":"INV-o1","tax_number":"de 1","amount":1}`)})

	require.NoError(t, err)
	require.Equal(t, []string{"permanent"}, b.Texts(t, `SELECT reason FROM semel.dead_letters`))
	require.Positive(t, p.Counts().Queries)
}

// An incomplete document becomes a dead letter without a request.
func TestSender_Invalid(t *testing.T) {
	t.Parallel()
	b := setup(t)
	account, p, _ := serveProvider(t, true)

	outcome, err := b.sender(t, account).Process(t.Context(), &handler.Message{ID: "INV-o1", Payload: []byte(`{"number":"INV-o1"}`)})

	require.NoError(t, err)
	require.Equal(t, handler.Dead, outcome)
	require.Zero(t, p.Counts().Calls)
}

// A document that was never requested must not be marked as sent.
func TestSender_NotRequested(t *testing.T) {
	t.Parallel()
	b := setup(t)
	account, _, _ := serveProvider(t, true)
	in := b.sender(t, account)

	outcome, err := in.Process(t.Context(), &handler.Message{ID: "INV-o1", Payload: []byte(`{"number":"INV-o1","amount":1}`)})

	require.NoError(t, err)
	require.Equal(t, handler.Dead, outcome)
}

// A response for a different document is an error.
func TestAPI_WrongDocument(t *testing.T) {
	t.Parallel()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodGet {
			_, _ = w.Write([]byte(`[{"id":"inv_1","number":"INV-other"}]`))
			return
		}
		_, _ = w.Write([]byte(`{"id":"inv_1","number":"INV-other"}`))
	}))
	t.Cleanup(server.Close)
	b := setup(t)
	account, _, _ := serveProvider(t, false)
	account.URL = server.URL
	a, err := newAPI(b.Pool, account, b.Name, slog.New(slog.DiscardHandler))
	require.NoError(t, err)

	_, err = a.create(t.Context(), "k", document{Number: "INV-o1"})
	require.ErrorContains(t, err, "a different document")
	_, _, err = a.find(t.Context(), calls.Call{}, document{Number: "INV-o1"})
	require.ErrorContains(t, err, "a different document")
}
