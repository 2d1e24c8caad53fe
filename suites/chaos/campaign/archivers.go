package campaign

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"syscall"
	"time"

	"github.com/semel-go/semel/suites/chaos/wire"
)

const (
	// Two archivers compete for the same batches.
	archiverCount = 2

	// archiveWave is the number of events in a wave.
	archiveWave   = 3000
	payloadHashes = 4

	// holdArchive is the longest delay of a kill. Other archivers may continue the batch meanwhile.
	holdArchive = 100 * time.Millisecond

	// corruptedObjects is how many objects get a byte flipped at the end.
	corruptedObjects = 5
)

// archivers is the scenario that kills archiving purges at one point.
type archivers struct {
	spec
	processes *supervisor
	store     store
	audit     archiveAudit
	log       func(format string, args ...any)

	// sent counts the written events, which are numbered from 1.
	sent int

	// heldObjects holds the object that was in progress when each process reached the point.
	heldObjects map[*process]string

	// killsDone counts the kills at the point, and missed those after the batch had finished.
	killsDone, missed int

	// redelivered counts the batches that another process finished.
	redelivered int

	// backlog is the result of the last poll.
	backlog string
}

// archivers runs and checks the group of result.spec, which has an archive point.
func (c *campaign) archivers(ctx context.Context, db store, result *Result) error {
	dir := filepath.Join(c.dir, db.name)
	g := &archivers{
		spec: result.spec, store: db, log: c.logOf(result.spec),
		audit:       archiveAudit{store: db, dir: dir},
		heldObjects: map[*process]string{},
	}
	if err := g.audit.open(); err != nil {
		return err
	}
	g.processes = &supervisor{
		scenario:     g,
		role:         "archiver",
		binary:       c.binaries[archiverProgram],
		setup:        wire.Setup{Broker: g.broker, Schema: db.name, Archive: dir},
		queue:        stored{},
		stallTimeout: c.config.StallTimeout,
	}
	if g.point == wire.MidWrite {
		g.processes.crashSignal = syscall.SIGXFSZ // the archiver limits the size of its own files
	}
	runErr := g.processes.run(ctx, archiverCount, g.play)
	result.Kills, result.Redelivered = g.killsDone, g.redelivered
	countErr := finally(ctx, func(ctx context.Context) (err error) {
		result.Tally, err = g.audit.count(ctx, g.sent)
		return errors.Join(err, g.audit.corrupt(corruptedObjects))
	})
	return errors.Join(runErr, countErr)
}

// play executes all rounds.
func (g *archivers) play(ctx context.Context) error {
	for g.killsDone < g.kills {
		if err := g.round(ctx); err != nil {
			return err
		}
	}
	return nil
}

// round kills one archiver at the point, and ends when all events are archived.
func (g *archivers) round(ctx context.Context) error {
	before, began := g.killsDone, time.Now()
	for wave := 0; g.killsDone == before; wave++ {
		if wave == maxWaves {
			return fmt.Errorf("crash point not reached in %d waves; %d kills came too late", maxWaves, g.missed)
		}
		g.processes.arm(wire.Order{Point: g.point, Skip: g.skip()}, g.processes.children...)
		if err := g.publish(ctx); err != nil {
			return err
		}
		if err := g.processes.await(ctx, "archive old events", func() (bool, error) { return g.settled(ctx) }); err != nil {
			return err
		}
	}
	g.redelivered += g.killsDone - before // no batch is open, so other processes finished them
	g.log("kill %3d/%-3d redelivered %3d  too late %d  all archived after %4.1fs", g.killsDone, g.kills, g.redelivered, g.missed, time.Since(began).Seconds())
	return nil
}

// skip is how many batches, or deletions, pass before one is held.
func (g *archivers) skip() int {
	if g.point == wire.MidDelete {
		return rand.IntN(archiveWave * 8 / 10 / 1000) // one of the first deletions of a batch
	}
	return 0
}

// publish writes a wave of old events.
func (g *archivers) publish(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, publishTime)
	defer cancel()
	_, err := g.store.pool.Exec(ctx, g.store.sql("archive_wave"), g.sent+1, g.sent+archiveWave, payloadHashes)
	if err != nil {
		return fmt.Errorf("write old events into schema %q: %w", g.store.name, err)
	}
	g.sent += archiveWave
	return nil
}

// settled reports whether all events are archived and no kill is pending.
func (g *archivers) settled(ctx context.Context) (bool, error) {
	left, object, err := g.poll(ctx)
	if backlog := fmt.Sprintf("%d events are not archived, object %q is in progress", left, object); backlog != g.backlog {
		g.backlog = backlog
		g.processes.progressed()
	}
	return left == 0 && object == "" && !g.processes.dying(), err
}

func (g *archivers) poll(ctx context.Context) (left int, object string, err error) {
	err = g.store.pool.QueryRow(ctx, g.store.sql("archive_backlog")).Scan(&left, &object)
	if err != nil {
		return 0, "", fmt.Errorf("read the archive backlog of schema %q: %w", g.store.name, err)
	}
	return left, object, nil
}

// reported implements [scenario]. It schedules the kill of an archiver that has reached the point.
func (g *archivers) reported(ctx context.Context, p *process, r wire.Report) error {
	if r.Kind != wire.Reached {
		return nil
	}
	_, object, err := g.poll(ctx)
	if err != nil {
		return err
	}
	g.heldObjects[p] = object
	g.processes.disarm()
	p.killAfter(rand.N(holdArchive))
	g.processes.progressed()
	return nil
}

// killed implements [scenario]. It counts the kill if a batch was in progress, which
// always holds at mid-write. It then checks that no event is missing.
func (g *archivers) killed(ctx context.Context, p *process) error {
	if g.point == wire.MidWrite { // the archiver died without a report
		g.processes.disarm()
	}
	if g.point == wire.MidWrite || g.heldObjects[p] != "" {
		g.killsDone++
	} else {
		g.missed++
	}
	delete(g.heldObjects, p)
	return g.audit.checkNoneMissing(ctx, g.sent)
}

// tick implements [scenario]. Archivers have no deadlines.
func (g *archivers) tick() {}

// remaining implements [scenario].
func (g *archivers) remaining() string { return g.backlog }
