package httpbreaker_test

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/oauth2"
	"golang.org/x/oauth2/clientcredentials"

	"github.com/semel-go/semel/breaker"
	"github.com/semel-go/semel/breaker/httpbreaker"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/provider/request"
)

const (
	shopURL = "https://shop.invalid"

	// latency is the time that a [shop] takes for a request or a login.
	latency = 50 * time.Millisecond
)

// shop is a provider in memory with an OAuth login, for a test under synctest. Its tokens count from 1. It
// refuses every request to /forbidden with 401.
type shop struct {
	transport *httpbreaker.Transport

	// Set these fields before the first request.
	lifetime   int // of a token, in seconds
	refusal    int // the status for a revoked token
	retryAfter string

	// loginStatus is the status of the login, if that fails. revoked is the latest token that is revoked.
	loginStatus, revoked atomic.Int64

	mu     sync.Mutex  // guards logins
	logins []time.Time // also the failed ones
}

func newShop(cfg httpbreaker.Config) *shop {
	s := &shop{lifetime: 3600, refusal: http.StatusUnauthorized}
	credentials := clientcredentials.Config{TokenURL: shopURL + "/token", AuthStyle: oauth2.AuthStyleInHeader}
	cfg.Base, cfg.Logger, cfg.TokenHosts = s, slog.New(slog.DiscardHandler), []string{shopURL}
	cfg.Login = func(ctx context.Context, _ string) (httpbreaker.Token, error) {
		return credentials.Token(context.WithValue(ctx, oauth2.HTTPClient, &http.Client{Transport: s}))
	}
	s.transport = httpbreaker.New(cfg)
	return s
}

func (s *shop) RoundTrip(req *http.Request) (*http.Response, error) {
	defer time.Sleep(latency)
	resp := &http.Response{StatusCode: http.StatusOK, Header: http.Header{}, Body: http.NoBody}
	var token int64
	_, _ = fmt.Sscanf(req.Header.Get("Authorization"), "Bearer %d", &token)
	switch {
	case req.URL.Path == "/token":
		s.serveLogin(resp)
	case req.URL.Path == "/forbidden":
		resp.StatusCode = http.StatusUnauthorized
	case req.URL.Path != "/public" && token <= s.revoked.Load():
		resp.StatusCode = s.refusal
	}
	return resp, nil
}

func (s *shop) serveLogin(resp *http.Response) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.logins = append(s.logins, time.Now())
	body := fmt.Sprintf(`{"access_token": "%d", "expires_in": %d}`, len(s.logins), s.lifetime)
	if status := s.loginStatus.Load(); status != 0 {
		resp.StatusCode, body = int(status), `{"error": "secret-42"}`
		resp.Header.Set("Retry-After", s.retryAfter)
	}
	resp.Body = io.NopCloser(strings.NewReader(body))
}

func (s *shop) post(ctx context.Context, path string) error {
	return postTo(ctx, s.transport, shopURL+path, nil)
}

func (s *shop) breaker() *breaker.Breaker { return s.transport.Breaker("shop.invalid") }

// requireLogins returns the number of logins, and fails unless they were at least gap apart.
func (s *shop) requireLogins(t *testing.T, gap time.Duration) int {
	t.Helper()
	s.mu.Lock()
	logins := slices.Clone(s.logins)
	s.mu.Unlock()
	for i := 1; i < len(logins); i++ {
		require.GreaterOrEqual(t, logins[i].Sub(logins[i-1]), gap, "login %d", i+1)
	}
	return len(logins)
}

// work calls send in eight workers for the time d, with a growing number. It counts the results.
func work(d time.Duration, send func(n int64) error) (succeeded, permanent, other int) {
	var mu sync.Mutex // guards the results
	var n atomic.Int64
	var workers sync.WaitGroup
	end := time.Now().Add(d)
	for range 8 {
		workers.Go(func() {
			for time.Now().Before(end) {
				err := send(n.Add(1))
				mu.Lock()
				switch {
				case err == nil:
					succeeded++
				case handler.IsPermanent(err):
					permanent++
				default:
					other++
				}
				mu.Unlock()
				time.Sleep(time.Millisecond)
			}
		})
	}
	workers.Wait()
	return succeeded, permanent, other
}

