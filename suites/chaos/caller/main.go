// Command caller is the provider client that a chaos campaign kills. It runs
// inbox.Work with the ledger of calls. The ledger's trace hook and the
// provider's 102 response provide the crash points.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"os"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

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
	ledger, err := calls.New(pool, calls.Config{Schema: setup.Schema, Grace: wire.CallGrace, Trace: trap.trace})
	if err != nil {
		return err
	}
	consumer := &consumer{pool: pool, ledger: ledger, client: newClient(setup.Provider, ledger, trap), trap: trap}
	h := skipUnwanted(handler.Prepared(consumer.prepare, record))
	in, err := inbox.New(pool, setup.Consumer, h, inbox.Config{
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
	})
	if err != nil {
		return err
	}
	return in.Work(ctx)
}

// consumer creates an invoice for each message, and records the receipt.
type consumer struct {
	pool   *pgxpool.Pool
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
	if err != nil {
		c.trap.report(wire.Returned, wire.CopyOf(msg))
		return result, err
	}
	c.trap.pass(wire.BeforeHandlerTx)
	return result, nil
}

// call builds a step function for each message, because the options depend on it.
func (c *consumer) call(ctx context.Context, i provider.Invoice, msg *handler.Message) (calls.Optional, error) {
	n, options := wire.CopyOf(msg), c.client.options(msg.Type, i)
	create := c.cancellingSome(n, msg.Type)
	if wire.IsUnconditional(n) {
		result, err := calls.Step(c.ledger, wire.CallStep, create, options)(ctx, i, msg)
		return calls.Optional{Called: true, Result: result}, err
	}
	return calls.StepIf(c.ledger, wire.CallStep, c.isOpen, create, options)(ctx, i, msg)
}

func (c *consumer) isOpen(ctx context.Context, i provider.Invoice) (open bool, err error) {
	err = c.pool.QueryRow(ctx, `SELECT NOT EXISTS (SELECT FROM cancelled WHERE number = $1)`, i.Number).Scan(&open)
	return open, err
}

// cancellingSome returns the call of message n. It cancels every third order at the worst time: while the provider
// has its request. If the provider refuses the token of that request, the call is rightly left out. So every sixth
// order is cancelled after its invoice was made, and even a short run has cancellations that come too late.
func (c *consumer) cancellingSome(n int, kind string) func(context.Context, string, provider.Invoice) ([]byte, error) {
	return func(ctx context.Context, key string, i provider.Invoice) ([]byte, error) {
		cancelIf := func(isChosen bool) {
			if isChosen { // if this fails, the order stays open, which the count accepts
				_, _ = c.pool.Exec(context.WithoutCancel(ctx), `INSERT INTO cancelled (number) VALUES ($1) ON CONFLICT DO NOTHING`, i.Number)
			}
		}
		receipt, err := c.client.create(kind, func() { cancelIf(n%3 == 0) })(ctx, key, i)
		cancelIf(err == nil && n%6 == 2)
		return receipt, err
	}
}

// record inserts one row, whose invoice is empty if the call was left out. The table has no
// unique key on the message, so duplicates stay visible.
func record(ctx context.Context, tx pgx.Tx, i invoice, call calls.Optional, msg *handler.Message) error {
	receipt := provider.Receipt{Number: i.Number}
	if call.Called {
		if err := json.Unmarshal(call.Result, &receipt); err != nil {
			return handler.Permanent(err)
		}
	}
	_, err := tx.Exec(ctx, `INSERT INTO receipts (message, number, invoice) VALUES ($1, $2, $3)`, msg.ID, receipt.Number, receipt.ID)
	return err
}
