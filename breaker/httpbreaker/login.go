package httpbreaker

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/semel-go/semel/breaker"
	"github.com/semel-go/semel/internal/provider/request"
)

// Token is the result of [Config.Login]. An *oauth2.Token of golang.org/x/oauth2 implements it. Its methods
// must be safe for concurrent use.
type Token interface {
	// Valid reports whether the token has not expired.
	Valid() bool

	// SetAuthHeader adds the token to a header of req.
	SetAuthHeader(req *http.Request)
}

// loginTimeout bounds [Config.Login], unless RequestTimeout is longer.
const loginTimeout = 10 * time.Second

var (
	errNoToken    = errors.New("Config.Login has returned no token, or has panicked")
	errSlowLogin  = fmt.Errorf("log in: %w", errTimeout)
	errStaleToken = errors.New("the host has refused the token, and the request has no GetBody for a resend")
)

// tokenOrigins returns the schemes and hosts that get the token. It panics if the settings contradict each other.
func (c *Config) tokenOrigins() (origins []string) {
	if (c.Login == nil) != (len(c.TokenHosts) == 0) {
		panic(`httpbreaker: Login and TokenHosts need each other: name the hosts that get the token, as in TokenHosts: []string{"api.example.com"}`)
	}
	for i, host := range c.TokenHosts {
		if !strings.Contains(host, "://") {
			host = "https://" + host
		}
		u, err := url.Parse(host)
		if err != nil || !isAbsolute(u) || strings.Contains(u.Host, "*") {
			panic(fmt.Sprintf("httpbreaker: TokenHosts[%d] must be one host, such as api.example.com, or an http or https URL", i))
		}
		origins = append(origins, originOf(&http.Request{URL: u}))
	}
	return origins
}

func originOf(req *http.Request) string { return req.URL.Scheme + "://" + hostOf(req) }

// needsToken reports whether req goes to one of [Config.TokenHosts].
func (t *Transport) needsToken(req *http.Request) bool {
	return len(t.tokenOrigins) > 0 && req.URL != nil && slices.Contains(t.tokenOrigins, originOf(req))
}

// session holds the latest login of one name. It is safe for concurrent use.
type session struct{ latest atomic.Pointer[login] }

// login is one run of [Config.Login]. token and err are set before done is closed.
type login struct {
	done  chan struct{}
	token Token
	err   error
}

// loginKey marks the context of [Config.Login]. Its value is the transport.
type loginKey struct{}

// logIn returns a login that has succeeded. A failure counts for the breaker, and an open breaker allows no login.
func (t *Transport) logIn(req *http.Request, d *dependency, name string) (*login, error) {
	ctx, s := req.Context(), &d.session
	if d.breaker.Name() != name { // the names beyond MaxBreakers must not share a token
		s = &session{}
	}
	if wait := d.breaker.RetryIn(); wait > 0 || d.isTrialReserved(ctx) {
		return nil, &breaker.OpenError{Breaker: d.breaker, RetryIn: wait}
	}
	l := s.current(t, name)
	err := l.wait(ctx)
	if err == nil {
		return l, nil
	}
	call, rejection := d.breaker.Start()
	if rejection != nil {
		return nil, rejection
	}
	return nil, d.conclude(ctx, call, &RequestError{Target: targetOf(req), Err: err, notSent: true})
}

// current returns the login that is running or has a valid token, or else starts one.
func (s *session) current(t *Transport, name string) *login {
	for {
		latest := s.latest.Load()
		if latest != nil && (!latest.isDone() || latest.err == nil && latest.token.Valid()) {
			return latest
		}
		next := &login{done: make(chan struct{}), err: errNoToken}
		if s.latest.CompareAndSwap(latest, next) {
			go next.run(t, strings.Clone(name))
			return next
		}
	}
}

// forget drops l, unless a newer login has replaced it.
func (s *session) forget(l *login) { s.latest.CompareAndSwap(l, nil) }

// run has a context of its own. So the ledger sees none of its requests, and it can outlast the request that has
// started it.
func (l *login) run(t *Transport, name string) {
	defer close(l.done)
	defer func() { _ = recover() }() // l.err reports a panic, whose value may hold a secret
	ctx, cancel := context.WithTimeout(context.WithValue(context.Background(), loginKey{}, t), max(t.cfg.RequestTimeout, loginTimeout))
	defer cancel()
	token, err := t.cfg.Login(ctx, name)
	switch {
	case err != nil:
		l.err = fmt.Errorf("log in: %s", safeReason(err))
	case token != nil:
		l.token, l.err = token, nil
	}
}

// safeReason describes the error of a login without its text, which may quote a token or the response.
func safeReason(err error) string {
	if status, ok := errors.AsType[*StatusError](err); ok {
		return status.Error()
	}
	if network, ok := errors.AsType[*net.OpError](err); ok {
		return network.Error()
	}
	if errors.Is(err, context.DeadlineExceeded) {
		return errTimeout.Error()
	}
	for errors.Unwrap(err) != nil {
		err = errors.Unwrap(err)
	}
	return fmt.Sprintf("Config.Login has returned a %T, whose text may hold a secret: log it there", err)
}

func (l *login) isDone() bool {
	select {
	case <-l.done:
		return true
	default:
		return false
	}
}

// wait returns the error of l. It leaves most of the request's time to the request. A slower login goes on, and
// serves later requests.
func (l *login) wait(ctx context.Context) error {
	if l.isDone() {
		return l.err
	}
	select {
	case <-l.done:
		return l.err
	case <-time.After(longestSleep(ctx)):
		return errSlowLogin
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// authorize returns a copy of req that has the token.
func (l *login) authorize(req *http.Request) *http.Request {
	authorized := req.Clone(req.Context())
	if authorized.Header == nil {
		authorized.Header = http.Header{}
	}
	l.token.SetAuthHeader(authorized)
	return authorized
}

// sendForLogin sends a request that [Config.Login] makes through its own transport. It only takes a turn. Its
// breaker judges the whole login, and its slot may belong to a request that waits for this one.
func (t *Transport) sendForLogin(req *http.Request) (*http.Response, error) {
	name := t.cfg.Name(req)
	turn := t.newBooking(t.breakers.forRequest(req.Context(), name), name, nil, &request.Outbound{})
	if err := turn.await(req.Context()); err != nil {
		closeBody(req)
		return nil, err
	}
	return t.cfg.Base.RoundTrip(req)
}

// withoutToken removes the token from the body of an error. Some hosts quote the token that they refuse.
func (x *exchange) withoutToken(body []byte) []byte {
	const shortestSecret = 8 // shorter words name the scheme, as Bearer does
	for name, values := range x.outgoing.Header {
		if slices.Equal(values, x.caller.Header[name]) {
			continue
		}
		for word := range strings.FieldsSeq(strings.Join(values, " ")) {
			if len(word) >= shortestSecret {
				body = bytes.ReplaceAll(body, []byte(word), []byte("..."))
			}
		}
	}
	return body
}
