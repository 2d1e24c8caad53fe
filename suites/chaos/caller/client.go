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

// newClient returns a client whose breaker opens only briefly.
func newClient(url string, ledger *calls.Ledger, trap *trap) *client {
	c := &client{url: url, trap: trap}
	c.sender = httpbreaker.New(httpbreaker.Config{
		Breaker:    breaker.Config{OpenFor: 50 * time.Millisecond, OpenMax: 200 * time.Millisecond},
		Budget:     breaker.BudgetConfig{PerSecond: 100},
		MaxRate:    ledger.Rate(wire.CallRate, time.Second),
		Login:      func(ctx context.Context, _ string) (httpbreaker.Token, error) { return c.keyless().LogIn(ctx) },
		TokenHosts: []string{url},
	}).Client()
	return c
}

func (c *client) keyless() *provider.Client { return &provider.Client{URL: c.url, HTTP: c.sender} }

// create is the call that makes an invoice. heard runs when the provider has the request.
func (c *client) create(kind string, heard func()) func(context.Context, string, provider.Invoice) ([]byte, error) {
	return func(ctx context.Context, key string, invoice provider.Invoice) ([]byte, error) {
		to := c.keyless()
		to.Keyed = kind == wire.Keyed || kind == wire.KeyedAsked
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
	o := calls.Options{KeyTTL: time.Hour, Timeout: wire.CallTimeout}
	if invoice.OnRepeat == provider.ForgetKey {
		o.KeyTTL = provider.ShortKeyTTL
	}
	if kind == wire.Keyed {
		return o
	}
	if kind != wire.KeyedAsked {
		o.KeyTTL, o.AskFirst = calls.NoKeys, kind == wire.AskedFirst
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
