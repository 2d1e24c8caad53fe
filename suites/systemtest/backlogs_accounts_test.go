package systemtest_test

import (
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/breaker"
	"github.com/semel-go/semel/breaker/httpbreaker"
	"github.com/semel-go/semel/dedup/calls"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit/services"
)

// Two transports name their breakers after the account. One provider is down, and the other limits
// the rate. In one backlog, the second's messages would only get the trials of the first's breaker.
func TestBacklogs_BreakersWithOneName(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b, p := setupDatabase(t), newBank(t, "acme", http.StatusTooManyRequests)
	down := breaker.New("acme", breaker.Config{Failures: 1, OpenFor: time.Hour})
	mails, sent := payments("mail", 20, 0), payments("acme", 20, 0)
	for _, msg := range mails {
		msg.Type = "mail"
	}
	mail := func(ctx context.Context, _ pgx.Tx, _ *handler.Message) error {
		return down.Do(ctx, func(context.Context) error { return errFlaky })
	}
	in, _ := b.storeAndWork(t, handler.Mux(map[string]handler.Func{"mail": mail}, b.payer(t, p)), inbox.Config{}, mails...)
	b.awaitRows(t, len(mails), `waits_for = 'acme'`)
	_, err := in.StoreAll(t.Context(), sent)
	require.NoError(t, err)
	b.awaitRows(t, len(mails)+len(sent), `waits_for IS NOT NULL`)

	p.recovers()

	b.awaitEffects(t, len(sent))
	require.True(t, b.log.Has("two breakers have the same name", "dependency=acme"))
}

// An account has one seat, and many workers want it. Each payment takes two requests, and closes
// the first response only at its end. No request is repeated, and no payment fails or becomes unknown.
func TestBacklogs_TwoRequestsAtACapOfOne(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	tests := []struct {
		name    string
		options *calls.Options
		held    inbox.HeldPolicy
	}{
		{name: "NoKeys", options: &calls.Options{KeyTTL: calls.NoKeys}},
		{name: "Keys", options: &calls.Options{KeyTTL: time.Hour}},
		{name: "NoLedger"},
		{name: "InMemory", options: &calls.Options{KeyTTL: calls.NoKeys}, held: inbox.HeldInMemory},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			var requests, running, overlaps, runs atomic.Int64
			server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
				requests.Add(1)
				overlaps.Add(running.Add(1) - 1)
				time.Sleep(40 * time.Millisecond) // all requests together outlast the wait for a seat
				running.Add(-1)
				_, _ = io.WriteString(w, "ok")
			}))
			t.Cleanup(server.Close)
			b, sent := setupDatabase(t), payments("acme", 40, 0)
			transport := httpbreaker.New(httpbreaker.Config{MaxConcurrent: 1, Base: server.Client().Transport})
			ledger, err := calls.New(b.Pool, calls.Config{Schema: b.Schema})
			require.NoError(t, err)
			pay := postTwice(transport.Client(), server.URL)

			in, _ := b.storeAndWork(t, prepared(func(ctx context.Context, msg *handler.Message) (err error) {
				runs.Add(1)
				if tt.options == nil {
					_, err = pay(ctx, "")
				} else {
					_, err = ledger.Do(ctx, msg, "pay", pay, *tt.options)
				}
				return err
			}), inbox.Config{Workers: len(sent), Held: tt.held}, sent...)

			b.awaitRows(t, 0, "true")
			b.requireOneEffectEach(t, ids(sent))
			require.EqualValues(t, 2*len(sent), requests.Load())
			require.Zero(t, overlaps.Load())
			require.Zero(t, in.Stats().FailedAttempts)
			require.Zero(t, transport.Stats()[0].Failures)
			require.Less(t, int(runs.Load()), 5*len(sent), "a refused message does not spin")
		})
	}
}

func postTwice(client *http.Client, url string) calls.Func {
	return func(ctx context.Context, _ string) ([]byte, error) {
		req, err := http.NewRequestWithContext(ctx, http.MethodPost, url, http.NoBody)
		if err != nil {
			return nil, err
		}
		first, err := client.Do(req)
		if err != nil {
			return nil, err
		}
		defer func() { _ = first.Body.Close() }()
		second, err := client.Do(req)
		if err != nil {
			return nil, err
		}
		return nil, second.Body.Close()
	}
}
