package main

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"golang.org/x/sync/errgroup"

	"github.com/semel-go/semel"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit/goal"
	"github.com/semel-go/semel/outbox"
	"github.com/semel-go/semel/schema"
	"github.com/semel-go/semel/transports/memory"
)

const (
	// tenantConns is the size of the pool that all tenants share.
	tenantConns = 10

	// statementsPerTenant sizes pgx's statement cache, as docs/guides/service.md advises.
	statementsPerTenant = 10

	// schemasAtOnce are created or dropped together. One session would use only one core.
	schemasAtOnce = 4
)

// manyTenants runs one service with a consumer and a relay in each of b.tenants schemas. Its
// value is the time until each tenant has handled a stored message and published its event.
func (b *bench) manyTenants(ctx context.Context) (result, error) {
	names, drop, err := newTenants(ctx, b.tenants)
	defer drop()
	if err != nil {
		return result{}, err
	}
	var sockets socketMeter
	pool, err := newTenantPool(ctx, len(names), sockets.dial)
	if err != nil {
		return result{}, err
	}
	defer pool.Close()
	service, err := semel.New(pool, tenantConfig(names))
	if err != nil {
		return result{}, err
	}

	var ready time.Duration
	var idle string
	ctx, stop := context.WithTimeout(ctx, 10*time.Minute)
	defer stop()
	began := time.Now()
	err = service.Run(ctx, func(ctx context.Context) (err error) {
		defer stop()
		if err := serveEachTenant(ctx, service, names); err != nil {
			return err
		}
		ready = time.Since(began)
		idle, err = b.idleCost(ctx, pool, &sockets)
		return err
	})
	if err != nil || idle == "" {
		return result{}, errors.Join(err, ctx.Err())
	}
	peak := sockets.peak()
	return result{value: ready.Seconds(), digits: 1, details: []string{
		fmt.Sprintf("%d tenants on a pool of %d that caches %d statements", len(names), tenantConns, pool.Config().ConnConfig.StatementCacheCapacity),
		fmt.Sprintf("at most %d connections, %s", peak, b.summary.Judge("tenants.ready_s (connections)", goal.AtMost(20), float64(peak))),
		idle,
	}}, nil
}

// newTenantPool returns the pool that n tenants share.
func newTenantPool(ctx context.Context, n int, dial dialFunc) (*pgxpool.Pool, error) {
	config, err := databaseConfig()
	if err != nil {
		return nil, err
	}
	config.MaxConns = tenantConns
	config.ConnConfig.DialFunc = dial
	config.ConnConfig.StatementCacheCapacity = max(config.ConnConfig.StatementCacheCapacity, n*statementsPerTenant)
	return pgxpool.NewWithConfig(ctx, config)
}

// newTenants migrates n schemas. Call drop also after an error.
func newTenants(ctx context.Context, n int) (names []string, drop func(), err error) {
	pool, err := newPool(ctx, "public", schemasAtOnce, nil)
	if err != nil {
		return nil, func() {}, err
	}
	prefix := "semel_bench_" + strings.ToLower(rand.Text()[:12])
	for i := range n {
		names = append(names, fmt.Sprintf("%s_%d", prefix, i))
	}
	drop = func() {
		defer pool.Close()
		_ = forEach(names, schemasAtOnce, func(name string) error { // one transaction would need too many locks
			_, err := pool.Exec(context.WithoutCancel(ctx), `DROP SCHEMA IF EXISTS `+pgx.Identifier{name}.Sanitize()+` CASCADE`)
			return err
		})
	}
	return names, drop, forEach(names, schemasAtOnce, func(name string) error {
		_, err := schema.Up(ctx, pool, name, 0)
		return err
	})
}

// forEach calls f for all names, at most limit at once, and returns the first error.
func forEach(names []string, limit int, f func(name string) error) error {
	var group errgroup.Group
	group.SetLimit(limit)
	for _, name := range names {
		group.Go(func() error { return f(name) })
	}
	return group.Wait()
}

