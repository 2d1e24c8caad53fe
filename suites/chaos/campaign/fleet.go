package campaign

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/semel-go/semel/internal/testkit/pgserver"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/suites/chaos/wire"
)

// RunRelays kills relays while events are written, and checks the events at the
// broker. It returns an error if setup or cleanup fails, or ctx ends. Other
// failures are in the result.
//
// Concurrent writers fill one outbox, and relay processes publish it to one
// topic or queue. A few relays at a time are armed, killed at the point, and
// replaced. A stopped relay resumes after it has lost its leases. Finally the
// committed events are compared with those at the broker.
func RunRelays(ctx context.Context, config FleetConfig) (result FleetResult, err error) {
	config = config.withDefaults()
	if err := checkEnvironment([]wire.Broker{config.Broker}); err != nil {
		return result, err
	}
	dir, err := os.MkdirTemp("", "semel-chaos-")
	if err != nil {
		return result, err
	}
	defer func() { _ = os.RemoveAll(dir) }()
	binary, err := build(ctx, dir, relayProgram, config.Mutant)
	if err != nil {
		return result, err
	}
	old, err := buildRevision(ctx, dir, config.Old, relayProgram)
	if err != nil {
		return result, err
	}
	var ownDatabase string
	if config.Replication {
		server, failure := pgserver.Create(ctx, "", fmt.Sprintf("max_replication_slots = %[1]d\nmax_wal_senders = %[1]d\nmax_connections = %d", 2*config.Relays+10, 10*config.Relays+50))
		if failure != nil {
			return result, failure
		}
		defer func() { err = errors.Join(err, server.Close()) }()
		ownDatabase = server.URL()
	}
	pool, err := parentPool(ctx, cmp.Or(ownDatabase, os.Getenv(services.PostgresVariable)))
	if err != nil {
		return result, err
	}
	defer pool.Close()

	name := fmt.Sprintf("chaos_%s_relays_%s", strings.ToLower(rand.Text()[:6]), config.Broker)
	cleanup := func(step func(context.Context) error) { err = errors.Join(err, finally(ctx, step)) }
	db := newStore(pool, name)
	defer cleanup(db.drop)
	if err := db.create(ctx); err != nil {
		return result, err
	}
	queue, err := open(ctx, spec{broker: config.Broker, point: "relays"}, name)
	if err != nil {
		return result, err
	}
	defer cleanup(queue.close)

	ledger := newLedger()
	writers, err := newWriters(ctx, db, ledger)
	if err != nil {
		return result, err
	}
	f := &fleet{
		config: config, name: name, ledger: ledger,
		relays: map[*process]*relay{}, suspects: map[string]wire.Point{}, kills: map[wire.Point]int{},
	}
	f.processes = &supervisor{
		scenario:     f,
		role:         "relay",
		binary:       binary,
		versions:     versions{old: old[relayProgram]},
		setup:        wire.Setup{Broker: config.Broker, Schema: name, Consumer: name, Topic: name, Replication: ownDatabase},
		queue:        queue,
		stallTimeout: config.StallTimeout,
	}
	result.config = config
	result.Err = f.run(ctx, writers)
	result.Kills, result.PIDs, result.Work, result.FromLog = f.kills, f.pids, f.processes.versions.work, f.fromLog
	result.Total, result.Points, result.Notes = ledger.compare(f.suspects)
	for _, note := range result.Notes {
		f.log("%s", note)
	}
	return result, ctx.Err()
}

// parentPool has a connection for each writer.
func parentPool(ctx context.Context, url string) (*pgxpool.Pool, error) {
	config, err := pgxpool.ParseConfig(url)
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", services.PostgresVariable, err)
	}
	config.MaxConns = writerCount + 2
	return pgxpool.NewWithConfig(ctx, config)
}

// fleet is the scenario that kills the relays of one outbox.
type fleet struct {
	config    FleetConfig
	processes *supervisor
	ledger    *ledger

	// name is that of the schema, and of the topic or queue.
	name string

	// relays holds the state of the running relays. See [fleet.relayOf].
	relays map[*process]*relay

	// pendingKills holds the point of each kill for which no relay is armed yet.
	pendingKills []wire.Point
	lastArmed    time.Time
	kills        map[wire.Point]int

	// suspects holds the events that may be sent twice, each with the point that caused it.
	suspects map[string]wire.Point

	// fromLog counts the events that the relays found through the log.
	fromLog int

	// pids are the process ids of the first relays.
	pids []int

	// progress is the state of the campaign at the last tick.
	progress fleetProgress
}

// fleetProgress changes while the campaign advances.
type fleetProgress struct{ eventsSeen, pendingKills int }

// run writes, kills, and waits until all events are published and read back.
func (f *fleet) run(ctx context.Context, w *writers) (err error) {
	readBack := readBackOf(f.processes.queue)
	reading, stopReading := context.WithCancel(ctx)
	var writing, all sync.WaitGroup
	var enough atomic.Bool
	errs := make(chan error, writerCount+1) // one slot per sender
	all.Go(func() { errs <- readBack.run(reading, f.ledger.recordSeen) })
	for range writerCount {
		writing.Go(func() { errs <- w.write(ctx, enough.Load) })
	}
	defer func() {
		enough.Store(true)
		writing.Wait()
		stopReading()
		all.Wait()
		close(errs)
		for e := range errs {
			err = errors.Join(err, e)
		}
	}()

	err = f.processes.run(ctx, f.config.Relays, func(ctx context.Context) error {
		if err := f.killAsPlanned(ctx); err != nil {
			return err
		}
		enough.Store(true)
		writing.Wait()
		return f.processes.await(ctx, "publish the remaining events", func() (bool, error) { return f.ledger.backlog() <= 0, nil })
	})
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, f.config.StallTimeout)
	defer cancel()
	return readBack.complete(ctx, func() int { _, _, copies := f.ledger.counts(); return copies })
}

// killAsPlanned returns when all kills are done and enough events have committed.
func (f *fleet) killAsPlanned(ctx context.Context) error {
	for _, p := range f.processes.children {
		f.pids = append(f.pids, p.PID())
	}
	for range f.config.Kills {
		f.pendingKills = append(f.pendingKills, f.config.Points...)
	}
	return f.processes.await(ctx, "kill as often as planned", func() (bool, error) {
		committed, _, _ := f.ledger.counts()
		f.armRelays()
		return len(f.pendingKills) == 0 && f.targeted() == 0 && committed >= f.config.Events, nil
	})
}

// tick implements [scenario].
func (f *fleet) tick() {
	f.checkDeadlines()
	_, distinct, _ := f.ledger.counts()
	if now := (fleetProgress{eventsSeen: distinct, pendingKills: len(f.pendingKills)}); now != f.progress {
		f.progress = now
		f.processes.progressed()
	}
}

// remaining implements [scenario].
func (f *fleet) remaining() string {
	committed, distinct, _ := f.ledger.counts()
	return fmt.Sprintf("%d events committed, %d seen, %d kills to go", committed, distinct, len(f.pendingKills)+f.targeted())
}

func (f *fleet) log(format string, args ...any) {
	fmt.Fprintf(f.config.Progress, "relays   %-13s %s\n", f.config.Broker, fmt.Sprintf(format, args...))
}
