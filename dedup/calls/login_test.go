package calls_test

import (
	"context"
	"fmt"
	"math"
	"net/http"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/oauth2"

	"github.com/semel-go/semel/breaker"
	"github.com/semel-go/semel/breaker/httpbreaker"
	"github.com/semel-go/semel/dedup/calls"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/operator/health"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/services"
)

// loggedIn returns a transport that logs in to the carrier, which then demands a token.
func (c *carrier) loggedIn(t *testing.T, cfg httpbreaker.Config) *httpbreaker.Transport {
	t.Helper()
	c.needsToken = true
	cfg.TokenHosts = []string{c.url}
	cfg.Login = func(ctx context.Context, _ string) (httpbreaker.Token, error) { return c.credentials().Token(ctx) }
	return c.transport(t, cfg)
}

// requireNoSecret fails if a token, or a response of the login, is in the log or in a table.
func (c *carrier) requireNoSecret(t *testing.T) {
	t.Helper()
	require.NotContains(t, c.log.String(), secret)
	for _, table := range []string{"calls", "dead_letters", "inbox_messages", "activity_pauses", "activity_messages", "activity_alarms"} {
		require.Zero(t, c.Count(t, `SELECT count(*) FROM `+table+` r WHERE r::text ~ ($1 || '|' || encode($1::text::bytea, 'hex'))`, secret), table)
	}
}

// The login is down, or the provider revokes a token early. The provider has no idempotency keys. Still no call is
// unknown, no message is a dead letter, and all workers share one login.
func TestLogin_Incidents(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	down := func(c *carrier) { c.failingLogins = 2 }
	revoke := func(c *carrier) { c.revoked = c.logins }
	for name, tt := range map[string]struct {
		rounds []func(*carrier)
		logins int
	}{
		"Limited":        {[]func(*carrier){func(c *carrier) { c.failingLogins, c.loginFailure = 2, http.StatusTooManyRequests }}, 1},
		"Down":           {[]func(*carrier){down}, 1},
		"Revoked":        {[]func(*carrier){revoke, revoke}, 2},
		"RevokedAndDown": {[]func(*carrier){revoke, func(c *carrier) { revoke(c); down(c) }}, 2},
	} {
		for _, way := range []string{"Backlog", "Gate", "Rate"} {
			t.Run(name+"/"+way, func(t *testing.T) {
				t.Parallel()

				c, cfg := newCarrier(t), httpbreaker.Config{}
				if way == "Rate" {
					cfg.MaxRate = c.ledger.Rate(100, time.Second)
				}
				transport := c.loggedIn(t, cfg)
				c.consume(t, c.booking(c.sender(transport.Client(), "POST /book", false), noKeys()), inbox.Config{Gates: c.gatesIf(t, way == "Gate", transport)})

				for i, incident := range tt.rounds {
					c.with(func() { incident(c) })
					require.Equal(t, tally{Effects: 20 * (i + 1)}, c.play(t, 20))
				}

				c.with(func() { require.Equal(t, tt.logins, c.logins) })
				c.requireNoSecret(t)
			})
		}
	}
}

// The provider refuses each new token too, and quotes it. The request is sent twice, and its message becomes an
// ordinary dead letter, whose stored response lacks the token.
func TestLogin_RefusedForGood(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	c := newCarrier(t)
	c.revoked = math.MaxInt
	c.consume(t, c.booking(c.sender(c.loggedIn(t, httpbreaker.Config{}).Client(), "POST /book", false), noKeys()), inbox.Config{})

	require.Equal(t, tally{Letters: 1}, c.play(t, 1))

	require.Equal(t, []string{"/book 1", "/book 1"}, c.received())
	require.Equal(t, 1, c.Count(t, `SELECT count(*) FROM calls WHERE error_body = $1`, []byte("invalid token: Bearer ...\n")))
	c.requireNoSecret(t)
}

