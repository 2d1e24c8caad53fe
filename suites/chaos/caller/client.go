package main

import (
	"context"
	"net/http"
	"time"

	"github.com/semel-go/semel/breaker"
	"github.com/semel-go/semel/breaker/httpbreaker"
	"github.com/semel-go/semel/dedup/calls"
	"github.com/semel-go/semel/internal/testkit/provider"
	"github.com/semel-go/semel/suites/chaos/wire"
)

// client calls the provider.
type client struct {
	url    string
	sender *http.Client
	trap   *trap
}

func newClient(url string, ledger *calls.Ledger, trap *trap) *client {
	c := &client{url: url, trap: trap}
	config := transportConfig()
	config.MaxRate = ledger.Rate(wire.CallRate, time.Second)
	config.Login = func(ctx context.Context, _ string) (httpbreaker.Token, error) { return c.keyless().LogIn(ctx) }
	config.TokenHosts = []string{url}
	c.sender = httpbreaker.New(config).Client()
	return c
}

// transportConfig returns the settings of a breaker that opens only briefly.
func transportConfig() httpbreaker.Config {
	return httpbreaker.Config{
		Breaker: breaker.Config{OpenFor: 50 * time.Millisecond, OpenMax: 200 * time.Millisecond},
		Budget:  breaker.BudgetConfig{PerSecond: 100},
	}
}

func (c *client) keyless() *provider.Client { return &provider.Client{URL: c.url, HTTP: c.sender} }

// create is the call that makes an invoice. heard runs when the provider has the request.
func (c *client) create(kind string, heard func()) func(context.Context, string, provider.Invoice) ([]byte, error) {
	return func(ctx context.Context, key string, invoice provider.Invoice) ([]byte, error) {
		to := c.keyless()
		to.Keyed = hasKeys(kind)
		to.Heard = func() {
			heard()
			c.trap.pass(wire.AfterSend)
		}
		receipt, err := to.Create(ctx, key, invoice)
		if err == nil {
			c.trap.pass(wire.AfterAnswer)
		}
		return receipt, err
	}
}

// options returns the call options for a message type.
func (c *client) options(kind string, invoice provider.Invoice) calls.Options {
	o := optionsOf(kind, invoice.OnRepeat)
	if kind == wire.Keyed {
		return o
	}
	o.WasItDone = func(ctx context.Context, _ calls.Call) ([]byte, calls.Answer, error) {
		receipt, found, err := c.keyless().Find(ctx, invoice.Number)
		switch {
		case err != nil:
			return nil, calls.Unclear, err
		case found:
			return receipt, calls.Yes, nil
		}
		return nil, calls.No, nil
	}
	return o
}

// optionsOf returns the options for a message type, without WasItDone.
func optionsOf(kind string, onRepeat provider.Fault) calls.Options {
	o := calls.Options{KeyTTL: time.Hour, Timeout: wire.CallTimeout, AskFirst: kind == wire.AskedFirst}
	switch {
	case !hasKeys(kind):
		o.KeyTTL = calls.NoKeys
	case onRepeat == provider.ForgetKey:
		o.KeyTTL = provider.ShortKeyTTL
	}
	return o
}

// hasKeys reports whether the calls of a message type have idempotency keys.
func hasKeys(kind string) bool { return kind == wire.Keyed || kind == wire.KeyedAsked }