func tenantConfig(names []string) semel.Config {
	cfg := semel.Config{Logger: silent()}
	for _, name := range names {
		events := outbox.NewWriter(name)
		writeEvent := func(ctx context.Context, tx pgx.Tx, _ *handler.Message) error {
			return events.Write(ctx, tx, outbox.Event{AggregateType: "order", AggregateID: name, Type: "paid"})
		}
		cfg.Consumers = append(cfg.Consumers, semel.Consumer{Name: name, Handler: writeEvent, Config: inbox.Config{Schema: name}})
		cfg.Relays = append(cfg.Relays, semel.Relay{Publisher: memory.NewQueue(name), Config: outbox.RelayConfig{Schema: name}})
	}
	return cfg
}

// serveEachTenant stores one message for each tenant, and waits until all their events are published.
func serveEachTenant(ctx context.Context, service *semel.Service, names []string) error {
	err := forEach(names, tenantConns, func(name string) error { // a tenant does not wait for another's request
		_, err := service.Inbox(name).Store(ctx, &handler.Message{ID: "first"})
		return err
	})
	if err != nil {
		return err
	}
	for _, name := range names {
		for service.Relay(name).Stats().Kinds["order"].Sent == 0 {
			if err := pause(ctx, 10*time.Millisecond); err != nil {
				return err
			}
		}
	}
	return nil
}

// idleCost describes the cost of an idle service. It measures for two rounds, so that the
// default covers one write of the activity.
func (b *bench) idleCost(ctx context.Context, pool *pgxpool.Pool, sockets *socketMeter) (string, error) {
	if err := pause(ctx, b.round); err != nil { // after an event, a relay polls more often
		return "", err
	}
	db := &database{pool: pool}
	server, own, sent, began := db.serverCPU(ctx), processCPU(), sockets.writes.Load(), time.Now()
	if err := pause(ctx, 2*b.round); err != nil {
		return "", err
	}
	serverAfter := db.serverCPU(ctx) // it may wait for the pool, and that time counts too
	took := time.Since(began).Seconds()
	cost := fmt.Sprintf("idle: %.1f round trips a second for each tenant, %.0f%% of a core in the process",
		float64(sockets.writes.Load()-sent)/took/float64(b.tenants), 100*(processCPU()-own)/took)
	if server == 0 || serverAfter == 0 {
		return cost + ", database CPU unknown", nil
	}
	return fmt.Sprintf("%s and %.0f%% in the database", cost, 100*(serverAfter-server)/took), nil
}

// pause waits for d, and returns an error if ctx ends first.
func pause(ctx context.Context, d time.Duration) error {
	select {
	case <-time.After(d):
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// processCPU returns the CPU seconds that this process has used.
func processCPU() float64 {
	var usage syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &usage) // it fails only for invalid arguments
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano()).Seconds()
}

// socketMeter counts the connections of a pool, and those that Semel opens with its settings.
type socketMeter struct {
	writes atomic.Int64

	mu         sync.Mutex // guards the fields below
	open, most int
}

func (m *socketMeter) dial(ctx context.Context, network, address string) (net.Conn, error) {
	conn, err := (&net.Dialer{}).DialContext(ctx, network, address)
	if err != nil {
		return nil, err
	}
	m.add(1)
	return meteredSocket{Conn: conn, writes: &m.writes, closed: sync.OnceFunc(func() { m.add(-1) })}, nil
}

func (m *socketMeter) add(n int) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.open += n
	m.most = max(m.most, m.open)
}

func (m *socketMeter) peak() int {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.most
}

type meteredSocket struct {
	net.Conn
	writes *atomic.Int64
	closed func()
}

func (s meteredSocket) Write(p []byte) (int, error) {
	s.writes.Add(1)
	return s.Conn.Write(p)
}

func (s meteredSocket) Close() error {
	s.closed()
	return s.Conn.Close()
}