// After a 401, the ledger judges the call by the resend alone.
func TestLogin_AfterTheResend(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	for name, tt := range map[string]struct {
		o      calls.Options
		status int
		want   tally
	}{
		"RefusalWithKey": {calls.Options{KeyTTL: hour}, http.StatusUnprocessableEntity, tally{Effects: 1, Letters: 1}},
		"Refusal":        {noKeys(), http.StatusUnprocessableEntity, tally{Effects: 1, Letters: 1}},
		"RateLimit":      {calls.Options{KeyTTL: calls.NoKeys, RateLimitMeansNotDone: true}, http.StatusTooManyRequests, tally{Effects: 2}},
		"LostWithKey":    {calls.Options{KeyTTL: hour}, loseResponse, tally{Effects: 2}},
		"Lost":           {noKeys(), loseResponse, tally{Effects: 1, Letters: 1, Unknown: 1}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			c := newCarrier(t)
			c.consume(t, c.booking(c.sender(c.loggedIn(t, httpbreaker.Config{}).Client(), "POST /book", tt.o.KeyTTL > 0), tt.o), inbox.Config{})
			c.play(t, 1)
			c.with(func() { c.revoked, c.script = c.logins, []int{tt.status} })

			require.Equal(t, tt.want, c.play(t, 1))
		})
	}
}

// A call's second request gets a 401, and the login then fails or limits its rate. The call's first write still counts,
// so it is not repeated.
func TestLogin_FailsAfterAWrite(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	for _, status := range []int{http.StatusServiceUnavailable, http.StatusTooManyRequests} {
		t.Run(fmt.Sprint(status), func(t *testing.T) {
			t.Parallel()

			c := newCarrier(t)
			book := c.sender(c.loggedIn(t, httpbreaker.Config{}).Client(), "POST /book", false)
			c.consume(t, c.booking(func(ctx context.Context, key string, p parcel) ([]byte, error) {
				if _, err := book(ctx, key, p); err != nil {
					return nil, err
				}
				c.with(func() { c.revoked, c.failingLogins, c.loginFailure = c.logins, math.MaxInt, status })
				return book(ctx, key, parcel{"label"})
			}, calls.Options{KeyTTL: calls.NoKeys, RateLimitMeansNotDone: true}), inbox.Config{})

			require.Equal(t, tally{Letters: 1, Unknown: 1}, c.play(t, 1))
			c.requireNoSecret(t)
		})
	}
}

// concerns returns the issues that semel check would report.
func (c *carrier) concerns(t *testing.T) []health.Concern {
	t.Helper()
	return health.Judge(health.NewStore(c.Schema).Read(t.Context(), c.Pool))
}

// The client secret has expired, and semel check reported that no action was required. It now names the credentials
// and the status. The messages wait, although they have few attempts, and continue with a new secret.
func TestLogin_ExpiredSecret(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	for way, status := range map[string]int{"Backlog": http.StatusBadRequest, "Gate": http.StatusUnauthorized} {
		t.Run(way, func(t *testing.T) {
			t.Parallel()

			c := newCarrier(t)
			c.failingLogins, c.loginFailure = math.MaxInt, status
			transport := c.loggedIn(t, httpbreaker.Config{})
			cfg := inbox.Config{Gates: c.gatesIf(t, way == "Gate", transport), Retry: inbox.Retry{Attempts: 3}}
			c.consume(t, c.booking(c.sender(transport.Client(), "POST /book", false), noKeys()), cfg)

			c.publish(t, 1)

			var found []health.Concern
			testkit.AwaitEvery(t, "the outage", testkit.Timeout, 100*time.Millisecond, func() bool {
				found = slices.DeleteFunc(c.concerns(t), func(c health.Concern) bool { return c.Kind != health.Rejected && c.Kind != health.Outage })
				return len(found) > 0
			})
			require.Equal(t, health.Rejected, found[0].Kind)
			require.Equal(t, health.NeedsPerson, found[0].Severity)
			require.Contains(t, found[0].Error, fmt.Sprintf("%s: status %d", breaker.ErrRefused, status))

			c.with(func() { c.failingLogins = 0 })
			require.Equal(t, tally{Effects: 1}, c.await(t))
			c.requireNoSecret(t)
		})
	}
}

// The login limits its rate, and a call has too little time to wait for it. Its message waits instead, on either
// of two replicas, and uses no attempt.
func TestLogin_WaitIsNoAttempt(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	c := newCarrier(t)
	c.failingLogins, c.loginFailure = 4, http.StatusTooManyRequests
	var replicas []*inbox.Inbox
	for _, transport := range []*httpbreaker.Transport{c.loggedIn(t, httpbreaker.Config{}), c.loggedIn(t, httpbreaker.Config{})} {
		replicas = append(replicas, c.consume(t, c.booking(c.sender(transport.Client(), "POST /book", false), noKeys()), inbox.Config{}))
	}

	require.Equal(t, tally{Effects: 20}, c.play(t, 20))

	require.Zero(t, replicas[0].Stats().FailedAttempts+replicas[1].Stats().FailedAttempts)
}

