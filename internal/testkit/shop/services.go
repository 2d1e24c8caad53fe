package shop

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/breaker"
	"github.com/semel-go/semel/dedup/calls"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/outbox"
	"github.com/semel-go/semel/transports/memory"
)

// The services. All but the relay are consumers.
const (
	shipping = "shipping"
	billing  = "billing"
	refunds  = "refunds"
	search   = "search-index"
	ledger   = "ledger"
	relay    = "relay"

	subscriptions = "subscriptions"
	receipts      = "receipts"
)

// service is one running consumer or relay.
type service struct {
	inbox *inbox.Inbox // nil for the relay
	stop  func() error
}

// restart starts a service, as a deploy does.
func (s *Shop) restart(name string) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed {
		return errors.New("the shop is closed")
	}
	if old := s.services[name]; old != nil {
		if err := old.stop(); err != nil {
			return err
		}
	}
	in, run, err := s.build(name)
	if err != nil {
		return fmt.Errorf("start %s: %w", name, err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	go func() { ended <- run(ctx) }()
	s.services[name] = &service{inbox: in, stop: sync.OnceValue(func() error { cancel(); return <-ended })}
	return nil
}

func (s *Shop) inboxOf(name string) *inbox.Inbox {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.services[name].inbox
}

func (s *Shop) build(name string) (in *inbox.Inbox, run func(context.Context) error, err error) {
	cfg := inbox.Config{
		Schema: s.schema, Logger: s.logger, Workers: 2, Activity: inbox.ActivityAll,
		QuickDelay: time.Millisecond, Retry: inbox.Retry{Attempts: 3},
	}
	h := handler.Func(s.effect)
	switch name {
	case relay:
		r, err := outbox.NewRelay(s.pool, broker{s}, outbox.RelayConfig{Schema: s.schema, Logger: s.logger, Name: "shop-2/811", Poll: 100 * time.Millisecond, RetryMaxDelay: 2 * time.Second})
		return nil, r.Run, err
	case subscriptions:
		return s.buildSubscriptions()
	case receipts:
		h, cfg.Retry = s.sendReceipt, inbox.Retry{Attempts: 8, Delay: 4 * time.Hour, MaxDelay: 4 * time.Hour}
	case shipping:
		h, cfg.Ordering = handler.JSON(s.ship), inbox.Strict
	case search:
		h = s.index
	case ledger:
		h = s.book
	case billing:
		cfg.Prepare, cfg.Gates, err = s.invoicing()
		if err != nil {
			return nil, nil, err
		}
	case refunds:
		payments := s.provider("payments.example")
		cfg.Gates = []*breaker.Breaker{payments.gate}
		cfg.Prepare = func(ctx context.Context, _ *handler.Message) error { return payments.post(ctx, "/refunds") }
	}
	if in, err = inbox.New(s.pool, name, h, cfg); err != nil {
		return nil, nil, err
	}
	if queue := s.queues[name]; queue != nil {
		return in, func(ctx context.Context) error { return in.Run(ctx, memory.NewSource(queue)) }, nil
	}
	return in, in.Work, nil
}

// effect writes a row without a unique key, so that a repeated effect shows.
func (s *Shop) effect(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
	_, err := tx.Exec(ctx, s.qualify(`INSERT INTO semel.effects VALUES ($1, $2)`), handler.CauseFrom(ctx).Consumer, msg.ID)
	return err
}

// order has the fields of both types of messages, because [handler.JSON] refuses a payload that fills none.
type order struct {
	Carrier *string `json:"carrier"`
	Street  string  `json:"street"`
}

func (s *Shop) ship(ctx context.Context, tx pgx.Tx, o order, msg *handler.Message) error {
	if msg.Type != orderPaid {
		return s.effect(ctx, tx, msg)
	}
	if o.Carrier == nil && !s.IsBroken(BadDeploy) { // the bad version lacks this default
		o.Carrier = new("post")
	}
	if _, err := tx.Exec(ctx, s.qualify(`INSERT INTO semel.shipments VALUES ($1, $2)`), string(msg.Key), o.Carrier); err != nil {
		return fmt.Errorf("reserve shipment: %w", err)
	}
	return s.effect(ctx, tx, msg)
}

type product struct {
	Price int64 `json:"price"`
}

// tolerantProduct also accepts a price in quotes.
type tolerantProduct struct {
	Price json.Number `json:"price"`
}

func (s *Shop) index(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
	if s.IsBroken(NewFormat) {
		return handler.JSON(func(ctx context.Context, tx pgx.Tx, _ product, msg *handler.Message) error {
			return s.effect(ctx, tx, msg)
		})(ctx, tx, msg)
	}
	return handler.JSON(func(ctx context.Context, tx pgx.Tx, _ tolerantProduct, msg *handler.Message) error {
		return s.effect(ctx, tx, msg)
	})(ctx, tx, msg)
}

func (s *Shop) book(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
	event := outbox.Event{AggregateType: "order", AggregateID: string(msg.Key), Type: "PaymentBooked", Payload: msg.Payload}
	if err := outbox.NewWriter(s.schema).Write(ctx, tx, event); err != nil {
		return err
	}
	return s.effect(ctx, tx, msg)
}

// invoicing calls a provider without idempotency keys, so a lost answer needs an
// operator.
func (s *Shop) invoicing() (func(context.Context, *handler.Message) error, []*breaker.Breaker, error) {
	invoices := s.provider("invoices.example")
	book, err := calls.New(s.pool, calls.Config{Schema: s.schema, Logger: s.logger, Grace: 100 * time.Millisecond})
	return func(ctx context.Context, msg *handler.Message) error {
		_, err := book.Do(ctx, msg, "create-invoice", func(ctx context.Context, _ string) ([]byte, error) {
			return nil, invoices.post(ctx, "/invoices")
		}, calls.Options{KeyTTL: calls.NoKeys, Timeout: time.Second})
		return err
	}, []*breaker.Breaker{invoices.gate}, err
}
