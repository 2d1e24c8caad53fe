package calls_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/breaker"
	"github.com/semel-go/semel/breaker/httpbreaker"
	"github.com/semel-go/semel/dedup/calls"
	"github.com/semel-go/semel/handler"
)

// sending returns a function that sends one request with a plain client. An empty key is not sent.
func sending(t *testing.T, http2 bool) func(ctx context.Context, method, key string) {
	t.Helper()
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	server.EnableHTTP2 = http2
	server.StartTLS()
	t.Cleanup(server.Close)
	return func(ctx context.Context, method, key string) {
		req, err := http.NewRequestWithContext(ctx, method, server.URL, http.NoBody)
		require.NoError(t, err)
		if key != "" {
			req.Header.Set("Idempotency-Key", key)
		}
		resp, err := server.Client().Do(req)
		require.NoError(t, err)
		require.NoError(t, resp.Body.Close())
		require.Equal(t, http2, resp.ProtoMajor == 2)
	}
}

// A call creates an invoice, and its request for the PDF is then rejected or refused. That error
// says nothing about the invoice, so the ledger must not take the call for one that did nothing.
func TestDo_EarlierRequest(t *testing.T) {
	t.Parallel()

	keyless, keyed := calls.Options{KeyTTL: calls.NoKeys}, calls.Options{KeyTTL: hour}
	searchable := calls.Options{AskFirst: true, WasItDone: func(context.Context, calls.Call) ([]byte, calls.Answer, error) {
		return nil, calls.No, nil
	}}
	tests := []struct {
		name, method string
		opts         calls.Options
		sendsKey     bool
		http2        bool

		// The states after a second request that was not sent, and after one that the provider has refused.
		rejected, refused string
	}{
		{name: "Post", method: "POST", opts: keyless, rejected: "started", refused: "unknown"},
		{name: "Put", method: "PUT", opts: keyless, rejected: "started", refused: "unknown"},
		{name: "Get", method: "GET", opts: keyless, rejected: "ready", refused: "failed"},
		{name: "Head", method: "HEAD", opts: keyless, rejected: "ready", refused: "failed"},
		{name: "PostOverHTTP2", method: "POST", opts: keyless, http2: true, rejected: "started", refused: "unknown"},
		{name: "DeleteOverHTTP2", method: "DELETE", opts: keyless, http2: true, rejected: "started", refused: "unknown"},
		{name: "GetOverHTTP2", method: "GET", opts: keyless, http2: true, rejected: "ready", refused: "failed"},
		{name: "PostToASearchableProvider", method: "POST", opts: searchable, rejected: "started", refused: "failed"},
		{name: "PostWithTheKey", method: "POST", opts: keyed, sendsKey: true, rejected: "started", refused: "unknown"},
		{name: "TokenForAProviderWithKeys", method: "POST", opts: keyed, rejected: "ready", refused: "unknown"},                                    // or a charge without its key
		{name: "TokenForAKeyInTheBody", method: "POST", opts: calls.Options{KeyTTL: hour, KeyInBody: true}, rejected: "ready", refused: "unknown"}, // or a charge
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			b, send := setup(t), sending(t, tt.http2)
			stateAfter := func(second func(context.Context) error) string {
				b.exec(t, `DELETE FROM calls`)
				_, err := b.doWith(t, func(ctx context.Context, key string) ([]byte, error) {
					if !tt.sendsKey {
						key = ""
					}
					send(ctx, tt.method, key)
					return nil, second(ctx)
				}, tt.opts)
				require.Error(t, err)
				return b.row(t).State
			}

			require.Equal(t, tt.rejected, stateAfter(func(context.Context) error { return unsent{errReset} }))
			require.Equal(t, tt.refused, stateAfter(func(ctx context.Context) error {
				send(ctx, http.MethodGet, "")
				return handler.Permanent(errors.New("status 404"))
			}))
		})
	}
}

// A call without keys passes two requests of an unknown protocol through Breaker.Do, and the second is rejected.
// The first may have sent a mail, unless it has failed before it sent anything, or was only an HTTP lookup.
func TestDo_EarlierWorkBehindABreaker(t *testing.T) {
	t.Parallel()

	send := sending(t, false)
	tests := []struct {
		name  string
		first func(context.Context) error
		opts  calls.Options
		want  string
	}{
		{name: "Mail", first: func(context.Context) error { return nil }, opts: calls.Options{KeyTTL: calls.NoKeys}, want: "started"},
		{name: "LostAnswer", first: func(context.Context) error { return errReset }, opts: calls.Options{KeyTTL: calls.NoKeys}, want: "started"},
		{name: "NotSent", first: func(context.Context) error { return unsent{errReset} }, opts: calls.Options{KeyTTL: calls.NoKeys}, want: "ready"},
		{name: "Lookup", first: func(ctx context.Context) error { send(ctx, "GET", ""); return nil }, opts: calls.Options{KeyTTL: calls.NoKeys}, want: "ready"},
		{name: "TokenForAProviderWithKeys", first: func(context.Context) error { return nil }, opts: calls.Options{KeyTTL: hour}, want: "ready"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			b, closed, open := setup(t), breaker.New("first", breaker.Config{}), breaker.New("second", breaker.Config{OpenFor: 1})
			defer holdOpen(open).Abort()

			_, err := b.doWith(t, func(ctx context.Context, _ string) ([]byte, error) {
				_ = closed.Do(ctx, tt.first)
				return nil, open.Do(ctx, func(context.Context) error { return nil })
			}, tt.opts)

			require.ErrorIs(t, err, breaker.ErrOpen)
			require.Equal(t, tt.want, b.row(t).State)
		})
	}
}