// x/oauth2 calls a token invalid 10 s before its end. With tokens that last no longer, each request logged in.
func TestLogin_ShortTokens(t *testing.T) {
	t.Parallel()

	synctest.Test(t, func(t *testing.T) {
		s := newShop(httpbreaker.Config{})
		s.lifetime = 10

		succeeded, permanent, other := work(20*time.Second, func(int64) error { return s.post(t.Context(), "/") })

		require.Greater(t, s.requireLogins(t, time.Second), 15)
		require.Greater(t, succeeded, 2500)
		require.Zero(t, permanent+other)
	})
}

// The provider answers one order in ten with 401, because a permission is missing. Each of them caused a login. Now
// they share few logins, and neither occupy the workers nor open the breaker.
func TestLogin_401ForAMissingPermission(t *testing.T) {
	t.Parallel()

	synctest.Test(t, func(t *testing.T) {
		s := newShop(httpbreaker.Config{})
		usual, _, _ := work(20*time.Second, func(int64) error { return s.post(t.Context(), "/") })

		succeeded, permanent, other := work(20*time.Second, func(n int64) error {
			if n%10 == 0 {
				return s.post(t.Context(), "/forbidden")
			}
			return s.post(t.Context(), "/")
		})

		s.requireLogins(t, time.Second)
		require.Greater(t, succeeded, usual*2/3)
		require.Equal(t, (succeeded+permanent)/10, permanent)
		require.Zero(t, other)
		require.Zero(t, s.breaker().Stats().Opened)
	})
}

// Forbidden requests wait for one login, and are then refused in a row. Other requests have succeeded meanwhile, so
// the credentials are not at fault.
func TestLogin_ResendsInARowOpenNoBreaker(t *testing.T) {
	t.Parallel()

	synctest.Test(t, func(t *testing.T) {
		s := newShop(httpbreaker.Config{})
		require.NoError(t, s.post(t.Context(), "/"))
		errs := make(chan error, 20)
		for range 20 {
			go func() { errs <- s.post(t.Context(), "/forbidden") }()
		}
		time.Sleep(2 * latency)

		require.NoError(t, s.post(t.Context(), "/"))

		time.Sleep(time.Minute)
		for range 20 {
			err := <-errs
			require.True(t, handler.IsPermanent(err), err)
		}
		require.Equal(t, breaker.Closed, s.breaker().State())
	})
}

// A token is revoked, while it is new or old. The refused requests wait for the next login, and all succeed. An old
// token is also replaced if a path that ignores tokens goes on working.
func TestLogin_Revoked(t *testing.T) {
	t.Parallel()

	for name, tt := range map[string]struct {
		age       time.Duration
		otherPath string
	}{
		"New": {0, "/"},
		"Old": {time.Minute, "/public"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			synctest.Test(t, func(t *testing.T) {
				s := newShop(httpbreaker.Config{})
				require.NoError(t, s.post(t.Context(), "/"))
				time.Sleep(tt.age)
				s.revoked.Store(1)

				_, permanent, other := work(5*time.Second, func(n int64) error { return s.post(t.Context(), []string{"/", tt.otherPath}[n%2]) })

				require.Zero(t, permanent+other)
				require.Equal(t, 2, s.requireLogins(t, time.Second))
				require.Zero(t, s.breaker().Stats().Failures)
			})
		})
	}
}

// A refused request has too little time to wait for the next login. Its message waits as for a rate limit, and the
// breaker counts nothing.
func TestLogin_NoTimeToWait(t *testing.T) {
	t.Parallel()

	synctest.Test(t, func(t *testing.T) {
		s := newShop(httpbreaker.Config{})
		s.revoked.Store(1)
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()

		err := s.post(ctx, "/")

		require.True(t, request.IsRateLimited(err) && request.IsNotSent(err), err)
		require.Zero(t, s.breaker().Stats().Failures)
		delay, _ := handler.RetryDelay(err)
		time.Sleep(delay)
		require.NoError(t, s.post(t.Context(), "/"))
	})
}

