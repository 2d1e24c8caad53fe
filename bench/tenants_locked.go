package main

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/semel-go/semel"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
)

const (
	lockedAmong = 20

	// The locked tenant gets a webhook at this interval, whether or not the earlier ones have an answer.
	lockedHookEvery = 50 * time.Millisecond

	// hookTimeout is the default of a webhook handler.
	hookTimeout = 5 * time.Second

	// tenantBacklog bounds the unhandled messages of a tenant, so that no round inherits much work.
	tenantBacklog = 10
)

// lockedTenant compares the rate of 19 tenants beside a locked one with their rate beside a healthy one.
func (b *bench) lockedTenant(ctx context.Context) (result, error) {
	names, drop, err := newTenants(ctx, lockedAmong)
	defer drop()
	if err != nil {
		return result{}, err
	}
	admin, err := newPool(ctx, names[0], 1, nil)
	if err != nil {
		return result{}, err
	}
	defer admin.Close()
	locked := func(ctx context.Context, service *semel.Service) (float64, error) {
		tx, err := lockSchema(ctx, admin, names[0])
		if err != nil {
			return 0, err
		}
		return tenantsRate(ctx, service, names, b.round), tx.Rollback(ctx)
	}
	healthy := func(ctx context.Context, service *semel.Service) (float64, error) {
		return tenantsRate(ctx, service, names, b.round), nil
	}
	return b.pairs(ctx, b.tenantsSide("one locked", names, locked), b.tenantsSide("none locked", names, healthy))
}

// tenantsSide gives each round a new service, which has learned nothing from an earlier lock.
func (b *bench) tenantsSide(name string, names []string, measure func(context.Context, *semel.Service) (float64, error)) side {
	return side{name, func(ctx context.Context) (rate float64, err error) {
		pool, err := newTenantPool(ctx, len(names), new(net.Dialer).DialContext)
		if err != nil {
			return 0, err
		}
		defer pool.Close()
		service, err := semel.New(pool, tenantConfig(names))
		if err != nil {
			return 0, err
		}
		running, stop := context.WithCancel(ctx)
		defer stop()
		err = service.Run(running, func(ctx context.Context) (err error) {
			defer stop()
			tenantsRate(ctx, service, names, b.round/2) // the connections prepare their statements
			rate, err = measure(ctx, service)
			return err
		})
		return rate, errors.Join(err, ctx.Err())
	}}
}

// lockSchema locks all tables of a schema until the transaction ends. It does not wait for a
// table while it holds another, because that would deadlock with the tenant's transactions.
func lockSchema(ctx context.Context, admin *pgxpool.Pool, name string) (tx pgx.Tx, err error) {
	var tables string
	err = admin.QueryRow(ctx, `SELECT string_agg(format('%I.%I', schemaname, tablename), ', ') FROM pg_tables WHERE schemaname = $1`, name).Scan(&tables)
	if err != nil {
		return nil, err
	}
	for range 1000 {
		tx, err = admin.BeginTx(ctx, pgx.TxOptions{BeginQuery: "BEGIN; LOCK TABLE " + tables + " NOWAIT"})
		if err == nil {
			return tx, nil
		}
		if pause(ctx, 10*time.Millisecond) != nil {
			break
		}
	}
	return nil, fmt.Errorf("lock the tables of a tenant: %w", err)
}

// tenantsRate sends messages for d. It returns the events a second that all tenants but the first publish.
func tenantsRate(ctx context.Context, service *semel.Service, names []string, d time.Duration) float64 {
	published := func() (n float64) {
		for _, name := range names[1:] {
			n += float64(service.Relay(name).Stats().Kinds["order"].Sent)
		}
		return n
	}
	var senders sync.WaitGroup
	defer senders.Wait()
	sending, stop := context.WithTimeout(ctx, d)
	defer stop()
	before, began := published(), time.Now()
	for _, name := range names[1:] {
		senders.Go(func() {
			for in := service.Inbox(name); sending.Err() == nil; {
				if stats := in.Stats(); stats.Stored < stats.Processed+tenantBacklog {
					storeAsHook(ctx, in)
				} else {
					time.Sleep(10 * time.Millisecond)
				}
			}
		})
	}
	for pause(sending, lockedHookEvery) == nil {
		senders.Go(func() { storeAsHook(ctx, service.Inbox(names[0])) })
	}
	return (published() - before) / time.Since(began).Seconds()
}

func storeAsHook(ctx context.Context, in *inbox.Inbox) {
	ctx, cancel := context.WithTimeout(ctx, hookTimeout)
	defer cancel()
	_, _ = in.Store(ctx, &handler.Message{ID: rand.Text()}) // a refusal shows in the rate
}
