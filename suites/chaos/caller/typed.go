package main

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"
	"golang.org/x/oauth2"
	"golang.org/x/oauth2/clientcredentials"

	"github.com/semel-go/semel/dedup/calls"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	simulator "github.com/semel-go/semel/internal/testkit/provider"
	"github.com/semel-go/semel/jobs"
	"github.com/semel-go/semel/provider"
	"github.com/semel-go/semel/suites/chaos/wire"
)

// typedConsumer does the work of [consumer] with the packages provider and jobs. Both use the same step,
// request and result, so each can continue a call that the other has begun.
type typedConsumer struct {
	orders   orders
	provider *provider.Provider
	setup    wire.Setup

	mu       sync.Mutex // guards handlers
	handlers map[variant]handler.Func
}

func newTypedConsumer(setup wire.Setup, orders orders, ledger calls.Config, trap *trap) (*typedConsumer, error) {
	transport := transportConfig()
	transport.Base = &trappedTransport{base: http.DefaultTransport, orders: orders, trap: trap}
	p, err := provider.New(orders.pool, provider.Config{
		URL:       setup.Provider,
		OAuth:     &clientcredentials.Config{TokenURL: setup.Provider + "/token", AuthStyle: oauth2.AuthStyleInHeader},
		KeyHeader: "Idempotency-Key",
		Calls:     calls.Options{KeyTTL: time.Hour, Timeout: wire.CallTimeout},
		Rate:      wire.CallRate,
		Ledger:    ledger,
		Transport: transport,
	})
	if err != nil {
		return nil, err
	}
	return &typedConsumer{orders: orders, provider: p, setup: setup, handlers: map[variant]handler.Func{}}, nil
}

// variant is one way to declare a call. A message has the same variant in each attempt.
type variant struct {
	kind     string
	onRepeat simulator.Fault

	hasIf bool

	// usesSDK selects Call.Send instead of Call.Request.
	usesSDK bool

	// isJob selects the Run of a kind of job instead of Handler.Func.
	isJob bool
}

// variantOf returns the variant of message n. Its divisors differ from those that choose the
// message's type and its cancellation, so that all combinations occur.
func variantOf(n int, kind string, onRepeat simulator.Fault) variant {
	return variant{kind: kind, onRepeat: onRepeat, hasIf: !wire.IsUnconditional(n), usesSDK: n%7 == 6, isJob: n%5 < 3}
}

// delivery is the message that a context belongs to.
type delivery struct {
	n      int
	number string

	// hasReceipt reports that Then has run.
	hasReceipt bool
}

type deliveryKey struct{}

func deliveryOf(ctx context.Context) *delivery {
	d, _ := ctx.Value(deliveryKey{}).(*delivery)
	return d
}

// handle passes a message to the handler of its variant. Then does not run for a call that was
// left out, so handle records that case itself.
func (c *typedConsumer) handle(ctx context.Context, tx pgx.Tx, i invoice, msg *handler.Message) error {
	d := &delivery{n: wire.CopyOf(msg), number: i.Number}
	h := c.handlerOf(variantOf(d.n, msg.Type, i.OnRepeat))
	if err := h(context.WithValue(ctx, deliveryKey{}, d), tx, msg); err != nil || d.hasReceipt {
		return err
	}
	return insertReceipt(ctx, tx, msg, simulator.Receipt{Number: i.Number})
}

// handlerOf builds each handler once, because both passes of a message must reach the same one.
func (c *typedConsumer) handlerOf(v variant) handler.Func {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.handlers[v] == nil {
		c.handlers[v] = c.newHandler(v)
	}
	return c.handlers[v]
}

func (c *typedConsumer) newHandler(v variant) handler.Func {
	h := c.newCall(v).At(c.provider)
	if !v.isJob {
		return h.Func()
	}
	queue := jobs.NewQueue(c.setup.Consumer, inbox.Config{Schema: c.setup.Schema})
	kind := jobs.Define(queue, v.kind, jobs.Spec[invoice]{ID: func(i invoice) string { return i.Number }})
	return queue.Consumer(kind.Run(h)).Handler
}

func (c *typedConsumer) newCall(v variant) provider.Call[invoice, simulator.Receipt] {
	call := provider.Call[invoice, simulator.Receipt]{
		Step:    wire.CallStep,
		Options: func(o *calls.Options) { *o = optionsOf(v.kind, v.onRepeat) },
		Then: func(ctx context.Context, tx pgx.Tx, _ invoice, receipt simulator.Receipt, msg *handler.Message) error {
			deliveryOf(ctx).hasReceipt = true
			return insertReceipt(ctx, tx, msg, receipt)
		},
	}
	if v.hasIf {
		call.If = func(ctx context.Context, i invoice) (bool, error) { return c.orders.isOpen(ctx, i.Invoice) }
	}
	if v.kind != wire.Keyed {
		call.WasItDone = c.wasItDone
	}

	switch {
	case v.usesSDK:
		call.Send = c.sendBySDK(v.kind)
	case hasKeys(v.kind):
		call.Request = requestTo("/keyed/invoices")
	default:
		call.Request = requestTo("/invoices")
	}
	return call
}

func requestTo(path string) func(invoice) provider.Request {
	return func(i invoice) provider.Request { return provider.Request{Path: path, Body: i.Invoice} }
}

// sendBySDK lets the simulator's client stand in for a provider's SDK.
func (c *typedConsumer) sendBySDK(kind string) func(context.Context, string, invoice) (simulator.Receipt, error) {
	sdk := &simulator.Client{URL: c.setup.Provider, Keyed: hasKeys(kind), HTTP: c.provider.SDKClient()}
	return func(ctx context.Context, key string, i invoice) (receipt simulator.Receipt, err error) {
		body, err := sdk.Create(ctx, key, i.Invoice)
		if err != nil {
			return receipt, err
		}
		err = json.Unmarshal(body, &receipt)
		return receipt, err
	}
}

func (c *typedConsumer) wasItDone(ctx context.Context, _ calls.Call, i invoice) (none simulator.Receipt, _ calls.Answer, _ error) {
	request := provider.Request{Path: "/invoices?number={number}", Params: []string{i.Number}}
	receipts, err := provider.Get[[]simulator.Receipt](ctx, c.provider, request)
	switch {
	case err != nil:
		return none, calls.Unclear, fmt.Errorf("look up invoice %s: %w", i.Number, err)
	case len(receipts) == 0:
		return none, calls.No, nil
	}
	return receipts[0], calls.Yes, nil
}
