package calls_test

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"
	"golang.org/x/oauth2/clientcredentials"

	"github.com/semel-go/semel/breaker"
	"github.com/semel-go/semel/breaker/httpbreaker"
	"github.com/semel-go/semel/dedup/calls"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/inboxkit"
	"github.com/semel-go/semel/transports/memory"
)

// secret is in each token of a [carrier], and in each response of its login.
const secret = "open-sesame"

// loseResponse stands in [carrier.script] for a booking whose response is lost.
const loseResponse = 0

// carrier is a provider together with the service that calls it. It books a parcel for each request to /book,
// finds one at /find, and has an OAuth login at /token.
type carrier struct {
	*inboxkit.Bundle
	url    string
	ledger *calls.Ledger
	log    testkit.Log
	queue  *memory.Queue

	mu sync.Mutex // guards the fields below

	// With needsToken, a request needs the token of a later login than the first revoked ones.
	needsToken      bool
	logins, revoked int

	// failingLogins is how many further requests to the login get the status loginFailure, by default a 503.
	failingLogins, loginFailure int

	script    []int // the statuses of the next bookings
	published int
	requests  []string // each as "/book 7", without those to the login
	parcels   map[string]int
	keys      map[string]bool
}

type parcel struct{ ID string }

func (parcel) Validate() error { return nil }

type sendParcel = func(ctx context.Context, key string, p parcel) ([]byte, error)

func noKeys() calls.Options { return calls.Options{KeyTTL: calls.NoKeys} }

func newCarrier(t *testing.T) *carrier {
	t.Helper()
	c := &carrier{Bundle: inboxkit.Setup(t), queue: memory.NewQueue("parcels"), parcels: map[string]int{}, keys: map[string]bool{}}
	server := httptest.NewServer(c)
	t.Cleanup(server.Close)
	var err error
	c.url = server.URL
	c.ledger, err = calls.New(c.Pool, calls.Config{Schema: c.Schema, Grace: 100 * time.Millisecond, Logger: c.log.Logger(slog.LevelDebug)})
	require.NoError(t, err)
	return c
}

func (c *carrier) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if r.URL.Path == "/token" {
		c.serveLogin(w)
		return
	}
	id := r.FormValue("id")
	c.requests = append(c.requests, r.URL.Path+" "+id)
	var login int
	_, _ = fmt.Sscanf(r.Header.Get("Authorization"), "Bearer "+secret+"%d", &login)
	switch {
	case c.needsToken && login <= c.revoked:
		http.Error(w, "invalid token: "+r.Header.Get("Authorization"), http.StatusUnauthorized)
	case r.URL.Path == "/find":
		_, _ = io.WriteString(w, strings.Repeat("parcel", c.parcels[id]))
	default:
		c.serveBooking(w, id, r.Header.Get("Idempotency-Key"))
	}
}

func (c *carrier) serveLogin(w http.ResponseWriter) {
	w.Header().Set("Connection", "close") // x/oauth2 uses the default client, whose connections no test can close
	if c.failingLogins > 0 {
		c.failingLogins--
		if c.loginFailure == http.StatusTooManyRequests {
			w.Header().Set("Retry-After", "3") // longer than a request may sleep
		}
		http.Error(w, "no login for "+secret, cmp.Or(c.loginFailure, http.StatusServiceUnavailable))
		return
	}
	c.logins++
	w.Header().Set("Content-Type", "application/json")
	_, _ = fmt.Fprintf(w, `{"access_token":"%s%d","token_type":"Bearer","expires_in":3600}`, secret, c.logins)
}

func (c *carrier) serveBooking(w http.ResponseWriter, id, key string) {
	status := http.StatusOK
	if len(c.script) > 0 {
		status, c.script = c.script[0], c.script[1:]
	}
	if status <= http.StatusOK && (key == "" || !c.keys[key]) {
		c.parcels[id]++
		c.keys[key] = true
	}
	if status == loseResponse {
		panic(http.ErrAbortHandler)
	}
	w.Header().Set("Retry-After", "0")
	w.WriteHeader(status)
	_, _ = io.WriteString(w, "parcel")
}

// with runs f under the carrier's lock.
func (c *carrier) with(f func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	f()
}

func (c *carrier) received() (requests []string) {
	c.with(func() { requests = append(requests, c.requests...) })
	return requests
}

func (c *carrier) credentials() *clientcredentials.Config {
	return &clientcredentials.Config{ClientID: "shop", ClientSecret: secret, TokenURL: c.url + "/token"}
}