// A client fetches its own token inside the call, with or without the call's context, and the login is down. No
// booking was sent, so all messages wait.
func TestDo_LoginInsideTheCallIsDown(t *testing.T) {
	t.Parallel()

	for _, o := range []calls.Options{noKeys(), {KeyTTL: hour}} {
		for _, way := range []string{"Client", "SDKClient", "CallsContext"} {
			t.Run(fmt.Sprintf("%s/Keys=%t", way, o.KeyTTL > 0), func(t *testing.T) {
				t.Parallel()

				c := newCarrier(t)
				c.needsToken, c.failingLogins = true, 10
				transport := c.transport(t, httpbreaker.Config{})
				base := transport.Client()
				if way == "SDKClient" {
					base = transport.SDKClient()
				}
				clientFor := func(ctx context.Context) *http.Client {
					return c.credentials().Client(context.WithValue(ctx, oauth2.HTTPClient, base))
				}
				send := c.sender(clientFor(t.Context()), "POST /book", o.KeyTTL > 0)
				if way == "CallsContext" {
					send = func(ctx context.Context, key string, p parcel) ([]byte, error) {
						return c.sender(clientFor(ctx), "POST /book", o.KeyTTL > 0)(ctx, key, p)
					}
				}
				c.consume(t, c.booking(send, o), inbox.Config{})

				require.Equal(t, tally{Effects: 20}, c.play(t, 20))
				c.requireNoSecret(t)
			})
		}
	}
}

// A GET books a parcel, and its response is lost. The function retries, and fails at the login, before the ledger is
// asked to admit that retry. That error says nothing about the first GET, so the call must not be repeated.
func TestLogin_FailsAfterALostGET(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	for _, way := range []string{"Login", "InsideTheCall"} {
		t.Run(way, func(t *testing.T) {
			t.Parallel()

			c := newCarrier(t)
			c.script = []int{loseResponse}
			transport := c.transport(t, httpbreaker.Config{
				TokenHosts: []string{c.url},
				Login: func(ctx context.Context, _ string) (httpbreaker.Token, error) {
					_, err := c.credentials().Token(ctx)
					return &oauth2.Token{}, err // is never valid, so it is used for only a second
				},
			})
			send := c.sender(transport.Client(), "GET /book", false)
			c.consume(t, c.booking(func(ctx context.Context, key string, p parcel) ([]byte, error) {
				if result, err := send(ctx, key, p); err == nil {
					return result, nil
				}
				c.with(func() { c.failingLogins = 2 }) // x/oauth2 tries two styles of authentication
				if way == "InsideTheCall" {
					_, err := c.credentials().Token(context.WithValue(ctx, oauth2.HTTPClient, transport.Client()))
					return nil, err
				}
				time.Sleep(time.Second)
				return send(ctx, key, p)
			}, noKeys()), inbox.Config{})

			require.Equal(t, tally{Letters: 1, Unknown: 1}, c.play(t, 1))
		})
	}
}

// retryingBase is a base transport that sends a request again after an error. It calls between before that.
type retryingBase struct {
	http.Transport

	between func()
}

func (b *retryingBase) RoundTrip(req *http.Request) (*http.Response, error) {
	if resp, err := b.Transport.RoundTrip(req); err == nil {
		return resp, nil
	}
	b.between()
	again := req.Clone(req.Context())
	again.Body, _ = req.GetBody()
	return b.Transport.RoundTrip(again)
}

// A booking loses its response, and the retry of a custom base transport gets a 401. That says nothing about the
// booking. So if the provider then refuses the resend, the call is unknown, and no replay gets a new key.
func TestLogin_401AfterARetryOfTheBase(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	c := newCarrier(t)
	c.script = []int{loseResponse, http.StatusUnprocessableEntity}
	base := &retryingBase{between: func() { c.with(func() { c.revoked = c.logins }) }}
	c.consume(t, c.booking(c.sender(c.loggedIn(t, httpbreaker.Config{Base: base}).Client(), "POST /book", true), calls.Options{KeyTTL: hour}), inbox.Config{})

	require.Equal(t, tally{Letters: 1, Unknown: 1}, c.play(t, 1))
}
