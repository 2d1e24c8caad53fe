package main

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"sync"
	"time"

	"github.com/semel-go/semel/breaker/httpbreaker"
	"github.com/semel-go/semel/dedup/calls"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
)

// The name of an account is the type of its messages, and its path at the provider.
const (
	heldAccount = "/held"
	freeAccount = "/free"
)

// twoAccounts is one round with a backlog of the held account, and one message of the free one behind it.
type twoAccounts struct {
	held, free limitedProvider

	// began is the start of the workers.
	began time.Time
}

// besideHeld measures how soon the free account's call starts behind a backlog of that size.
func besideHeld(backlog int) func(*bench, context.Context) (result, error) {
	return func(b *bench, ctx context.Context) (result, error) {
		return b.accountRounds(ctx, backlog, func(ctx context.Context, a *twoAccounts) (float64, error) {
			accepted, err := a.free.await(ctx, 1)
			if err != nil {
				return 0, err
			}
			return accepted[0].Sub(a.began).Seconds(), nil
		})
	}
}

// heldShare measures the held account's share of its allowed rate. It leaves out the first
// second's calls, which meet no limit.
func (b *bench) heldShare(ctx context.Context) (result, error) {
	const backlog, measured = 200, 100
	return b.accountRounds(ctx, backlog, func(ctx context.Context, a *twoAccounts) (float64, error) {
		accepted, err := a.held.await(ctx, callsPerSecond+measured)
		if err != nil {
			return 0, err
		}
		took := accepted[len(accepted)-1].Sub(accepted[callsPerSecond-1])
		return measured / took.Seconds() / callsPerSecond, nil
	})
}

// accountsMeasure returns the value of a round, while its workers run.
type accountsMeasure func(context.Context, *twoAccounts) (float64, error)

func (b *bench) accountRounds(ctx context.Context, backlog int, measure accountsMeasure) (result, error) {
	var values []float64
	for range b.rounds {
		value, err := new(twoAccounts).run(ctx, backlog, measure)
		if err != nil {
			return result{}, err
		}
		values = append(values, value)
	}
	return result{value: median(values), digits: 2, details: []string{
		fmt.Sprintf("min %.2f, max %.2f of %d rounds", slices.Min(values), slices.Max(values), b.rounds),
		fmt.Sprintf("%d calls held to %d a second, %d workers", backlog, callsPerSecond, callerWorkers),
	}}, nil
}

func (a *twoAccounts) run(ctx context.Context, backlog int, measure accountsMeasure) (float64, error) {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Minute)
	defer cancel()
	db, err := newDatabase(ctx, callerWorkers)
	if err != nil {
		return 0, err
	}
	defer db.drop()
	provider := http.NewServeMux()
	provider.Handle(heldAccount, &a.held)
	provider.Handle(freeAccount, &a.free)
	server := httptest.NewServer(provider)
	defer server.Close()
	in, err := db.accountsCaller(server.URL, callerWorkers)
	if err != nil {
		return 0, err
	}
	for _, account := range append(slices.Repeat([]string{heldAccount}, backlog), freeAccount) {
		msg := newMessage()
		msg.Type = account
		if account == freeAccount {
			msg.Key = []byte("0") // no held message has this key
		}
		if _, err := in.Store(ctx, msg); err != nil {
			return 0, err
		}
	}
	var running sync.WaitGroup
	defer running.Wait()
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	a.began = time.Now()
	running.Go(func() { stop(in.Work(ctx)) })
	return measure(ctx, a)
}

// accountsCaller returns a consumer that calls the provider at url, with a breaker for each account.
func (db *database) accountsCaller(url string, workers int) (*inbox.Inbox, error) {
	ledger, err := calls.New(db.pool, calls.Config{Schema: db.schema, Logger: silent()})
	if err != nil {
		return nil, err
	}
	transport := httpbreaker.New(httpbreaker.Config{Logger: silent(), Name: func(r *http.Request) string { return r.URL.Path }})
	return inbox.New(db.pool, "bench", work, inbox.Config{
		Schema: db.schema, Logger: silent(), Workers: workers,
		Prepare: func(ctx context.Context, msg *handler.Message) error {
			_, err := ledger.Do(ctx, msg, "invoice", postTo(transport, url+msg.Type), calls.Options{KeyTTL: time.Hour})
			return err
		},
	})
}

// await returns the times of the first n accepted calls.
func (p *limitedProvider) await(ctx context.Context, n int) ([]time.Time, error) {
	for ctx.Err() == nil {
		p.mu.Lock()
		accepted := slices.Clone(p.accepted)
		p.mu.Unlock()
		if len(accepted) >= n {
			return accepted[:n], nil
		}
		time.Sleep(50 * time.Millisecond)
	}
	return nil, fmt.Errorf("wait for %d accepted calls: %w", n, context.Cause(ctx))
}
