package webhook_test

import (
	"bytes"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/breaker"
	"github.com/semel-go/semel/breaker/httpbreaker"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/transports/webhook"
)

// The status and Retry-After determine the result. The body is ignored.
func TestPublisher_Status(t *testing.T) {
	t.Parallel()

	const (
		success = iota
		retryable
		unrouted
		permanent
	)
	tests := map[int]int{
		200: success, 201: success, 202: success, 204: success, 299: success,
		408: retryable, 409: retryable, 425: retryable, 429: retryable,
		500: retryable, 501: retryable, 502: retryable, 503: retryable, 504: retryable, 505: retryable, 599: retryable,
		300: permanent, 301: permanent, 302: permanent, 303: permanent, 304: permanent, 307: permanent, 308: permanent,
		400: permanent, 401: permanent, 403: retryable, 404: unrouted, 405: unrouted, 410: permanent, 413: retryable, 415: permanent, 422: permanent, 431: permanent, 499: permanent,
	}
	for code, want := range tests {
		t.Run(fmt.Sprint(code), func(t *testing.T) {
			t.Parallel()

			e := listen(t, func(w http.ResponseWriter, r *http.Request) {
				w.Header().Set("Retry-After", "77")
				status(code)(w, r)
			})
			address, err := url.Parse(e.URL + "/hook?token=hunter2")
			require.NoError(t, err)
			address.User = url.UserPassword("user", "hunter2")
			p := sender(t, address.String(), webhook.PublisherConfig{})

			err = publish(t, p, numbered(1))

			require.Len(t, e.seen(), 1)
			if want == success {
				require.NoError(t, err)
				return
			}
			require.ErrorContains(t, err, fmt.Sprintf(`publish message "evt_1": POST %s: status %d`, address.Host, code))
			for _, secret := range []string{"hunter2", "1999", senderSecret, "hello"} {
				require.NotContains(t, strings.ReplaceAll(err.Error(), address.Host, ""), secret)
			}
			require.Equal(t, want == permanent, handler.IsPermanent(err))
			require.False(t, handler.IsUnavailable(err), "one message says nothing about the endpoint")
			delay, asked := handler.RetryDelay(err)
			require.Equal(t, want == retryable, asked)
			if asked {
				require.Equal(t, 77*time.Second, delay)
			}
		})
	}
}

// Retry-After is in seconds, a date or a Unix time, and is capped at one hour. Invalid
// values are ignored.
func TestPublisher_RetryAfter(t *testing.T) {
	t.Parallel()

	for text, want := range map[string]time.Duration{
		"0": 0, "3": 3 * time.Second, "86400": time.Hour, "99999999999999999999999": time.Hour, "-1": -1, "soon": -1, "": -1,
		"Mon, 30 Nov 2026 10:00:07 GMT": 7 * time.Second, "Mon, 30 Nov 2026 09:00:00 GMT": 0, "Mon, 30 Nov 2099 09:00:00 GMT": time.Hour,
		"1796032803": 3 * time.Second,
	} {
		t.Run(text, func(t *testing.T) {
			t.Parallel()

			e := listen(t, func(w http.ResponseWriter, _ *http.Request) {
				w.Header().Set("Date", "Mon, 30 Nov 2026 10:00:00 GMT")
				w.Header().Set("Retry-After", text)
				w.WriteHeader(http.StatusServiceUnavailable)
			})

			err := publish(t, sender(t, e.URL, webhook.PublisherConfig{}), numbered(1))

			delay, asked := handler.RetryDelay(err)
			require.Equal(t, want >= 0, asked)
			require.Equal(t, max(want, 0), delay)
		})
	}
}

// An endpoint sends the reset of its quota instead of Retry-After. Its 403 once sent the event to quarantine.
func TestPublisher_QuotaReset(t *testing.T) {
	t.Parallel()

	for _, code := range []int{403, 429} {
		e := listen(t, func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("X-RateLimit-Remaining", "0")
			w.Header().Set("X-RateLimit-Reset", "7")
			w.WriteHeader(code)
		})

		err := publish(t, sender(t, e.URL, webhook.PublisherConfig{}), numbered(1))

		require.False(t, handler.IsPermanent(err))
		delay, _ := handler.RetryDelay(err)
		require.Equal(t, 7*time.Second, delay)
	}
}

// A redirect is not followed: the other host gets neither payload nor
// signature. The error shows the redacted location.
func TestPublisher_Redirect(t *testing.T) {
	t.Parallel()

	for _, code := range []int{301, 302, 303, 307, 308} {
		t.Run(fmt.Sprint(code), func(t *testing.T) {
			t.Parallel()

			elsewhere := listen(t, status(http.StatusOK))
			other := strings.TrimPrefix(elsewhere.URL, "http://")
			e := listen(t, func(w http.ResponseWriter, r *http.Request) {
				w.Header().Set("Location", "http://user:hunter2@"+other+"/login?next=hunter2#hunter2")
				w.WriteHeader(code)
			})

			err := publish(t, sender(t, e.URL, webhook.PublisherConfig{}), numbered(1))

			require.True(t, handler.IsPermanent(err))
			require.ErrorContains(t, err, `the location is at "`+elsewhere.URL+`", and redirects are not followed`)
			require.NotContains(t, err.Error(), "hunter2")
			require.Empty(t, elsewhere.seen())
			require.Len(t, e.seen(), 1)
		})
	}
	t.Run("Relative", func(t *testing.T) {
		t.Parallel()

		e := listen(t, func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Location", "/hook/")
			w.WriteHeader(http.StatusMovedPermanently)
		})
		err := publish(t, sender(t, e.URL+"/hook", webhook.PublisherConfig{}), numbered(1))
		require.ErrorContains(t, err, `the location is at "`+e.URL+`"`)
	})
	t.Run("NoLocation", func(t *testing.T) {
		t.Parallel()

		err := publish(t, sender(t, listen(t, status(http.StatusFound)).URL, webhook.PublisherConfig{}), numbered(1))
		require.True(t, handler.IsPermanent(err))
		require.ErrorContains(t, err, "status 302 Found: redirects are not followed")
	})
}