// The provider refuses every token, or every login, for ten minutes. The breaker opens, the logins stay few, and the
// requests succeed again afterwards.
func TestLogin_LastingRefusal(t *testing.T) {
	t.Parallel()

	for name, tt := range map[string]struct {
		refusal, loginStatus int
		retryAfter           string
		isStream             bool
		gap                  time.Duration
		maxLogins            int
		cause                string
	}{
		"Token401":          {refusal: 401, gap: time.Second, maxLogins: 25, cause: "credentials refused"},
		"Token401ToAStream": {refusal: 401, isStream: true, gap: time.Second, maxLogins: 25, cause: "credentials refused"},
		"Token403":          {refusal: 403, gap: time.Second, maxLogins: 25, cause: "credentials refused"},
		"Login400":          {loginStatus: 400, gap: time.Second, maxLogins: 45, cause: "log in: credentials refused: status 400 Bad Request"},
		"Login401":          {loginStatus: 401, gap: time.Second, maxLogins: 45, cause: "log in: credentials refused: status 401 Unauthorized"},
		"Login429":          {loginStatus: 429, gap: time.Second, maxLogins: 70, cause: "log in: status 429"},
		"Login429For20s":    {loginStatus: 429, retryAfter: "20", gap: 20 * time.Second, maxLogins: 30, cause: "log in: status 429"},
		"Login429ForADay":   {loginStatus: 429, retryAfter: "86400", gap: 5 * time.Minute, maxLogins: 3, cause: "log in: status 429"},
		"Login503For60s":    {loginStatus: 503, retryAfter: "60", gap: time.Minute, maxLogins: 11, cause: "log in: status 503"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			synctest.Test(t, func(t *testing.T) {
				s := newShop(httpbreaker.Config{})
				s.refusal, s.retryAfter = tt.refusal, tt.retryAfter
				s.loginStatus.Store(int64(tt.loginStatus))
				s.revoked.Store(1 << 20)
				send := func(int64) error {
					defer time.Sleep(time.Second)
					if tt.isStream {
						return postTo(t.Context(), s.transport, shopURL, io.LimitReader(strings.NewReader("x"), 1))
					}
					return s.post(t.Context(), "/")
				}

				_, permanent, _ := work(10*time.Minute, send)

				require.LessOrEqual(t, s.requireLogins(t, tt.gap), tt.maxLogins)
				require.Equal(t, breaker.Open, s.breaker().State())
				require.ErrorContains(t, s.breaker().Cause(), tt.cause)
				require.NotContains(t, s.breaker().Cause().Error(), "secret-42")
				if tt.loginStatus != 0 {
					require.Zero(t, permanent)
				}

				s.loginStatus.Store(0)
				s.revoked.Store(0)
				time.Sleep(6 * time.Minute)
				require.NoError(t, send(0))
			})
		})
	}
}

// The login limits its rate, and names a time. That is no outage: a request that needs the login waits, and the
// others keep their token.
func TestLogin_RateLimited(t *testing.T) {
	t.Parallel()

	synctest.Test(t, func(t *testing.T) {
		s := newShop(httpbreaker.Config{})
		s.retryAfter = "20"
		require.NoError(t, s.post(t.Context(), "/"))
		time.Sleep(time.Minute)
		s.loginStatus.Store(http.StatusTooManyRequests)

		due := time.Now().Add(20 * time.Second)
		for range 6 {
			err := s.post(t.Context(), "/forbidden")
			require.True(t, request.IsRateLimited(err) && request.IsNotSent(err), err)
			delay, _ := handler.RetryDelay(err)
			require.GreaterOrEqual(t, delay, time.Until(due))
		}

		require.NoError(t, s.post(t.Context(), "/"))
		require.Equal(t, 2, s.requireLogins(t, time.Second))
	})
}

