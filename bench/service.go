package main

import (
	"context"
	"fmt"
	"runtime"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/semel-go/semel"
	"github.com/semel-go/semel/bench/handwritten"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
)

// serviceLoad is a variant of a service with one consumer. Its benchmarks compare it with a handwritten
// consumer of keyed messages, which has the same handler and always one transaction for each message.
type serviceLoad struct {
	handler  handler.Func
	maxBatch int // maxBatch applies only to Semel's side.
}

func (l serviceLoad) local(b *bench, ctx context.Context, db *database, k broker) (result, error) {
	return b.serviceOn(ctx, db, db.pool, k, l)
}

// remote adds a delay to each round trip to the database.
func (l serviceLoad) remote(b *bench, ctx context.Context, db *database, k broker) (result, error) {
	return db.remotely(ctx, workers, func(pool *pgxpool.Pool) (result, error) { return b.serviceOn(ctx, db, pool, k, l) })
}

func (b *bench) serviceOn(ctx context.Context, db *database, pool *pgxpool.Pool, k broker, l serviceLoad) (result, error) {
	allocations := map[string]float64{}
	metered := func(name string, consume func(ctx context.Context, consumer int32, m *meter) error) side {
		return db.checked(side{name, func(ctx context.Context) (float64, error) {
			if err := k.fill(ctx); err != nil {
				return 0, err
			}
			m := &meter{handler: l.handler, total: int64(b.messages), reached: make(chan struct{})}
			var before, after runtime.MemStats
			runtime.ReadMemStats(&before)
			err := consume(ctx, db.nextConsumer(b.messages), m)
			runtime.ReadMemStats(&after)
			allocations[name] = float64(after.Mallocs-before.Mallocs) / float64(b.messages)
			return m.rate(), err
		}})
	}
	ours := metered("service", func(ctx context.Context, consumer int32, m *meter) error {
		service, err := semel.New(pool, semel.Config{Logger: silent(), Consumers: []semel.Consumer{{
			Name: fmt.Sprint("bench ", consumer), Source: k.source(), Handler: m.work, Config: inbox.Config{Schema: db.schema, MaxBatch: l.maxBatch},
		}}})
		if err != nil {
			return err
		}
		ctx, stop := context.WithCancel(ctx)
		defer stop()
		go func() {
			defer stop()
			select {
			case <-m.reached:
				db.awaitEffects(ctx) // after an undone batch, some of the calls were repeats
			case <-ctx.Done():
			}
		}()
		return service.Run(ctx)
	})
	theirs := metered("handwritten", func(ctx context.Context, consumer int32, m *meter) error {
		handle := expectNew(&handwritten.Consumer{Pool: pool, ID: consumer, Work: m.work})
		return k.consume(ctx, b.messages, 1, func(ctx context.Context, msgs []*handler.Message) error { return handle(ctx, msgs[0]) })
	})
	r, err := b.pairs(ctx, ours, theirs)
	r.details = append(r.details, fmt.Sprintf("%.0f allocations per message against %.0f", allocations[ours.name], allocations[theirs.name]))
	return r, err
}

// meter times a handler without the first and the last tenth of its messages, so without start and shutdown.
type meter struct {
	handler handler.Func
	total   int64
	reached chan struct{} // reached is closed once the handler was called total times.

	calls        atomic.Int64
	began, ended time.Time
}

func (m *meter) work(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
	n := m.calls.Add(1)
	switch n {
	case 1 + m.total/10:
		m.began = time.Now()
	case m.total - m.total/10:
		m.ended = time.Now()
	}
	if n == m.total {
		close(m.reached)
	}
	return m.handler(ctx, tx, msg)
}

// rate returns the messages per second. Repeated calls do not count.
func (m *meter) rate() float64 {
	calls := float64(m.total-m.total/10*2-1) / m.ended.Sub(m.began).Seconds()
	return calls * float64(m.total) / float64(m.calls.Load())
}
