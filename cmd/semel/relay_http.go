package main

import (
	"cmp"
	"context"
	"net/url"
	"os"
	"strings"
	"time"

	"github.com/semel-go/semel/cmd/semel/internal/input"
	"github.com/semel-go/semel/internal/misread"
	"github.com/semel-go/semel/outbox"
	"github.com/semel-go/semel/transports/webhook"
)

// Environment variables for the endpoint and the signing secrets. Secrets have
// no flag.
const (
	webhookVariable       = "WEBHOOK_URL"
	webhookSecretVariable = "WEBHOOK_SECRET"
)

// httpFlags configure publishing over HTTP.
type httpFlags struct {
	url       string
	timeout   time.Duration
	atOnce    int
	plainText bool
}

const (
	defaultHTTPTimeout = 20 * time.Second
	defaultHTTPAtOnce  = 100
)

func declareHTTP(c *invocation) *httpFlags {
	f := &httpFlags{}
	c.flags.StringVar(&f.url, "http", "", "post each event to this `URL`, signed with $"+webhookSecretVariable+" (whsec_...); to rotate secrets, list several in that variable, separated by spaces; if the URL contains a password, set $"+webhookVariable+" instead")
	c.flags.DurationVar(&f.timeout, "http-timeout", 0, "HTTP: how long to wait for the endpoint to respond (default "+defaultHTTPTimeout.String()+", or four fifths of -attempt-timeout if that flag is set)")
	c.flags.IntVar(&f.atOnce, "http-at-once", 0, "HTTP: maximum number of concurrent requests, with at most one per aggregate (default 100)")
	c.flags.BoolVar(&f.plainText, "http-allow-plain", false, "HTTP: allow a remote URL without TLS; this lets an attacker on the network read events and forge responses")
	return f
}

func (f *httpFlags) given() bool { return *f != httpFlags{} }

// httpTarget returns the target that posts events to an HTTP endpoint. It sets cfg.AttemptTimeout if that is 0.
//
// Three time limits nest. A request may take four fifths of an attempt to publish, so that a slow request is
// reported as a request timeout. An attempt may take half of the relay's lease (see [checkRelayTimes]). So
// a request may take two fifths of the lease.
func httpTarget(c *invocation, f *httpFlags, cfg *outbox.RelayConfig) (*target, error) {
	endpoint, from := input.Address("http", f.url, webhookVariable)
	secrets := strings.Fields(os.Getenv(webhookSecretVariable))
	withinAttempt := cfg.AttemptTimeout * 4 / 5 // It is 0 without -attempt-timeout.
	timeout := cmp.Or(f.timeout, withinAttempt, min(defaultHTTPTimeout, cfg.Lease*2/5))
	atOnce := cmp.Or(f.atOnce, defaultHTTPAtOnce)
	switch {
	case endpoint == "":
		return nil, c.usage("no endpoint: give -http or set $%s, for example https://shop.example.com/hook", webhookVariable)
	case misread.URL(endpoint):
		return nil, c.usage("read the URL in %s: expected one URL such as https://shop.example.com/hook"+misread.Advice, from)
	case len(secrets) == 0:
		return nil, c.usage("no signing secret: set $%s to whsec_ and 24 to 64 random bytes in base64; the endpoint must know it too", webhookSecretVariable)
	case timeout < time.Millisecond || timeout > cfg.Lease*2/5:
		return nil, c.usage("-http-timeout is %s; it must be from 1ms to two fifths of -lease, %s", timeout, cfg.Lease*2/5)
	case withinAttempt > 0 && timeout > withinAttempt:
		return nil, c.usage("-http-timeout is %s; it must be at most four fifths of -attempt-timeout, %s", timeout, withinAttempt)
	case atOnce < 1 || atOnce > 10_000:
		return nil, c.usage("-http-at-once is %d; it must be from 1 to 10000", atOnce)
	}
	publisher, err := webhook.NewPublisher(endpoint, secrets[0], webhook.PublisherConfig{
		MoreSecrets: secrets[1:], RequestTimeout: timeout, Concurrency: atOnce, AllowPlain: f.plainText, Logger: cfg.Logger,
	})
	if err != nil {
		return nil, c.usage("post to the URL in %s with the secrets in $%s: %s", from, webhookSecretVariable, err)
	}
	cfg.AttemptTimeout = cmp.Or(cfg.AttemptTimeout, timeout*5/4)
	host := ""
	if u, err := url.Parse(endpoint); err == nil {
		host = u.Host
	}
	return &target{name: "http " + host, publisher: publisher, close: func(context.Context) error {
		publisher.CloseIdleConnections()
		return nil
	}}, nil
}
