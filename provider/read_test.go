package provider_test

import (
	"context"
	"fmt"
	"net/http"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit/inboxkit"
	"github.com/semel-go/semel/provider"
)

func getInvoice(b bill) provider.Request {
	return provider.Request{Path: "/invoices/{number}", Params: []string{b.Invoice}}
}

func read[R any]() provider.Read[bill, R] {
	return provider.Read[bill, R]{Request: getInvoice, Then: record[R]}
}

func recordMissing(ctx context.Context, tx pgx.Tx, b bill, msg *handler.Message) error {
	return record(ctx, tx, b, "missing", msg)
}

// Then fails for the first state that was fetched. The retry gets the newer state, and the ledger holds nothing.
func TestRead_FetchesInEachAttempt(t *testing.T) {
	t.Parallel()
	b := setup(t, ok(`{"id":"pay_1","status":"incomplete"}`), paid)
	r := read[payment]()
	r.Then = func(ctx context.Context, tx pgx.Tx, value bill, result payment, msg *handler.Message) error {
		if len(b.requests()) == 1 {
			return errLater
		}
		return record(ctx, tx, value, result, msg)
	}

	b.process(t, r.At(b.provider(t, withKeys())).Func())

	require.Equal(t, paidEffect, b.ending(t))
	require.Equal(t, received{http.MethodGet, "/invoices/INV-1", "", b.requests()[1].header}, b.requests()[1])
	require.Empty(t, b.keys())
	require.Zero(t, b.Count(t, `SELECT count(*) FROM calls`))
}

// Only a fitting 2xx reaches Then, and only the provider's own 404 reaches NotFound. A read has no effect, so it is
// retried after a response that does not fit.
func TestRead_Responses(t *testing.T) {
	t.Parallel()

	tests := []struct {
		name        string
		first       reply
		hasNotFound bool
		want        string
	}{
		{name: "Page", first: ok("<html>"), want: paidEffect},
		{name: "EmptyObject", first: ok("{}"), want: paidEffect},
		{name: "Unavailable", first: unavailable, want: paidEffect},
		{name: "BadRequest", first: reply{status: 400}, hasNotFound: true, want: "permanent"},
		{name: "NotFound", first: reply{status: 404, body: paidJSON}, hasNotFound: true, want: "missing"},
		{name: "UnexpectedNotFound", first: reply{status: 404}, want: "permanent"},
		{name: "NotFoundPage", first: reply{status: 404, body: "<html>"}, hasNotFound: true, want: "permanent"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			b := setup(t, tt.first, paid)
			r := read[payment]()
			if tt.hasNotFound {
				r.NotFound = recordMissing
			}

			b.process(t, r.At(b.provider(t, provider.Config{})).Func())

			require.Equal(t, tt.want, b.ending(t))
		})
	}
}

// A provider without HTTP reports many missing resources in a row. Those are responses, so its breaker stays closed.
func TestRead_FetchFindsNothing(t *testing.T) {
	t.Parallel()
	b := setup(t)
	p := b.provider(t, provider.Config{Name: "directory"})
	in := b.Inbox(t, provider.Read[bill, payment]{
		Fetch: func(context.Context, bill) (payment, error) { return payment{}, provider.ErrNotFound },
		Then:  record[payment], NotFound: recordMissing,
	}.At(p).Func(), inbox.Config{})

	for i := range 3 {
		inboxkit.RequireOutcome(t, in, message(fmt.Sprint("m", i)), handler.Processed)
	}

	require.Equal(t, []string{"missing", "missing", "missing"}, b.effects(t))
	require.Zero(t, p.Stats()[0].Failures)
}

// Get would repeat a write in each attempt, so it sends a POST only if the provider's settings call that harmless.
func TestGet_SendsNoWrite(t *testing.T) {
	t.Parallel()
	b := setup(t, paid)
	var cfg provider.Config
	cfg.Transport.HasEffect = func(req *http.Request) bool { return req.URL.Path != "/search" }
	p := b.provider(t, cfg)

	for _, write := range []provider.Request{{Method: http.MethodPost, Path: "/charges"}, postBill(bill{})} {
		_, err := provider.Get[payment](t.Context(), p, write)
		require.ErrorContains(t, err, "use a Call")
	}
	found, err := provider.Get[payment](t.Context(), p, provider.Request{Method: http.MethodPost, Path: "/search", Body: bill{}})

	require.NoError(t, err)
	require.Equal(t, "pay_1", found.ID)
	require.Len(t, b.requests(), 1)
}

// A call would store the fetched state, and give it to every retry.
func TestGet_FailsInSend(t *testing.T) {
	t.Parallel()
	b := setup(t, paid)
	p := b.provider(t, withoutKeys())

	b.process(t, provider.Call[bill, payment]{Send: func(ctx context.Context, _ string, b bill) (payment, error) {
		return provider.Get[payment](ctx, p, getInvoice(b))
	}}.At(p).Func())

	require.Equal(t, "permanent", b.ending(t))
	require.Contains(t, b.lastError(t), "fetch with a Read")
	require.Empty(t, b.requests())
}

// A program may log the error of Get, so that error must not have the URL's path.
func TestGet_ErrorHasNoPath(t *testing.T) {
	t.Parallel()
	b := setup(t, lost)

	_, err := provider.Get[payment](t.Context(), b.provider(t, provider.Config{}), provider.Request{Path: "/s3cret"})

	require.Error(t, err)
	require.NotContains(t, err.Error(), "s3cret")
}
