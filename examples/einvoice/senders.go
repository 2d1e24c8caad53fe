package main

import (
	"context"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"golang.org/x/sync/errgroup"

	"github.com/semel-go/semel/breaker"
	"github.com/semel-go/semel/dedup/calls"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
)

// runSender sends documents to all providers.
func runSender(ctx context.Context, c childConfig) error {
	pool, err := c.Pool(ctx, 12)
	if err != nil {
		return err
	}
	defer pool.Close()
	var senders []*inbox.Inbox
	for _, a := range c.Accounts {
		in, err := newSenderInbox(pool, c, newAPI(a, c.Logger()))
		if err != nil {
			return err
		}
		senders = append(senders, in)
	}
	g, ctx := errgroup.WithContext(ctx)
	for _, in := range senders {
		g.Go(func() error { return in.Work(ctx) })
	}
	return g.Wait()
}

// newSenderInbox returns the inbox for one provider. The adapter stores
// messages in it, and senders process them.
func newSenderInbox(pool *pgxpool.Pool, c childConfig, api api) (*inbox.Inbox, error) {
	ledger, err := calls.New(pool, calls.Config{Schema: c.Schema, Grace: callGrace, Logger: c.Logger()})
	if err != nil {
		return nil, err
	}
	s, err := newSender(api, ledger)
	if err != nil {
		return nil, err
	}
	return inbox.New(pool, senderPrefix+api.Name, handler.JSON(s.sent), inbox.Config{
		Schema:          c.Schema,
		Workers:         4,
		Prepare:         s.prepare,
		Gates:           []*breaker.Breaker{api.breaker},
		Ordering:        inbox.Strict,
		HandlerTimeout:  3 * callTimeout, // covers a query and a call
		Lease:           6 * callTimeout, // delay before a killed process's messages are taken over
		DrainTimeout:    5 * time.Second,
		DeadLetterOwner: "billing",
		Observer:        gateRecorder{pool, c.Name, api.Name},
		Logger:          c.Logger(),
	})
}

// gateRecorder records when a sender pauses and resumes, for the report.
type gateRecorder struct {
	pool             *pgxpool.Pool
	sender, provider string
}

// Observe implements [inbox.Observer].
func (r gateRecorder) Observe(ctx context.Context, e inbox.Event) {
	if e.Kind == inbox.Paused || e.Kind == inbox.Resumed {
		_, _ = r.pool.Exec(ctx, `INSERT INTO gates (sender, provider, paused) VALUES ($1, $2, $3)`, r.sender, r.provider, e.Kind == inbox.Paused)
	}
}

// providerOf selects an order's provider by the customer's country.
func providerOf(o order, accounts []account) account {
	if strings.HasPrefix(o.TaxNumber, "FR") {
		return accounts[len(accounts)-1]
	}
	return accounts[0]
}
