package inboxmodel_test

import (
	"cmp"
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/transports/memory"
)

// accountTable has the row of each key. Handlers and users' transactions both update it.
const accountTable = `CREATE TABLE accounts (key text PRIMARY KEY, changes int NOT NULL DEFAULT 1)`

const (
	// maxTroubledKeys leaves each process a free worker.
	maxTroubledKeys = replicaWorkers - 1

	// slowHandler is the time that each message of a slow key takes.
	slowHandler = 500 * time.Millisecond
)

// progressWorld plays a history that has a checker of progress. Its processes replace the world's consumers.
type progressWorld struct {
	*world

	// replicas has nil for a process that is stopped.
	replicas []*replica

	// events is the destination of the relays.
	events *memory.Queue

	// carrier and maxRate serve withCarrier. A process reads maxRate at its start.
	carrier carrier
	maxRate int

	// troubles maps each troubled key to its *trouble.
	troubles sync.Map

	// metTrouble reports that a handler has begun a message of a troubled key.
	metTrouble atomic.Bool

	// begun maps each key to the stored message whose handler has begun last: a sent, or an inbox.Timer.
	begun sync.Map

	// found is the first verdict of a goroutine other than the player.
	found atomic.Pointer[broken]

	// turns counts the calls of the senders, which go to each running process in turn.
	turns atomic.Int64

	// backlogged counts the messages of all backlogs.
	backlogged int

	acceptedMu sync.Mutex // guards accepted
	accepted   map[arrival][]string
}

// trouble lasts until the healthy keys have finished. A timeout of the handler does not end it.
type trouble struct {
	kind  feature
	ended chan struct{}
}

func (w *world) playProgress(ctx context.Context) error {
	p := &progressWorld{
		world: w, replicas: make([]*replica, replicaCount(w.History.Settings)),
		events: memory.NewQueue("events"), accepted: map[arrival][]string{},
		carrier: carrier{bookings: map[string]int{}}, maxRate: ampleRate,
	}
	if w.History.Settings.has(withCarrier) && w.History.Settings.has(bystanders) {
		p.maxRate = tightRate
	}
	err := p.play(ctx)
	return cmp.Or(p.firstVerdict(), err) // a process that has ended explains a later stall
}

func (w *progressWorld) play(ctx context.Context) error {
	if !w.History.Settings.has(restarts) {
		if err := w.startAll(ctx); err != nil {
			return err
		}
	}
	for i, s := range w.History.Steps {
		w.awaitProgress(s.After)
		if err := w.replaceCrashed(ctx); err != nil {
			return err
		}
		if err := cmp.Or(w.take(ctx, s), w.firstVerdict()); err != nil {
			return fmt.Errorf("step %d: %w", i+1, err)
		}
	}
	return w.finish(ctx)
}

func (w *progressWorld) take(ctx context.Context, s step) error {
	i := s.Pick % len(w.replicas)
	switch s.Do {
	case send:
		return w.send(ctx, s.Via, s.Messages)
	case transact:
		w.transact(ctx, s)
	case backlog:
		return w.sendBacklog(ctx, s)
	case stickKey, slowKey, failKey, lockKey, limitKey:
		return w.beginTrouble(ctx, s)
	case breakLogin:
		w.carrier.breakLogin(s.Times)
	case awaitHealthy:
		return w.checkBystanders(ctx)
	case startProcess:
		return w.start(ctx, i)
	case stopProcess:
		return w.stop(i)
	case restart:
		return cmp.Or(w.stop(i), w.start(ctx, i))
	case crash:
		w.replicas[i].crashAt(s.At)
	case databaseAway:
		w.cutOff(&w.replicas[i].link, s)
	default:
		return w.world.take(ctx, s)
	}
	return nil
}

// finish ends the troubles once the healthy work is done, and checks the service at rest.
func (w *progressWorld) finish(ctx context.Context) error {
	if w.History.Settings.has(bystanders) {
		if err := w.checkBystanders(ctx); err != nil {
			return err
		}
	}
	for _, t := range w.troubles.Range {
		close(t.(*trouble).ended)
	}
	for _, r := range w.running() {
		r.disarm()
	}
	if err := cmp.Or(w.replaceCrashed(ctx), w.raiseRate(ctx), w.startAll(ctx)); err != nil {
		return err
	}
	if err := w.settle(ctx); err != nil {
		return err
	}
	if err := w.awaitEvents(ctx); err != nil {
		return err
	}
	for i := range w.replicas {
		if err := w.stop(i); err != nil {
			return err
		}
	}
	return cmp.Or(w.checkLetters(ctx), w.checkEffects(ctx), w.checkCalls(ctx), w.checkExclusion(ctx))
}

