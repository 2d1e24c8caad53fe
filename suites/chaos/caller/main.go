// Command caller is the provider client that a chaos campaign kills. It runs
// inbox.Work with the ledger of calls. The ledger's trace hook and the
// provider's 102 response provide the crash points. For [wire.TypedCalls], it
// makes the same calls with the packages provider and jobs.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"os"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/dedup/calls"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit/provider"
	"github.com/semel-go/semel/suites/chaos/wire"
)

func main() {
	trap := &trap{reports: json.NewEncoder(os.Stdout)}
	wire.Main(trap.arm, func(ctx context.Context, setup wire.Setup) error { return run(ctx, setup, trap) })
}

func run(ctx context.Context, setup wire.Setup, trap *trap) error {
	pool, err := setup.Connect(wire.PoolConfig{MaxConns: 8, SearchPath: true})
	if err != nil {
		return err
	}
	defer pool.Close()
	h, tracer, err := newHandler(setup, orders{pool}, trap)
	if err != nil {
		return err
	}
	in, err := inbox.New(pool, setup.Consumer, skipUnwanted(h), inbox.Config{
		Schema:         setup.Schema,
		Workers:        setup.Workers,
		HandlerTimeout: 3 * time.Second, // a stopped process holds its claims for this time plus the grace
		WatchdogGrace:  time.Second,
		DrainTimeout:   10 * time.Second,
		QuickAttempts:  2,
		QuickDelay:     5 * time.Millisecond,
		QuickMaxDelay:  50 * time.Millisecond,
		Retry:          inbox.Retry{Attempts: 10_000, Delay: 5 * time.Millisecond, MaxDelay: 100 * time.Millisecond},
		Lease:          2 * time.Second,
		WorkAhead:      setup.WorkAhead,
		Observer:       inbox.ObserverFunc(trap.observe),
		Tracer:         tracer,
	})
	if err != nil {
		return err
	}
	return in.Work(ctx)
}

// newHandler returns the typed or the untyped handler. Only the typed one needs a tracer.
func newHandler(setup wire.Setup, orders orders, trap *trap) (handler.Func, inbox.Tracer, error) {
	config := calls.Config{Schema: setup.Schema, Grace: wire.CallGrace, Trace: trap.trace}
	if setup.Broker == wire.TypedCalls {
		typed, err := newTypedConsumer(setup, orders, config, trap)
		if err != nil {
			return nil, nil, err
		}
		return handler.JSON(typed.handle), callTracer{trap}, nil
	}

	ledger, err := calls.New(orders.pool, config)
	if err != nil {
		return nil, nil, err
	}
	untyped := &consumer{orders: orders, ledger: ledger, client: newClient(setup.Provider, ledger, trap), trap: trap}
	return handler.Prepared(untyped.prepare, record), nil, nil
}

// consumer creates an invoice for each message, and records the receipt.
type consumer struct {
	orders orders
	ledger *calls.Ledger
	client *client
	trap   *trap
}

// invoice is the payload of a message.
type invoice struct{ provider.Invoice }

// Validate implements [handler.Validator].
func (i invoice) Validate() error {
	if i.Number == "" {
		return errors.New("the invoice has no number")
	}
	return nil
}

// skipUnwanted is the middleware that must keep a message from making its call.
func skipUnwanted(next handler.Func) handler.Func {
	return func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		if msg.Type == wire.Unwanted {
			return handler.Skip(ctx, tx, msg)
		}
		return next(ctx, tx, msg)
	}
}

// prepare makes the call.
func (c *consumer) prepare(ctx context.Context, i invoice, msg *handler.Message) (calls.Optional, error) {
	c.trap.report(wire.Delivered, wire.CopyOf(msg))
	result, err := c.call(ctx, i.Invoice, msg)
	c.trap.callEnded(wire.CopyOf(msg), err)
	return result, err
}

// call builds a step function for each message, because the options depend on it.
func (c *consumer) call(ctx context.Context, i provider.Invoice, msg *handler.Message) (calls.Optional, error) {
	n, options := wire.CopyOf(msg), c.client.options(msg.Type, i)
	create := c.cancellingSome(n, msg.Type)
	if wire.IsUnconditional(n) {
		result, err := calls.Step(c.ledger, wire.CallStep, create, options)(ctx, i, msg)
		return calls.Optional{Called: true, Result: result}, err
	}
	return calls.StepIf(c.ledger, wire.CallStep, c.orders.isOpen, create, options)(ctx, i, msg)
}

// cancellingSome returns the call of message n, during which its order may be cancelled.
func (c *consumer) cancellingSome(n int, kind string) func(context.Context, string, provider.Invoice) ([]byte, error) {
	return func(ctx context.Context, key string, i provider.Invoice) ([]byte, error) {
		receipt, err := c.client.create(kind, func() { c.orders.cancelSomeDuringCall(ctx, n, i.Number) })(ctx, key, i)
		if err == nil {
			c.orders.cancelSomeAfterCall(ctx, n, i.Number)
		}
		return receipt, err
	}
}

func record(ctx context.Context, tx pgx.Tx, i invoice, call calls.Optional, msg *handler.Message) error {
	receipt := provider.Receipt{Number: i.Number}
	if call.Called {
		if err := json.Unmarshal(call.Result, &receipt); err != nil {
			return handler.Permanent(err)
		}
	}
	return insertReceipt(ctx, tx, msg, receipt)
}