// An endless response body does not block the publisher.
func TestPublisher_LargeAnswer(t *testing.T) {
	t.Parallel()

	for _, code := range []int{http.StatusOK, http.StatusBadRequest} {
		t.Run(fmt.Sprint(code), func(t *testing.T) {
			t.Parallel()

			e := listen(t, func(w http.ResponseWriter, r *http.Request) {
				w.WriteHeader(code)
				page := bytes.Repeat([]byte("x"), 1<<16)
				for {
					if _, err := w.Write(page); err != nil {
						return
					}
				}
			})
			err := publish(t, sender(t, e.URL, webhook.PublisherConfig{}), numbered(1))
			require.Equal(t, code == http.StatusOK, err == nil)
		})
	}
}

// An endpoint sends its status and leaves the body open.
// The status decides the result, without a wait for the request's timeout.
func TestPublisher_OpenBody(t *testing.T) {
	t.Parallel()

	for _, code := range []int{http.StatusOK, http.StatusAccepted, http.StatusBadRequest, http.StatusServiceUnavailable} {
		t.Run(fmt.Sprint(code), func(t *testing.T) {
			t.Parallel()

			e := listen(t, func(w http.ResponseWriter, r *http.Request) {
				status(code)(w, r)
				_ = http.NewResponseController(w).Flush()
				<-r.Context().Done()
			})
			p := sender(t, e.URL, webhook.PublisherConfig{RequestTimeout: 5 * time.Minute})
			results := make(chan error, 1)

			go func() { results <- p.Publish(t.Context(), []*handler.Message{numbered(1)})[0] }()

			select {
			case err := <-results:
				require.Equal(t, code/100 == 2, err == nil, err)
				require.Equal(t, code == http.StatusBadRequest, handler.IsPermanent(err))
			case <-time.After(testTimeout):
				require.Fail(t, "the publisher waits for the body")
			}
		})
	}
}

// An endpoint limits the rate with 403 and Retry-After.
// No event goes to quarantine, and the publisher pauses as it does after a 429.
func TestPublisher_RateLimitedBy403(t *testing.T) {
	t.Parallel()

	e := listen(t, func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Retry-After", "300")
		w.WriteHeader(http.StatusForbidden)
	})
	p := sender(t, e.URL, webhook.PublisherConfig{})

	for n := range 6 {
		err := publish(t, p, numbered(n))
		require.Error(t, err)
		require.False(t, handler.IsPermanent(err))
		require.NotContains(t, err.Error(), "secret")
	}

	require.Len(t, e.seen(), 3)
}

// The publisher's Transport had a breaker of its own, which held the requests back. Events that were
// never sent spent their attempts.
func TestPublisher_TransportHoldsBack(t *testing.T) {
	t.Parallel()

	for name, code := range map[string]int{"OpenBreaker": http.StatusServiceUnavailable, "RateLimit": http.StatusTooManyRequests} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			e := listen(t, func(w http.ResponseWriter, _ *http.Request) {
				w.Header().Set("Retry-After", "100")
				w.WriteHeader(code)
			})
			transport := httpbreaker.New(httpbreaker.Config{Base: e.Client().Transport, Breaker: breaker.Config{Failures: 1}})
			p := sender(t, e.URL, webhook.PublisherConfig{Transport: transport})
			require.False(t, handler.IsBrokerDown(publish(t, p, numbered(1))), "this request was sent")

			err := publish(t, p, numbered(2))

			require.Len(t, e.seen(), 1)
			require.ErrorIs(t, err, breaker.ErrOpen)
			require.True(t, handler.IsBrokerDown(err))
		})
	}
}

// Another request held the only seat of the publisher's Transport, until the event's time was up.
// The unsent event spent an attempt, as if the endpoint had not answered.
func TestPublisher_TransportHasNoSeat(t *testing.T) {
	t.Parallel()

	e := listen(t, func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write([]byte("unread")) })
	transport := httpbreaker.New(httpbreaker.Config{Base: e.Client().Transport, MaxConcurrent: 1, RequestTimeout: time.Hour})
	other, err := http.NewRequestWithContext(t.Context(), http.MethodGet, e.URL, nil)
	require.NoError(t, err)
	resp, err := transport.RoundTrip(other)
	require.NoError(t, err)
	defer func() { _ = resp.Body.Close() }()
	p := sender(t, e.URL, webhook.PublisherConfig{Transport: transport, RequestTimeout: 20 * time.Millisecond})

	err = publish(t, p, numbered(1))

	require.Len(t, e.seen(), 1)
	require.True(t, handler.IsBrokerDown(err), "%v", err)
}
