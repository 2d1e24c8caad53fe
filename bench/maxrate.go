package main

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/semel-go/semel/breaker/httpbreaker"
	"github.com/semel-go/semel/dedup/calls"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit/pgtest"
)

const limitedReplicas, limitedWorkers = 3, 8

// underMaxRate is a backlog of one account, which three replicas drain under MaxRate.
type underMaxRate struct {
	perSecond int

	// backlog is the number of messages that still wait at the end of a round.
	backlog int
}

// drained describes a round, from the time at which all messages had joined the backlog.
type drained struct {
	// share is the rate of requests against the limit, and statements the cost of each request.
	share, statements float64

	// busiest is the highest number of requests that the provider has seen in one second, also before that time.
	busiest int
}

// measure returns the benchmark of one figure.
func (u underMaxRate) measure(figure func(drained) float64) func(*bench, context.Context) (result, error) {
	return func(b *bench, ctx context.Context) (result, error) {
		var values []float64
		var busiest int
		for range b.rounds {
			d, err := u.run(ctx, b.round)
			if err != nil {
				return result{}, err
			}
			values, busiest = append(values, figure(d)), max(busiest, d.busiest)
		}
		return result{value: median(values), digits: 2, details: []string{
			fmt.Sprintf("min %.2f, max %.2f of %d rounds", slices.Min(values), slices.Max(values), b.rounds),
			fmt.Sprintf("the provider saw at most %d in a second, of %d allowed", busiest, u.perSecond),
		}}, nil
	}
}

func shareOfLimit(d drained) float64         { return d.share }
func statementsPerRequest(d drained) float64 { return d.statements }

func (u underMaxRate) run(ctx context.Context, round time.Duration) (d drained, err error) {
	ctx, cancel := context.WithTimeout(ctx, round+time.Minute)
	defer cancel()
	db, err := newDatabase(ctx, 1)
	if err != nil {
		return d, err
	}
	defer db.drop()
	var held arrivals
	server := httptest.NewTLSServer(&held)
	defer server.Close()

	// The replicas share one pool, whose traffic is counted.
	config := db.pool.Config()
	config.MaxConns = limitedReplicas * (limitedWorkers + 2)
	wire := pgtest.Watch(config)
	pool, err := pgxpool.NewWithConfig(ctx, config)
	if err != nil {
		return d, err
	}
	defer pool.Close()
	replicas := make([]*inbox.Inbox, limitedReplicas)
	for i := range replicas {
		if replicas[i], err = u.replica(pool, db.schema, server); err != nil {
			return d, err
		}
	}
	messages := u.backlog + u.perSecond*(int(round.Seconds())+2)
	if err := storeFor(ctx, replicas[0], heldAccount, messages); err != nil {
		return d, err
	}
	var running sync.WaitGroup
	defer running.Wait()
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	for _, in := range replicas {
		running.Go(func() { _ = in.Work(ctx) }) // the waits below notice a replica that does not work
	}
	for isOutside := true; isOutside; time.Sleep(50 * time.Millisecond) {
		err := db.pool.QueryRow(ctx, `SELECT EXISTS (SELECT FROM inbox_messages WHERE waits_for IS NULL)`).Scan(&isOutside)
		if err != nil {
			return d, err
		}
	}

	before, statements := len(held.times()), wire.Statements.Load()
	time.Sleep(round)
	times := held.times()
	requests := float64(len(times) - before)
	if requests < 2 {
		return d, fmt.Errorf("only %.0f requests in %s", requests, round)
	}
	d.statements = float64(wire.Statements.Load()-statements) / requests
	d.share = (requests - 1) / times[len(times)-1].Sub(times[before]).Seconds() / float64(u.perSecond)
	d.busiest = busiestSecond(times)
	return d, ctx.Err()
}

func (u underMaxRate) replica(pool *pgxpool.Pool, schema string, server *httptest.Server) (*inbox.Inbox, error) {
	ledger, err := calls.New(pool, calls.Config{Schema: schema, Logger: silent()})
	if err != nil {
		return nil, err
	}
	cfg := httpbreaker.Config{Base: server.Client().Transport, Logger: silent(), Name: func(r *http.Request) string { return r.URL.Path }}
	cfg.MaxRate = ledger.Rate(u.perSecond, time.Second)
	transport := httpbreaker.New(cfg)
	h := handler.Prepared(func(ctx context.Context, _ anyPayload, msg *handler.Message) ([]byte, error) {
		return ledger.Do(ctx, msg, "book", postTo(transport, server.URL+msg.Type), calls.Options{KeyTTL: time.Hour})
	}, func(ctx context.Context, tx pgx.Tx, _ anyPayload, _ []byte, msg *handler.Message) error {
		return work(ctx, tx, msg)
	})
	return inbox.New(pool, "bench", h, inbox.Config{Schema: schema, Logger: silent(), Workers: limitedWorkers})
}

type anyPayload map[string]any

func (anyPayload) Validate() error { return nil }

// storeFor stores n messages of an account.
func storeFor(ctx context.Context, in *inbox.Inbox, account string, n int) error {
	msgs := newMessages(n)
	for _, msg := range msgs {
		msg.Type = account
	}
	for chunk := range slices.Chunk(msgs, storedAtOnce) {
		if _, err := in.StoreAll(ctx, chunk); err != nil {
			return err
		}
	}
	return nil
}

// arrivals is a provider that accepts each request, and notes its time.
type arrivals struct {
	mu sync.Mutex // guards at
	at []time.Time
}

func (a *arrivals) ServeHTTP(http.ResponseWriter, *http.Request) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.at = append(a.at, time.Now())
}

func (a *arrivals) times() []time.Time {
	a.mu.Lock()
	defer a.mu.Unlock()
	return slices.Clone(a.at)
}

func busiestSecond(times []time.Time) (most int) {
	first := 0
	for i, at := range times {
		for at.Sub(times[first]) > time.Second {
			first++
		}
		most = max(most, i-first+1)
	}
	return most
}
