package inboxmodel_test

import (
	"context"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/semel-go/semel"
	"github.com/semel-go/semel/breaker"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/postgres/sqlstate"
	"github.com/semel-go/semel/outbox"
	"github.com/semel-go/semel/transports/memory"
)

const (
	// replicaWorkers is the default of Config.Workers with a pool of replicaPool connections.
	replicaPool    = 8
	replicaWorkers = replicaPool - 2

	replicaBatch = 4
)

// replica is one process with default settings, unless the history names another.
type replica struct {
	w *progressWorld

	link    link
	pool    *pgxpool.Pool
	source  *memory.Source
	breaker *breaker.Breaker
	inbox   *inbox.Inbox

	cancel context.CancelFunc
	ended  chan struct{}

	crashed atomic.Bool

	// crashPoint is the event at which the process crashes, or 0. Its mutex is held during that crash, so
	// none follows [replica.disarm].
	crashMu    sync.Mutex
	crashPoint inbox.EventKind
}

func replicaCount(settings features) int {
	switch {
	case settings.has(threeReplicas):
		return 3
	case settings.has(webProcess):
		return 2
	}
	return 1
}

// start starts a process unless it is running, and waits until it is ready. Its index decides its settings.
func (w *progressWorld) start(ctx context.Context, i int) (err error) {
	if w.replicas[i] != nil {
		return nil
	}
	r := &replica{w: w, source: memory.NewSource(w.queue), ended: make(chan struct{})}
	r.pool, err = r.link.pool(w.URL, w.serviceName(), replicaPool)
	if err != nil {
		return err
	}
	cfg, err := r.config(i)
	if err != nil {
		return err
	}
	service, err := semel.New(r.pool, cfg)
	if err != nil {
		return err
	}
	var running context.Context
	running, r.cancel = context.WithCancel(ctx)
	r.inbox, w.replicas[i] = service.Inbox(w.consumerName()), r
	go func() {
		defer close(r.ended)
		if err := service.Run(running); !r.crashed.Load() && (err != nil || running.Err() == nil) {
			w.report(startRefused, fmt.Sprintf("process %d has ended: %v", i, err))
		}
	}()
	for began := time.Now(); ; time.Sleep(tick) {
		switch err := service.Ready(ctx); {
		case err == nil, isClosed(r.ended):
			return w.firstVerdict()
		case time.Since(began) > stallTimeout:
			return &broken{verdict{startRefused, fmt.Sprintf("process %d is not ready: %v", i, err)}}
		}
	}
}

func (r *replica) config(i int) (cfg semel.Config, err error) {
	settings := r.w.History.Settings
	c := semel.Consumer{Name: r.w.consumerName(), Handler: r.handle, Config: inbox.Config{Schema: r.w.Schema, Observer: r}}
	isWeb := i == 0 && settings.has(webProcess)
	if settings.has(withSource) && !isWeb {
		c.Source = r.source
	}
	if settings.has(viaInbox) && !isWeb {
		c.Config.Ordering = inbox.ViaInbox
	}
	if settings.has(batches) {
		c.Config.MaxBatch = replicaBatch
	}
	logger := slog.New(slog.NewTextHandler(r.w.seen, &slog.HandlerOptions{Level: slog.LevelWarn}))
	if settings.has(gate) {
		r.breaker = breaker.New("provider", breaker.Config{})
		c.Config.Gates = []*breaker.Breaker{r.breaker}
	}
	if settings.has(withCarrier) {
		c.Config.Prepare, err = r.carrierCall(logger)
	}
	cfg = semel.Config{Consumers: []semel.Consumer{c}, Logger: logger}
	if settings.has(withRelay) {
		cfg.Relays = []semel.Relay{{Publisher: r.w.events, Config: outbox.RelayConfig{Schema: r.w.Schema}}}
	}
	return cfg, err
}

// stop shuts a process down unless it is stopped, or waits for the remains of a crashed one.
func (w *progressWorld) stop(i int) error {
	r := w.replicas[i]
	if r == nil {
		return nil
	}
	r.cancel()
	<-r.ended // Run has its own limit
	go r.pool.Close()
	w.replicas[i] = nil
	return w.checkAttempts(r)
}

// crashAt schedules a crash for the next event of a kind. With 0, the process crashes now.
func (r *replica) crashAt(point inbox.EventKind) {
	r.crashMu.Lock()
	defer r.crashMu.Unlock()
	r.crashPoint = point
	if point == 0 {
		r.crash()
	}
}

// disarm cancels the scheduled crash and outage.
func (r *replica) disarm() {
	r.crashMu.Lock()
	defer r.crashMu.Unlock()
	r.crashPoint = 0
	r.link.afterWrites(0, nil)
}

// Observe implements [inbox.Observer].
func (r *replica) Observe(_ context.Context, e inbox.Event) {
	r.crashMu.Lock()
	defer r.crashMu.Unlock()
	if r.crashPoint == e.Kind {
		r.crashPoint = 0
		r.crash()
	}
}

// crash takes the database and the broker from the process.
func (r *replica) crash() {
	r.crashed.Store(true)
	r.w.seen.disturb()
	r.link.block()
	r.source.Abort()
	r.cancel()
}

// handle updates the account of a message's key, and writes its effect. A named timer sets the next one.
func (r *replica) handle(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
	m, mode := r.w.seen.attempt(msg)
	switch {
	case msg.Type == renewalType:
		m = sent{Name: msg.ID, Key: string(msg.Key), HandlerCalls: features{namedTimer}}
	case isTimer(msg):
		r.w.begun.Store(m.Key, m.timer())
	case msg.Origin.Transport == "": // StoreTx must wait for a copy that came from a source, and can then deadlock
		r.w.begun.Store(m.Key, m)
	}
	if t := r.w.troubleOf(m.Key); t != nil {
		r.w.metTrouble.Store(true)
		if err := t.suffer(ctx); err != nil {
			return err
		}
	}
	if err := r.callProvider(ctx); err != nil {
		return err
	}
	err := r.change(ctx, tx, change{key: m.Key, takes: m.Takes, calls: m.HandlerCalls, message: m.followUp(), renewsAfter: day})
	if err == nil {
		_, err = tx.Exec(ctx, `INSERT INTO took VALUES ($1, $2, 0)`, m.Name, r.w.seen.now())
	}
	if err != nil {
		if sqlstate.IsCollision(err) {
			r.w.seen.warn(fmt.Sprintf("the handler of %s: %s", m.Name, withDetail(err)))
		}
		return err
	}
	return endAttempt(mode, m.Way, func(sql string) error {
		_, err := tx.Exec(ctx, sql)
		return err
	})
}

func (r *replica) callProvider(ctx context.Context) error {
	if r.breaker == nil {
		return r.w.provider.ping()
	}
	return r.breaker.Do(ctx, func(context.Context) error { return r.w.provider.ping() })
}
