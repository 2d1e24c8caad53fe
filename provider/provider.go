package provider

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"golang.org/x/oauth2"

	"github.com/semel-go/semel/breaker"
	"github.com/semel-go/semel/breaker/httpbreaker"
	"github.com/semel-go/semel/dedup/calls"
	"github.com/semel-go/semel/handler"
)

// defaultTimeout is the default of both calls.Options.Timeout and httpbreaker.Config.RequestTimeout.
const defaultTimeout = 10 * time.Second

// Provider is a service that you call, with its circuit breaker, its rate limit and its login. Create one for
// each service, and share it among all calls and reads. It is safe for concurrent use.
type Provider struct {
	cfg       Config
	ledger    *calls.Ledger
	transport *httpbreaker.Transport
	client    *http.Client

	// breaker is nil if each account has its own.
	breaker *breaker.Breaker
}

// New returns a provider whose calls are recorded through pool. It returns an error if pool is nil or cfg is
// invalid. It does no I/O. The caller closes the pool.
func New(pool *pgxpool.Pool, cfg Config) (*Provider, error) {
	ledger, err := calls.New(pool, cfg.Ledger)
	if err := errors.Join(err, cfg.validate()); err != nil {
		return nil, fmt.Errorf("configure provider: %w", err)
	}
	cfg.Header = cfg.Header.Clone()
	if cfg.Name == "" && cfg.Transport.Name == nil {
		// A transport with default settings gives this name to the host. So a process that uses one shares the rate.
		ofHost, err := httpbreaker.New(httpbreaker.Config{}).BreakerFor(cfg.URL)
		if err != nil {
			return nil, fmt.Errorf("configure provider: %w", err)
		}
		cfg.Name = ofHost.Name()
	}

	p := &Provider{cfg: cfg, ledger: ledger}
	p.transport = httpbreaker.New(p.transportConfig())
	p.client = p.transport.Client()
	if cfg.Name != "" {
		p.breaker = p.transport.Breaker(cfg.Name)
	}
	return p, nil
}

func (p *Provider) transportConfig() httpbreaker.Config {
	t := p.cfg.Transport
	t.RequestTimeout = cmp.Or(t.RequestTimeout, p.cfg.Calls.Timeout)
	if t.Name == nil {
		t.Name = func(*http.Request) string { return p.cfg.Name }
	}
	if p.cfg.Rate > 0 {
		t.MaxRate = p.ledger.Rate(p.cfg.Rate, cmp.Or(p.cfg.Per, time.Second))
	}
	if p.cfg.OAuth != nil {
		t.Login = p.logIn
	}
	if t.Login != nil && len(t.TokenHosts) == 0 {
		t.TokenHosts = []string{p.cfg.URL}
	}
	if p.cfg.URL == "" && t.Breaker.IsFailure == nil {
		t.Breaker.IsFailure = func(err error) bool { return !handler.IsPermanent(err) }
	}
	return t
}

// logIn fetches a new token. The transport keeps it, and hides the text of an error.
func (p *Provider) logIn(ctx context.Context, _ string) (httpbreaker.Token, error) {
	t, err := p.cfg.OAuth.Token(context.WithValue(ctx, oauth2.HTTPClient, p.client))
	if err != nil {
		return nil, err
	}
	margin := min(maxTokenMargin, time.Until(t.Expiry)/10)
	return token{Token: t, renewAt: t.Expiry.Add(-margin)}, nil
}

// maxTokenMargin is how long before its expiry a long-lived token is renewed.
const maxTokenMargin = 10 * time.Second

// token is valid for at least nine tenths of its life. Package oauth2 always subtracts 10 seconds, so a token
// with a shorter life would never be valid, and the transport would log in every second.
type token struct {
	*oauth2.Token
	renewAt time.Time
}

func (t token) Valid() bool { return t.Expiry.IsZero() || time.Now().Before(t.renewAt) }

// SDKClient returns the HTTP client for the provider's SDK, or for requests that you build yourself in
// [Call.Send]. All its requests use the provider's circuit breaker and rate, whatever their host.
//
// Turn off the SDK's retries. [httpbreaker.Transport.SDKClient] lists the responses that become errors.
//
// It panics if the provider has no [Config.URL].
func (p *Provider) SDKClient() *http.Client {
	if p.cfg.URL == "" {
		panic("provider: SDKClient needs Config.URL: set it to the address of the SDK's API")
	}
	return p.transport.SDKClient()
}

// Breaker returns the provider's circuit breaker. Put it into the Gates of a consumer that reads from a
// broker. That consumer then pauses during an outage, and its backlog stays in the broker:
//
//	inbox.Config{Gates: []*breaker.Breaker{psp.Breaker()}}
//
// A consumer of jobs does not need Gates. Do not call the breaker's Do in [Call.Send], because the
// provider already counts each call.
//
// It panics if Transport.Name in the provider's [Config] gives each account its own breaker.
func (p *Provider) Breaker() *breaker.Breaker {
	if p.breaker == nil {
		panic("provider: with Transport.Name, each account has its own breaker, so none of them can be a gate: remove the gate")
	}
	return p.breaker
}

// Stats returns a snapshot of each circuit breaker of the provider. To export them as metrics, pass this
// method to the Collector of telemetry/prometheus, or to the Telemetry of telemetry/otel:
//
//	collector.AddBreakers(psp.Stats)
func (p *Provider) Stats() []breaker.Stats { return p.transport.Stats() }

// guard runs a user's function that reaches the provider. Without a URL, no HTTP client reports to the breaker,
// so the function as a whole counts as one request.
func (p *Provider) guard(ctx context.Context, f func(context.Context) error) error {
	if p.cfg.URL != "" {
		return f(ctx)
	}
	return p.breaker.Do(ctx, f)
}