// transport returns a transport whose breakers open only briefly.
func (c *carrier) transport(t *testing.T, cfg httpbreaker.Config) *httpbreaker.Transport {
	t.Helper()
	cfg.Logger = c.log.Logger(slog.LevelDebug)
	cfg.Breaker = breaker.Config{OpenFor: 20 * time.Millisecond, OpenMax: 40 * time.Millisecond, RefusedFor: 40 * time.Millisecond}
	transport := httpbreaker.New(cfg)
	t.Cleanup(transport.CloseIdleConnections)
	return transport
}

// gatesIf returns the carrier's breaker as a gate, or none.
func (c *carrier) gatesIf(t *testing.T, isGate bool, transport *httpbreaker.Transport) []*breaker.Breaker {
	t.Helper()
	if !isGate {
		return nil
	}
	gate, err := transport.BreakerFor(c.url)
	require.NoError(t, err)
	return []*breaker.Breaker{gate}
}

// sender returns a function that sends a request such as "POST /book", and with hasKey its idempotency key.
func (c *carrier) sender(client *http.Client, request string, hasKey bool) sendParcel {
	method, path, _ := strings.Cut(request, " ")
	return func(ctx context.Context, key string, p parcel) ([]byte, error) {
		var body io.Reader
		if method == http.MethodPost {
			body = strings.NewReader("{}")
		}
		req, err := http.NewRequestWithContext(ctx, method, c.url+path+"?id="+p.ID, body)
		if err != nil {
			return nil, err
		}
		if hasKey {
			req.Header.Set("Idempotency-Key", key)
		}
		resp, err := client.Do(req)
		if err != nil {
			return nil, err
		}
		defer func() { _ = resp.Body.Close() }()
		if err := httpbreaker.Check(resp); err != nil {
			return nil, err
		}
		return io.ReadAll(resp.Body)
	}
}

// finder returns a function for [calls.Options.WasItDone].
func (c *carrier) finder(client *http.Client) func(context.Context, calls.Call) ([]byte, calls.Answer, error) {
	return func(ctx context.Context, call calls.Call) ([]byte, calls.Answer, error) {
		found, err := c.sender(client, "GET /find", false)(ctx, "", parcel{call.Message})
		if len(found) > 0 {
			return found, calls.Yes, err
		}
		return nil, calls.No, err
	}
}

// booking returns a handler that makes one call with send.
func (c *carrier) booking(send sendParcel, o calls.Options) handler.Func {
	return handler.Prepared(calls.Step(c.ledger, step, send, o), func(ctx context.Context, tx pgx.Tx, _ parcel, _ []byte, msg *handler.Message) error {
		return inboxkit.Effect(ctx, tx, msg)
	})
}

// consume runs h for the published messages.
func (c *carrier) consume(t *testing.T, h handler.Func, cfg inbox.Config) *inbox.Inbox {
	t.Helper()
	cfg.Logger, cfg.Workers = c.log.Logger(slog.LevelDebug), 8
	in := c.InboxOn(t, c.Pool, consumer, h, cfg)
	inboxkit.Runs(t, in, memory.NewSource(c.queue))
	return in
}

func parcelMessage(id string) *handler.Message {
	return &handler.Message{ID: id, Payload: fmt.Appendf(nil, `{"ID":%q}`, id)}
}

// tally is the end of all messages so far.
type tally struct{ Effects, Letters, Unknown, Doubled int }

// play publishes n further messages, whose ids count from 1, and returns the tally once they have ended.
func (c *carrier) play(t *testing.T, n int) (r tally) {
	t.Helper()
	c.publish(t, n)
	return c.await(t)
}

func (c *carrier) publish(t *testing.T, n int) {
	t.Helper()
	for range n {
		c.enqueue(t, parcelMessage(fmt.Sprint(c.published+1)))
	}
}

func (c *carrier) enqueue(t *testing.T, msg *handler.Message) {
	t.Helper()
	c.published++
	require.NoError(t, errors.Join(c.queue.Publish(t.Context(), []*handler.Message{msg})...))
}

func (c *carrier) await(t *testing.T) (r tally) {
	t.Helper()
	testkit.AwaitEvery(t, "the end of the messages", testkit.Timeout, 20*time.Millisecond, func() bool {
		r.Effects, r.Letters = c.Count(t, `SELECT count(*) FROM effects`), c.Count(t, `SELECT count(*) FROM dead_letters`)
		return r.Effects+r.Letters >= c.published
	})
	r.Unknown = c.Count(t, `SELECT count(*) FROM calls WHERE call_state_name(state) = 'unknown'`)
	c.with(func() {
		for _, n := range c.parcels {
			r.Doubled += n - 1
		}
	})
	return r
}
