package campaign

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/suites/chaos/wire"
)

const (
	// maxWaves is how many waves an armed child gets before the point counts as unreachable.
	maxWaves = 8

	// Fewer than maxSkip messages pass the point before one is held. Few messages
	// reach an inbox point at all, so maxSkipRare applies there.
	maxSkip     = 25
	maxSkipRare = 3

	// One wave in armAllIn arms all children.
	armAllIn = 5

	publishTime = 30 * time.Second
)

// group is the scenario that kills the consumers of one broker at one point.
type group struct {
	spec
	processes *supervisor
	queue     broker
	store     store
	load      *load
	tracker   *tracker
	log       func(format string, args ...any)

	// setsTimers is false with a mutant, whose few kills must all meet the messages of the broker.
	setsTimers bool
	timers     timers

	// killsDone counts the kills at the point.
	killsDone int

	// batches counts the batches that had committed after the last round.
	batches int

	// shortcuts counts the duplicates that needed no claim.
	shortcuts int

	// backlog is the result of the last poll.
	backlog backlog
}

// consumers runs and checks the group of result.spec. The schema's name is also
// that of the consumer, and of the topic or queue.
func (c *campaign) consumers(ctx context.Context, db store, result *Result) error {
	s := result.spec
	queue, err := open(ctx, s, db.name)
	if err != nil {
		return err
	}
	g := &group{spec: s, queue: queue, store: db, load: newLoad(db.name, s.ofInbox()), tracker: newTracker(), log: c.logOf(s)}
	g.setsTimers, g.timers.store = c.config.Mutant == "" && s.point != wire.Worker500, db
	g.processes = &supervisor{
		scenario:     g,
		role:         "consumer",
		binary:       c.binaries[consumerProgram],
		versions:     versions{old: c.old[consumerProgram]},
		queue:        queue,
		stallTimeout: c.config.StallTimeout,
		setup: wire.Setup{
			Broker: s.broker, Schema: db.name, Consumer: db.name, Topic: db.name,
			Single: s.topology.single, Strict: s.ofInbox(), WorkAhead: s.workAhead(), MaxBatch: s.maxBatch,
			Backlogs: s.point == wire.InBacklog,
		},
	}
	runErr := g.runWithOperator(ctx)
	result.Work, result.Batches, result.Shortcuts = g.processes.versions.work, g.batches, g.shortcuts
	result.Kills, result.Redelivered = g.killsDone, g.tracker.redelivered
	countErr := finally(ctx, func(ctx context.Context) error {
		cancelErr := g.timers.cancelDistant(ctx)
		f, err := db.read(ctx)
		result.Tally, result.Timers = count(slices.Concat(g.load.all, g.timers.expected()), f, s), len(g.timers.all)
		return errors.Join(cancelErr, err)
	})
	return errors.Join(runErr, countErr, finally(ctx, queue.close))
}

// runWithOperator runs the group, with a simulated operator at the inbox
// points.
func (g *group) runWithOperator(ctx context.Context) error {
	if !g.ofInbox() {
		return g.processes.run(ctx, g.topology.size, g.play)
	}
	deciding, stop := context.WithCancel(ctx)
	failed := make(chan error, 1)
	go func() { failed <- g.store.runOperator(deciding) }()
	err := g.processes.run(ctx, g.topology.size, g.play)
	stop()
	return errors.Join(err, <-failed)
}

// play executes all rounds.
func (g *group) play(ctx context.Context) error {
	for g.killsDone < g.processes.versions.kills(g.kills) || g.needsBatch() {
		if err := g.round(ctx); err != nil {
			return err
		}
		if err := g.store.pool.QueryRow(ctx, g.store.sql("batches")).Scan(&g.batches); err != nil {
			return fmt.Errorf("count the batches: %w", err)
		}
	}
	return g.processes.await(ctx, "handle the last timers", func() (bool, error) {
		if handled, err := g.timers.areHandled(ctx); !handled || err != nil {
			return false, err
		}
		return g.settled(ctx)
	})
}

// needsBatch adds a few rounds while no batch has committed. The failing messages of a
// short run can undo all of them.
func (g *group) needsBatch() bool {
	const extra = 4
	return g.maxBatch > 1 && g.batches == 0 && g.killsDone < g.kills+extra
}

// round kills at least one child at the point, then waits until all messages
// are settled. Otherwise a message could be in progress during three crashes,
// and would correctly become a dead letter.
func (g *group) round(ctx context.Context) error {
	redelivered := g.tracker.redelivered
	g.tracker.suspects = 0
	killAtPoint := g.killAtPoint
	if g.point == wire.Worker500 {
		killAtPoint = g.killWithFullPrefetch
	}
	if err := killAtPoint(ctx); err != nil {
		return err
	}
	began := time.Now()
	if err := g.publish(ctx, g.load.barrier()); err != nil {
		return err
	}
	if err := g.processes.await(ctx, "settle in-flight messages", func() (bool, error) { return g.settled(ctx) }); err != nil {
		return err
	}
	g.log("kill %3d/%-3d in flight %3d  redelivered %3d  settled in %4.1fs",
		g.killsDone, g.kills, g.tracker.suspects, g.tracker.redelivered-redelivered, time.Since(began).Seconds())
	return nil
}

