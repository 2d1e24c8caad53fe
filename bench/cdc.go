package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/outbox"
	"github.com/semel-go/semel/outbox/replication"
)

// bulkRows is the size of the unrelated transaction in cdcBesideBulk.
const bulkRows = 1_000_000

// logEngine runs relays that follow the log.
func logEngine() relayEngine {
	return relayEngine{
		name:      "replication",
		configure: func(cfg *outbox.RelayConfig) { cfg.Engine = replication.Engine{} },
		ready:     func(r *outbox.Relay) bool { return r.Stats().FollowsLog },
		fromLog:   func(r *outbox.Relay) int64 { return r.Stats().FromLog },
	}
}

// cdcLatency is relayLatency with a relay that follows the log.
func (b *bench) cdcLatency(ctx context.Context) (result, error) {
	return b.latencyOverRaw(ctx, logEngine())
}

// cdcBesideBulk measures the latency of events while another table gets a huge
// transaction. Polling is measured for the details only.
func (b *bench) cdcBesideBulk(ctx context.Context) (result, error) {
	db, t, drop, err := newDatabaseAndTopic(ctx, workers)
	if err != nil {
		return result{}, err
	}
	defer drop()
	publishers, done, err := t.publishers(1)
	if err != nil {
		return result{}, err
	}
	defer done()
	cpu, shares := db.newCPUMeter(), map[string][]float64{}
	beside := func(e relayEngine) side {
		return side{e.name, func(ctx context.Context) (float64, error) {
			db.engine = e
			p99, share, err := db.p99BesideBulk(ctx, newTimedPublisher(publishers[0].(handler.OrderedPublisher)), cpu)
			shares[e.name] = append(shares[e.name], share)
			return p99, err
		}}
	}
	ours := comparison{of: func(ours, _ float64) float64 { return ours }, format: "%.0f ms"}
	r, err := b.compare(ctx, ours, beside(logEngine()), beside(pollingEngine()))
	r.details = append(r.details, cpu.detail(logEngine().name, pollingEngine().name),
		fmt.Sprintf("p99 at %d events/s beside %d rows in one transaction, one relay, no notifier, %.0f%% of the events from the log",
			time.Second/latencyPace, bulkRows, median(shares[logEngine().name])))
	return r, err
}

// p99BesideBulk writes events until two seconds after the bulk's commit, because the
// server may still decode it then.
func (db *database) p99BesideBulk(ctx context.Context, w *timedPublisher, cpu *cpuMeter) (p99, logShare float64, err error) {
	if err := db.exec(ctx, `DROP TABLE IF EXISTS bulk`, `CREATE TABLE bulk (filler text)`); err != nil {
		return 0, 0, err
	}
	pool, err := newPool(ctx, db.schema, relayConns, nil)
	if err != nil {
		return 0, 0, err
	}
	defer pool.Close()
	relays, err := db.startRelays(ctx, pool, batch, []handler.Publisher{w})
	if err != nil {
		return 0, 0, err
	}
	defer func() { err = errors.Join(err, relays.end()) }()
	relays.resume()
	defer cpu.start(ctx, db.engine.name)()
	write := w.timing(db.writeEvent())
	var bulk errgroup.Group
	inserting, inserted := context.WithCancel(ctx)
	defer inserted()
	bulk.Go(func() error {
		defer inserted()
		return db.exec(inserting, fmt.Sprintf(`INSERT INTO bulk SELECT repeat('x', 100) FROM generate_series(1, %d)`, bulkRows))
	})
	for err == nil && inserting.Err() == nil {
		err = paced(ctx, 200*time.Millisecond, latencyPace, write)
	}
	if err = errors.Join(err, bulk.Wait(), paced(ctx, 2*time.Second, latencyPace, write)); err != nil {
		return 0, 0, err
	}
	p99, err = w.p99(ctx)
	return p99, relays.logShare(db.engine), err
}
