package calls_test

import (
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/breaker"
	"github.com/semel-go/semel/breaker/httpbreaker"
	"github.com/semel-go/semel/dedup/calls"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/tables/callstore"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/inboxkit"
	"github.com/semel-go/semel/internal/testkit/services"
)

// A function forgets to send its key, and its write may have taken effect. No later try may repeat the
// call, not even in another process whose function is fixed. A write that only prepares the call may be repeated.
func TestDo_MissingKey(t *testing.T) {
	t.Parallel()

	tests := []struct {
		name     string
		requests []string
		repeats  bool
	}{
		{name: "LostResponse", requests: []string{"POST /lost"}},
		{name: "GatewayTimeout", requests: []string{"POST /504"}},
		{name: "ResendIsRefused", requests: []string{"POST /lost", "POST /422"}},
		{name: "ResendCannotConnect", requests: []string{"POST /lost", "POST /refused"}},
		{name: "LaterReadFails", requests: []string{"POST /ok", "GET /504"}},
		{name: "LaterReadIsRefused", requests: []string{"POST /ok", "GET /422"}},
		{name: "LaterReadCannotConnect", requests: []string{"POST /ok", "GET /refused"}},
		{name: "Refusal", requests: []string{"POST /422"}, repeats: true},
		{name: "RefusedConnection", requests: []string{"POST /refused"}, repeats: true},
		{name: "TokenAndRefusedConnection", requests: []string{"POST /token", "POST /refused"}, repeats: true},
		{name: "FailedLookup", requests: []string{"GET /504"}, repeats: true},
	}
	for _, tt := range tests {
		for client, hasBreaker := range map[string]bool{"Breaker": true, "OwnClient": false} {
			t.Run(tt.name+"/"+client, func(t *testing.T) {
				t.Parallel()

				b, p := setup(t), newBank(t, false, hasBreaker)
				_, err := b.doWith(t, p.sends(tt.requests...), calls.Stripe())
				require.Error(t, err)

				for range 3 {
					b.ledger = b.newLedger(t)
					_, err = b.do(t, calls.Stripe())
					if tt.repeats {
						require.NoError(t, err)
						continue
					}
					require.ErrorIs(t, err, handler.ErrCallUnknown)
					require.ErrorContains(t, err, "no header had the idempotency key")
					require.Empty(t, b.provider.requests())
				}
			})
		}
	}
}

// A call has lacked its key, and WasItDone is set. The ledger waits for the deadline and asks, without a repeat.
// WasItDone must learn that a request was sent.
func TestDo_MissingKeyAsksTheProvider(t *testing.T) {
	t.Parallel()

	for name, requests := range map[string][]string{"LostResponse": {"POST /lost"}, "ResendIsRefused": {"POST /lost", "POST /422"}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			b, p, l := setup(t), newBank(t, false, true), &lookup{answer: calls.Yes, result: []byte("found")}
			o := calls.Options{KeyTTL: 24 * hour, Timeout: hour, WasItDone: l.ask}
			_, _ = b.doWith(t, p.sends(requests...), o)
			_, err := b.do(t, o)
			require.True(t, handler.IsInFlight(err), err)
			b.age(t, 2*hour)

			result, err := b.do(t, o)

			require.NoError(t, err)
			require.Equal(t, "found", string(result))
			require.Empty(t, b.provider.requests())
			require.WithinDuration(t, time.Now().Add(-2*hour), l.asked[0].SentFirst, time.Minute)
		})
	}
}

// The key was in the body, but KeyInBody was not set. An operator sees when the call was sent, and asks for
// a retry. The provider refuses that repeat, which says nothing about the first request.
func TestResolve_MissingKey(t *testing.T) {
	t.Parallel()

	b, p := setup(t), newBank(t, false, true)
	_, _ = b.doWith(t, p.sends("POST /lost"), calls.Stripe())
	b.age(t, callTime)
	listed, err := b.store().List(t.Context(), b.Pool, callstore.Filter{})
	require.NoError(t, err)
	require.WithinDuration(t, time.Now(), listed[0].SentFirst, time.Minute)

	require.Len(t, b.resolve(t, callstore.Resolution{Decision: callstore.Retry}), 1)
	_, err = b.doWith(t, p.sends("POST /422"), calls.Options{KeyTTL: hour, KeyInBody: true})

	require.ErrorIs(t, err, handler.ErrCallUnknown)
}

