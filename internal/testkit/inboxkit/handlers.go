package inboxkit

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/breaker"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
)

// Blocking is a handler that waits until Release is closed.
type Blocking struct {
	Running atomic.Int32
	Release chan struct{}
}

// Handle is the [handler.Func].
func (h *Blocking) Handle(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
	h.Running.Add(1)
	select {
	case <-h.Release:
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	return Effect(context.WithoutCancel(ctx), tx, msg)
}

// Refusing is a handler that fails permanently until Fixed is set.
type Refusing struct{ Fixed atomic.Bool }

// Handle is the [handler.Func].
func (r *Refusing) Handle(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
	if err := Effect(ctx, tx, msg); err != nil {
		return err
	}
	if !r.Fixed.Load() {
		return handler.Permanent(errors.New("unknown product"))
	}
	return nil
}

// FailPermanently is a handler that always returns a permanent error.
func FailPermanently(context.Context, pgx.Tx, *handler.Message) error {
	return handler.Permanent(errors.New("no such warehouse"))
}

// order is the payload of [Message].
type order struct{ ID int }

func (order) Validate() error { return nil }

// PreparedForAnyPayload runs prepare and h as a Prepared handler, also if the payload is no JSON.
func PreparedForAnyPayload(prepare func(context.Context, *handler.Message) error, h handler.Func) handler.Func {
	route := handler.Prepared(func(ctx context.Context, _ order, msg *handler.Message) (bool, error) {
		return true, prepare(ctx, msg.Envelope)
	}, func(ctx context.Context, tx pgx.Tx, _ order, _ bool, msg *handler.Message) error {
		return h(ctx, tx, msg.Envelope)
	})
	return func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		converted := Message(msg.ID)
		converted.Envelope = msg
		return route(ctx, tx, converted)
	}
}

// The errors of a [Provider].
var (
	ErrUnavailable = errors.New("503 service unavailable")
	ErrBadRequest  = errors.New("500 for this message")
)

// Provider is an external service behind a breaker.
type Provider struct {
	Breaker *breaker.Breaker
	Down    atomic.Bool
	Poison  atomic.Value // id of a message that always gets status 500
	Calls   atomic.Int64 // calls that passed the breaker
}

// NewProvider returns an available provider. By default its breaker opens only briefly.
func NewProvider(cfg breaker.Config) *Provider {
	if cfg.OpenFor == 0 {
		cfg.OpenFor, cfg.OpenMax = 20*time.Millisecond, 100*time.Millisecond
	}
	p := &Provider{Breaker: breaker.New("invoices", cfg)}
	p.Poison.Store("")
	return p
}

// Call sends one request through the breaker.
func (p *Provider) Call(ctx context.Context, msg *handler.Message) error {
	return p.Breaker.Do(ctx, func(context.Context) error {
		p.Calls.Add(1)
		switch {
		case p.Down.Load():
			return ErrUnavailable
		case p.Poison.Load() == msg.ID:
			return ErrBadRequest
		}
		return nil
	})
}

// Handle calls the provider in the handler.
func (p *Provider) Handle(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
	if err := p.Call(ctx, msg); err != nil {
		return err
	}
	return Effect(ctx, tx, msg)
}

// GoesDown makes the provider fail and opens the breaker with another
// consumer's calls.
func (p *Provider) GoesDown() {
	p.Down.Store(true)
	for p.Breaker.State() == breaker.Closed {
		_ = p.Call(context.Background(), Message("other-consumer"))
	}
	p.Calls.Store(0)
}

// Gated is a configuration with the provider as a gate.
func (p *Provider) Gated() inbox.Config {
	return inbox.Config{Workers: 4, Gates: []*breaker.Breaker{p.Breaker}}
}
