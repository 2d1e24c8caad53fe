package main

import (
	"context"
	"errors"
	"net/http"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/semel-go/semel/breaker"
	"github.com/semel-go/semel/breaker/httpbreaker"
	"github.com/semel-go/semel/dedup/calls"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
)

// accounts names the breakers, and so the lines. Each is also the key of its messages.
var accounts = []string{"down", "limited"}

// limitedConfig configures the client of the account "limited". Later releases set further fields.
var limitedConfig = httpbreaker.Config{Name: func(*http.Request) string { return "limited" }}

// bank is a provider that answers every request with one status.
type bank struct{ status int }

func (b bank) RoundTrip(r *http.Request) (*http.Response, error) {
	return &http.Response{StatusCode: b.status, Header: http.Header{"Retry-After": {"120"}}, Body: http.NoBody, Request: r}, nil
}

// newTransfers returns a consumer with a breaker for each account. Until it is healed,
// one breaker is open, and the other account has reached its rate limit.
func newTransfers(ctx context.Context, pool *pgxpool.Pool, healed bool) *inbox.Inbox {
	down := breaker.New("down", breaker.Config{Failures: 1})
	provider := bank{http.StatusOK}
	if !healed {
		down.HoldUntil(time.Now().Add(timeout))
		_ = down.Do(ctx, func(context.Context) error { return errors.New("the account is unavailable") })
		provider.status = http.StatusTooManyRequests
	}
	cfg := limitedConfig
	cfg.Base, cfg.RateLimitWait = provider, timeout
	limited := httpbreaker.New(cfg)
	transfer := func(ctx context.Context, _ string) ([]byte, error) {
		resp, err := limited.RoundTrip(get(http.NewRequestWithContext(ctx, http.MethodPost, "https://bank.example/transfers", nil)))
		if err != nil {
			return nil, err
		}
		defer resp.Body.Close()
		return nil, httpbreaker.Check(resp)
	}
	ledger := get(calls.New(pool, calls.Config{}))
	prepare := func(ctx context.Context, msg *handler.Message) error {
		if string(msg.Key) == "down" {
			return down.Do(ctx, func(context.Context) error { return nil })
		}
		_, err := ledger.Do(ctx, msg, "transfer", transfer, calls.Options{KeyTTL: decades})
		return err
	}
	return get(inbox.New(pool, "transfers", post(true), inbox.Config{Retention: inbox.KeepForever, Held: inbox.HeldInInbox, Prepare: prepare}))
}

// seedLines leaves two messages in each line. The second waits behind the first.
func seedLines(ctx context.Context, pool *pgxpool.Pool) {
	in := newTransfers(ctx, pool, false)
	for _, account := range accounts {
		get(in.Store(ctx, message(account+"_0", account, good)))
		get(in.Store(ctx, message(account+"_1", account, good)))
	}
	defer start(ctx, in.Work)()
	await(ctx, pool, `SELECT count(*) = 4 FROM semel.inbox_messages WHERE waits_for IS NOT NULL AND lease_owner IS NULL`)
}

// verifyLines checks that a worker finds the lines, and that a new message of a key does not overtake them.
func verifyLines(ctx context.Context, pool *pgxpool.Pool) {
	// In an old dump the messages would be ready without a turn of their line, and in a new one the rate limit still holds.
	get(pool.Exec(ctx, `UPDATE semel.inbox_messages SET ready_at = now() + interval '1 hour' WHERE waits_for IS NOT NULL AND ready_at IS NOT NULL`))
	get(pool.Exec(ctx, `UPDATE semel.inbox_messages SET waits_until = now() WHERE waits_until IS NOT NULL`))

	in := newTransfers(ctx, pool, true)
	for _, account := range accounts {
		line := get(stored.Load(ctx, pool, "transfers", account+"_1")).WaitsFor
		check(line == account, "a message of account %s waits for %q", account, line)
		get(in.Store(ctx, message(account+"_2", account, good)))
	}
	defer start(ctx, in.Work)()
	awaitEmpty(ctx, pool, "transfers")
}