// One order in ten is forbidden, and the login limits its rate. If those orders waited for it, they would later be
// refused in a row, and open the breaker.
func TestLogin_RateLimitedBesideForbiddenRequests(t *testing.T) {
	t.Parallel()

	synctest.Test(t, func(t *testing.T) {
		s := newShop(httpbreaker.Config{})
		s.retryAfter = "60"
		usual, _, _ := work(20*time.Second, func(int64) error { return s.post(t.Context(), "/") })
		s.loginStatus.Store(http.StatusTooManyRequests)

		succeeded, permanent, other := work(20*time.Second, func(n int64) error {
			if n%10 == 0 {
				return s.post(t.Context(), "/forbidden")
			}
			return s.post(t.Context(), "/")
		})

		require.LessOrEqual(t, other, 2, "only the last ones may find no later request")
		require.Equal(t, (succeeded+permanent+other)/10, permanent+other)
		require.Greater(t, succeeded, usual*2/3)
		require.Equal(t, 2, s.requireLogins(t, time.Second))
		require.Zero(t, s.breaker().Stats().Opened)
	})
}

// The login fails after a 401. All requests then wait for it, or else the forbidden ones alone would use up their
// attempts, or gather and later be refused in a row.
func TestLogin_FailureDropsTheRefusedToken(t *testing.T) {
	t.Parallel()

	synctest.Test(t, func(t *testing.T) {
		s := newShop(httpbreaker.Config{})
		require.NoError(t, s.post(t.Context(), "/"))
		s.loginStatus.Store(http.StatusServiceUnavailable)
		require.ErrorContains(t, s.post(t.Context(), "/forbidden"), "log in: status 503")

		err := s.post(t.Context(), "/")

		require.ErrorContains(t, err, "log in: status 503")
		require.True(t, request.IsNotSent(err), err)
		s.loginStatus.Store(0)
		time.Sleep(time.Second)
		require.NoError(t, s.post(t.Context(), "/"))
	})
}

// A provider refuses a revoked token with 403. Each trial sent that token again, until it expired.
func TestLogin_403ForARevokedToken(t *testing.T) {
	t.Parallel()

	synctest.Test(t, func(t *testing.T) {
		s := newShop(httpbreaker.Config{})
		s.refusal = http.StatusForbidden
		s.revoked.Store(1)
		for range 5 {
			require.Error(t, s.post(t.Context(), "/"))
		}
		require.Equal(t, 1, s.requireLogins(t, time.Second), "a single 403 causes no login")

		time.Sleep(s.breaker().RetryIn())

		require.NoError(t, s.post(t.Context(), "/"))
	})
}

// More names are in use than MaxBreakers allows. The logins of each are still a second apart.
func TestLogin_BeyondMaxBreakers(t *testing.T) {
	t.Parallel()

	synctest.Test(t, func(t *testing.T) {
		s := newShop(httpbreaker.Config{MaxBreakers: 1, Name: func(req *http.Request) string { return req.URL.Path }})

		for range 3 {
			for _, account := range []string{"/a", "/b", "/c"} {
				require.NoError(t, s.post(t.Context(), account))
			}
		}

		require.Equal(t, 3, s.requireLogins(t, 0))
	})
}

// A login of the user's own returns the error of Check. Its status and its Retry-After count too.
func TestLogin_ErrorOfCheck(t *testing.T) {
	t.Parallel()

	failWith := func(status int) error {
		return postTo(t.Context(), (&gatekeeper{}).transport(httpbreaker.Config{Login: func(context.Context, string) (httpbreaker.Token, error) {
			return nil, fmt.Errorf("get a token: %w", httpbreaker.Check(&http.Response{StatusCode: status, Header: http.Header{"Retry-After": {"60"}}}))
		}}), "https://a.invalid", nil)
	}

	require.ErrorIs(t, failWith(http.StatusBadRequest), breaker.ErrRefused)
	delay, _ := handler.RetryDelay(failWith(http.StatusTooManyRequests))
	require.Greater(t, delay, 30*time.Second)
}