// killAtPoint arms children and sends messages until one is killed at the
// point. Occasionally it arms all, so that several die together. Otherwise it
// arms them in turn, because one may be an idle standby.
func (g *group) killAtPoint(ctx context.Context) error {
	before := g.killsDone
	killed := func() bool { return g.killsDone > before && !g.processes.dying() }
	passed := func() (bool, error) {
		if killed() {
			return true, nil
		}
		return g.settled(ctx)
	}
	for wave := range maxWaves {
		if rand.IntN(armAllIn) == 0 {
			g.arm(g.processes.children...)
		} else {
			g.arm(g.processes.children[wave%len(g.processes.children)])
		}
		if g.setsTimers {
			if err := g.timers.wave(ctx); err != nil {
				return err
			}
		}
		if err := g.publish(ctx, g.load.wave()); err != nil {
			return err
		}
		err := g.processes.await(ctx, "reach the point", passed)
		if err != nil || killed() {
			return err
		}
		g.processes.disarm()
	}
	return fmt.Errorf("crash point not reached in %d waves", maxWaves)
}

func (g *group) publish(ctx context.Context, messages []*handler.Message) error {
	ctx, cancel := context.WithTimeout(ctx, publishTime)
	defer cancel()
	copies := make([]*handler.Message, len(messages))
	for i, m := range messages {
		copies[i] = numbered(m, g.tracker.publish())
	}
	return errors.Join(g.queue.Publish(ctx, copies)...)
}

// killWithFullPrefetch fills the inbox with delayed messages and makes them
// due. It kills the child after it has leased [wire.Crowd] of them.
func (g *group) killWithFullPrefetch(ctx context.Context) error {
	if err := g.publish(ctx, g.load.lateBatch(wire.Crowd+1)); err != nil {
		return err
	}
	err := g.processes.await(ctx, "store the delayed messages", func() (bool, error) {
		_, err := g.settled(ctx)
		return g.backlog.delayed > wire.Crowd, err
	})
	if err != nil {
		return err
	}
	before, p := g.killsDone, g.processes.children[0]
	g.arm(p)
	if err := g.processes.await(ctx, "arm the child", func() (bool, error) { return p.armed, nil }); err != nil {
		return err
	}
	if err := g.store.fixLate(ctx); err != nil {
		return err
	}
	return g.processes.await(ctx, "lease the delayed messages", func() (bool, error) { return g.killsDone > before, nil })
}

// settled reports whether every copy is settled, the inbox is empty, and no
// dead letter awaits the operator. It queries the database only after all
// copies are settled.
func (g *group) settled(ctx context.Context) (bool, error) {
	if !g.tracker.idle() || g.processes.dying() {
		return false, nil
	}
	s, err := g.store.backlog(ctx)
	if s != g.backlog {
		g.backlog = s
		g.processes.progressed()
	}
	if !g.ofInbox() { // no operator handles the dead letters
		s.undecided = 0
	}
	return s == backlog{}, err
}

// arm arms the chosen consumers, and disarms the others.
func (g *group) arm(chosen ...*process) {
	order := wire.Order{Point: g.point, Skip: rand.IntN(maxSkip)}
	if moments := g.point.Moments(); len(moments) > 0 {
		order.Hold = moments[rand.IntN(len(moments))]
	}
	if g.ofInbox() {
		order.Skip = rand.IntN(maxSkipRare)
	}
	g.processes.arm(order, chosen...)
}

// reported implements [scenario]. It schedules the kill of a consumer that has reached the point.
func (g *group) reported(_ context.Context, p *process, r wire.Report) error {
	g.processes.progressed()
	n := r.Copy
	switch r.Kind {
	case wire.Delivered:
		g.tracker.delivered(p, n)
	case wire.Settled:
		g.tracker.settled(n)
	case wire.Acked:
		g.tracker.acked(p, n)
	case wire.Returned, wire.Refused:
		g.tracker.ended(p, n)
	case wire.Leased:
		g.tracker.leased[p] = r.Leased
	case wire.Shortcut:
		g.shortcuts++
	case wire.Armed:
		p.armed = true
	case wire.Holding:
		g.processes.disarm()
		p.terminate()
	case wire.Reached:
		g.tracker.held(p, n)
		g.processes.disarm()
		p.killAfter(g.holdTime())
	}
	return nil
}

// holdTime returns the delay between holding a message and killing its process.
// On Kafka every second delay exceeds the commit interval, which exposes an
// offset commit past the held message.
func (g *group) holdTime() time.Duration {
	if g.broker == wire.Kafka && g.killsDone%2 == 0 {
		return 900 * time.Millisecond
	}
	return rand.N(30 * time.Millisecond)
}

// killed implements [scenario].
func (g *group) killed(_ context.Context, p *process) error {
	g.tracker.died(p)
	g.killsDone++
	return nil
}

// tick implements [scenario]. A group has no deadlines.
func (g *group) tick() {}

// remaining implements [scenario].
func (g *group) remaining() string {
	return fmt.Sprintf("%d copies were never settled, %d of killed processes were not redelivered, %d are in flight; %s",
		g.tracker.unsettled, len(g.tracker.again), g.tracker.inFlight(), g.backlog)
}