// awaitEvents waits until the relays, if there are any, have published all events.
func (w *progressWorld) awaitEvents(ctx context.Context) error {
	for began := time.Now(); w.History.Settings.has(withRelay); time.Sleep(4 * tick) {
		var pending int
		err := w.pool.QueryRow(ctx, `SELECT count(*) FROM outbox WHERE published_at IS NULL`).Scan(&pending)
		if err != nil || pending == 0 {
			return err
		}
		if time.Since(began) > stallTimeout {
			return &broken{verdict{noEnd, fmt.Sprintf("%d events are not published. The last warnings:\n%s", pending, w.seen.lastWarnings())}}
		}
	}
	return nil
}

// startAll starts the stopped processes. The web process is the last, so it finds the ordering of the others.
func (w *progressWorld) startAll(ctx context.Context) error {
	for i := len(w.replicas) - 1; i >= 0; i-- {
		if err := w.start(ctx, i); err != nil {
			return err
		}
	}
	return nil
}

// replaceCrashed does the job of a supervisor.
func (w *progressWorld) replaceCrashed(ctx context.Context) error {
	for i, r := range w.replicas {
		if r != nil && r.crashed.Load() {
			if err := cmp.Or(w.stop(i), w.start(ctx, i)); err != nil {
				return err
			}
		}
	}
	return nil
}

func (w *progressWorld) running() (running []*replica) {
	for _, r := range w.replicas {
		if r != nil {
			running = append(running, r)
		}
	}
	return running
}

func (w *progressWorld) beginTrouble(ctx context.Context, s step) error {
	t := &trouble{kind: s.Do, ended: make(chan struct{})}
	w.troubles.Store(s.Key, t)
	if s.Do != lockKey {
		return nil
	}
	conn, err := pgx.Connect(ctx, w.URL)
	if err != nil {
		return err
	}
	tx, err := conn.Begin(ctx)
	if err != nil {
		return err
	}
	w.outages.Go(func() {
		<-t.ended
		_ = conn.Close(ctx)
	})
	return updateAccount(ctx, tx, s.Key)
}

// troubleOf returns the trouble of a key, or nil.
func (w *progressWorld) troubleOf(key string) *trouble {
	value, _ := w.troubles.Load(key)
	t, _ := value.(*trouble)
	return t
}

// suffer is the part of a handler that meets the trouble.
func (t *trouble) suffer(ctx context.Context) error {
	var done <-chan time.Time // never, for a stuck handler
	switch {
	case t.kind == lockKey, t.kind == limitKey, isClosed(t.ended):
		return nil
	case t.kind == failKey:
		return errModel
	case t.kind == slowKey:
		done = time.After(slowHandler)
	}
	select {
	case <-done:
	case <-t.ended:
	case <-ctx.Done():
	}
	return ctx.Err()
}

func isClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

// sendBacklog sends s.Times messages for each key, by turns. It then waits until a handler has met a
// trouble, because a backlog of timers is not due before the next poll.
func (w *progressWorld) sendBacklog(ctx context.Context, s step) error {
	var messages []sent
	for range s.Times {
		for _, key := range s.Keys {
			w.backlogged++
			name := fmt.Sprintf("b%d", w.backlogged)
			messages = append(messages, sent{Name: name, ID: name, Type: "seat.booked", Key: key, Body: name})
		}
	}
	if err := w.send(ctx, s.Via, messages); err != nil {
		return err
	}
	for began := time.Now(); w.troubleOf(s.Keys[0]) != nil && !w.metTrouble.Load(); time.Sleep(tick) {
		if time.Since(began) > deadline {
			return &broken{verdict{noEnd, "no message of the backlog has begun. The last warnings:\n" + w.seen.lastWarnings()}}
		}
	}
	return nil
}

// report notes a verdict, unless there is an earlier one.
func (w *progressWorld) report(promise, detail string) {
	w.found.CompareAndSwap(nil, &broken{verdict{promise, detail}})
}

func (w *progressWorld) firstVerdict() error {
	if b := w.found.Load(); b != nil {
		return b
	}
	return nil
}

// announced returns the messages that must have an effect.
func (w *progressWorld) announced() []sent {
	w.seen.mu.Lock()
	defer w.seen.mu.Unlock()
	messages := make([]sent, len(w.seen.fates))
	for i, m := range w.seen.fates {
		messages[i] = m.sent
	}
	return messages
}