// A provider with keys fails for a minute, here at a hundredth of the time. Each function sends its key, so
// all messages wait for the breaker, and none becomes a dead letter.
func TestDo_OutageWithKeys(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	const messages, scale = 10, 100
	for _, place := range []string{"Header", "Body", "GRPC"} {
		t.Run(place, func(t *testing.T) {
			t.Parallel()

			var failures atomic.Int64
			ends := sync.OnceValue(func() time.Time { return time.Now().Add(time.Minute / scale) })
			isDown := func() bool { return time.Now().Before(ends()) && failures.Add(1) > 0 }
			server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
				if isDown() {
					w.WriteHeader(http.StatusServiceUnavailable)
				}
			}))
			t.Cleanup(server.Close)
			quiet, cfg := slog.New(slog.DiscardHandler), breaker.Config{OpenFor: time.Second / scale, OpenMax: 30 * time.Second / scale}
			client, grpc := httpbreaker.New(httpbreaker.Config{Breaker: cfg, Logger: quiet}).Client(), breaker.New("grpc", cfg)
			t.Cleanup(client.CloseIdleConnections)
			send := func(ctx context.Context, key string) ([]byte, error) {
				if place == "GRPC" { // its client does not use net/http
					return nil, grpc.Do(ctx, func(context.Context) error {
						if isDown() {
							return errReset
						}
						return nil
					})
				}
				req, err := http.NewRequestWithContext(ctx, http.MethodPost, server.URL, strings.NewReader(key))
				if err != nil {
					return nil, err
				}
				if place == "Header" {
					req.Header.Set("Idempotency-Key", key)
				}
				resp, err := client.Do(req)
				if err != nil {
					return nil, err
				}
				defer func() { _ = resp.Body.Close() }()
				return nil, httpbreaker.Check(resp)
			}
			b := inboxkit.Setup(t)
			ledger, err := calls.New(b.Pool, calls.Config{Schema: b.Schema, Logger: quiet})
			require.NoError(t, err)
			in := b.Inbox(t, inboxkit.Effect, inbox.Config{Prepare: func(ctx context.Context, msg *handler.Message) error {
				_, err := ledger.Do(ctx, msg, step, send, calls.Options{KeyTTL: hour, KeyInBody: place == "Body"})
				return err
			}})
			for i := range messages {
				_, err := in.Store(t.Context(), inboxkit.Message(fmt.Sprint("evt_", i)))
				require.NoError(t, err)
			}

			inboxkit.Works(t, in)

			testkit.Await(t, "the end of all messages", func() bool { return in.Stats().Processed+in.Stats().Dead == messages })
			require.Empty(t, b.Letters(t))
			require.Positive(t, failures.Load())
		})
	}
}

// An operator rejects the response to a call. The ledger repeats the call under its key only if that key was
// sent, and the provider still knows it.
func TestDo_AfterARejectedResponse(t *testing.T) {
	t.Parallel()

	tests := []struct {
		name              string
		sendsKey, repeats bool
		age               time.Duration
	}{
		{name: "KeyIsKnown", sendsKey: true, repeats: true},
		{name: "KeyHasExpired", sendsKey: true, age: 48 * time.Hour},
		{name: "KeyWasNotSent"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			options := calls.Stripe()
			options.KeyInBody = tt.sendsKey // the bank's requests have no header with the key
			_, err := b.doWith(t, newBank(t, false, false).sends("POST /ok"), options)
			require.NoError(t, err)
			b.age(t, tt.age)
			b.exec(t, `INSERT INTO dead_letters (consumer_id, message_id, fingerprint, reason) SELECT consumer_id, message_id, 1, 'permanent' FROM calls`)
			require.Len(t, b.resolve(t, callstore.Resolution{Decision: callstore.NotFromProvider}), 1)

			_, err = b.do(t, options)

			if tt.repeats {
				require.NoError(t, err)
				require.Len(t, b.provider.requests(), 1)
				require.Equal(t, 1, b.row(t).Generation)
				return
			}
			require.ErrorIs(t, err, handler.ErrCallUnknown)
			require.Empty(t, b.provider.requests())
		})
	}
}