// The transport knows each request's method, also that of a DELETE without a body, which shows in no header.
func TestDo_EarlierDelete(t *testing.T) {
	t.Parallel()

	b, server := setup(t), httptest.NewServer(http.NotFoundHandler())
	defer server.Close()
	client := httpbreaker.New(httpbreaker.Config{Base: server.Client().Transport}).Client()

	_, err := b.doWith(t, func(ctx context.Context, _ string) ([]byte, error) {
		req, _ := http.NewRequestWithContext(ctx, http.MethodDelete, server.URL, nil)
		resp, err := client.Do(req)
		require.NoError(t, err)
		require.NoError(t, resp.Body.Close())
		return nil, unsent{errReset}
	}, calls.Options{KeyTTL: calls.NoKeys})

	require.Error(t, err)
	require.Equal(t, "started", b.row(t).State)
}

// A breaker rejects a request, and the function then sends its mail in a way that the ledger cannot see.
// That outcome stays unknown, even if the error also mentions the rejection.
func TestDo_FallbackAfterARejection(t *testing.T) {
	t.Parallel()

	for name, report := range map[string]func(rejection error) error{
		"Alone":     func(error) error { return errReset },
		"Wrapped":   func(rejection error) error { return fmt.Errorf("%s; fallback: %w", rejection.Error(), errReset) },
		"Flattened": func(rejection error) error { return errors.New(rejection.Error() + "; fallback: EOF") },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			b, open := setup(t), breaker.New("first", breaker.Config{OpenFor: 1})
			defer holdOpen(open).Abort()

			_, err := b.doWith(t, func(ctx context.Context, _ string) ([]byte, error) {
				return nil, report(open.Do(ctx, func(context.Context) error { return nil }))
			}, calls.Options{KeyTTL: calls.NoKeys})

			require.Error(t, err)
			require.Equal(t, "started", b.row(t).State)
		})
	}
}

// A mail is sent through Breaker.Do, while an SMS fails unsent. Nothing that the SMS does may hide the mail.
func TestDo_WorkBesideOtherWork(t *testing.T) {
	t.Parallel()

	b, send := setup(t), sending(t, false)
	mail, sms := breaker.New("mail", breaker.Config{}), breaker.New("sms", breaker.Config{})

	_, err := b.doWith(t, func(call context.Context, _ string) (_ []byte, err error) {
		_ = mail.Do(call, func(context.Context) error {
			err = sms.Do(call, func(ctx context.Context) error {
				send(ctx, http.MethodGet, "")
				return calls.NotSent(io.EOF)
			})
			return io.EOF // the mail's answer is lost, and its error has the same text
		})
		return nil, err
	}, calls.Options{KeyTTL: calls.NoKeys})

	require.Error(t, err)
	require.Equal(t, "started", b.row(t).State)
}

// A call creates an invoice under its key, and the URL of the PDF is invalid. That error is permanent and
// unsent, but a new key would create a second invoice.
func TestDo_InvalidSecondRequest(t *testing.T) {
	t.Parallel()

	b, send := setup(t), sending(t, false)

	_, err := b.doWith(t, func(ctx context.Context, key string) ([]byte, error) {
		send(ctx, http.MethodPost, key)
		return nil, handler.Permanent(calls.NotSent(errReset))
	}, calls.Options{KeyTTL: hour})

	require.ErrorIs(t, err, handler.ErrCallUnknown)
}

// Without keys, an SDK tries to repeat a request whose answer was lost, and then returns a permanent error.
// The first may still be running, so the ledger must not ask the provider before its deadline.
func TestDo_ResentWithoutKeys(t *testing.T) {
	t.Parallel()

	b, g := setup(t), newGateway(t, reply{}, reply{})
	provider := lookup{answer: calls.No}

	_, err := b.doWith(t, func(ctx context.Context, _ string) ([]byte, error) {
		for range 2 {
			_, _ = g.charge(ctx, "not the call's key")
		}
		return nil, handler.Permanent(errReset)
	}, calls.Options{KeyTTL: calls.NoKeys, Timeout: hour, WasItDone: provider.ask})

	require.True(t, handler.IsInFlight(err), err)
	require.Empty(t, provider.asked)
}

// A plain client has sent a request without a body, and a rate limit holds the next one back. That request
// may have been a DELETE, so the function must not be stopped and run again.
func TestRateLimit_AfterAPlainClient(t *testing.T) {
	t.Parallel()

	b, plain, limited := setup(t), sending(t, false), answering(t, "120", "", 429)
	beginHold(t, limited)

	err := b.doInBacklog(t, func(ctx context.Context, key string) ([]byte, error) {
		plain(ctx, http.MethodDelete, "")
		ctx, cancel := context.WithTimeout(ctx, time.Millisecond) // shortens the sleep
		defer cancel()
		return limited(ctx, key)
	}, calls.Options{KeyTTL: calls.NoKeys, RateLimitMeansNotDone: true})

	require.Error(t, err)
	require.Equal(t, "started", b.row(t).State)
}
