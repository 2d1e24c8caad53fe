// Package pause makes a process obey an operator's pause. The process reads the pause from the database at
// intervals, and never for each message. [Config.Hold] then stops the messages of sources, as in an outage.
// That hold does not stop direct calls such as Inbox.Process, so these callers ask [Watcher.Check].
package pause

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/inbox/internal/availability"
	"github.com/semel-go/semel/inbox/internal/result"
	"github.com/semel-go/semel/internal/pace"
	"github.com/semel-go/semel/internal/postgres/primary"
	"github.com/semel-go/semel/internal/tables/consumerpause"
)

const (
	// watchEvery is the time between two reads of [Watcher.Run].
	watchEvery = time.Second

	// trustFor is how long callers rely on the last read. It is longer than watchEvery, so a caller needs a read
	// of its own only in a process without [Watcher.Run].
	trustFor = 3 * time.Second

	// showFor is how long the stats rely on the last read. An idle process without [Watcher.Run] reads nothing,
	// and must not keep reporting a pause that has ended.
	showFor = time.Minute

	// readTimeout is short, because callers wait for the read.
	readTimeout = 2 * time.Second

	// tolerableMisses reads in a row may fail without a warning, because the pool may be busy.
	tolerableMisses = 5
)

// ErrPaused is the cause of an operator's pause.
var ErrPaused error = pausedError{}

// pausedError is a [result.ErrOutage] whose text does not blame the database.
type pausedError struct{}

func (pausedError) Error() string        { return "paused by an operator" }
func (pausedError) Is(target error) bool { return target == result.ErrOutage }

// Config configures a [Watcher]. All fields are required.
type Config struct {
	Pool      *primary.Pool
	Database  *availability.Database
	Pauses    consumerpause.Store
	Consumers dedup.Store
	Consumer  string
	Logger    *slog.Logger

	// Timeout limits one statement. Explain adds a hint to an error that a connection pooler may have caused.
	Timeout time.Duration
	Explain func(error) error

	// Hold stops all sources until lift is called. lift reports whether intake stays paused for another cause.
	Hold func() (lift func() (staysPaused bool))

	// SawOrdering receives the consumer's recorded ordering, or "", which each read of the pause returns too.
	SawOrdering func(ctx context.Context, recorded string)
}

// Watcher holds the last known state of a consumer's pause. It is safe for concurrent use.
type Watcher struct {
	cfg Config

	// watchEvery and trustFor are the constants above, except in tests.
	watchEvery, trustFor time.Duration

	// inForce is set after [Config.Hold] has begun to hold the messages.
	inForce atomic.Bool

	// isCatchingUp is set during a pause, and for [consumerpause.CatchUpFor] after it. In that time, messages that
	// arrived during the pause may still wait.
	isCatchingUp atomic.Bool

	// readAt is the end of the last read, even of a failed one. The start checks make the first.
	readAt atomic.Pointer[time.Time]

	// reading is a lock with capacity 1, for which a wait can be cancelled. The reader holds it, so an older
	// state never replaces a newer one. It guards the fields below.
	reading chan struct{}
	known   consumerpause.State
	lift    func() (staysPaused bool) // lift is the result of [Config.Hold], or nil without a pause.
	misses  int                       // misses counts the failed reads in a row.
	logged  pace.Throttle
}

// New returns a watcher that knows no pause. It does no I/O.
func New(cfg Config) *Watcher {
	return &Watcher{cfg: cfg, watchEvery: watchEvery, trustFor: trustFor, reading: make(chan struct{}, 1)}
}

// ReadEvery lets a test set how long a read counts. Call it before the first use.
func (w *Watcher) ReadEvery(d time.Duration) { w.watchEvery, w.trustFor = d, d }

func (w *Watcher) wasReadWithin(d time.Duration) bool {
	at := w.readAt.Load()
	return at != nil && time.Since(*at) < d
}

// InForce reports whether the last read has found a pause.
func (w *Watcher) InForce() bool { return w.inForce.Load() }

// IsCatchingUp reports whether messages of a pause may still wait, as of the last read.
func (w *Watcher) IsCatchingUp() bool { return w.isCatchingUp.Load() }

// IsShown reports whether Inbox.Stats shows the pause: it is in force, and the last read is recent.
func (w *Watcher) IsShown() bool { return w.inForce.Load() && w.wasReadWithin(showFor) }

// Check returns [ErrPaused] if a caller must start no handler. The caller must hold no connection,
// because Check may wait for one of the same pool.
func (w *Watcher) Check(ctx context.Context) error {
	w.Refresh(ctx)
	if w.inForce.Load() {
		return ErrPaused
	}
	return nil
}

// Refresh reads the pause if the last read is too old for a caller.
func (w *Watcher) Refresh(ctx context.Context) { w.refresh(ctx, w.trustFor, readTimeout) }

// ReadNow reads the pause, however young the last read is.
func (w *Watcher) ReadNow(ctx context.Context) { w.refresh(ctx, 0, w.cfg.Timeout) }

// Run follows the pause until stop is closed.
func (w *Watcher) Run(ctx context.Context, stop <-chan struct{}) {
	for pace.Sleep(w.watchEvery, stop) {
		w.refresh(ctx, w.watchEvery, readTimeout)
	}
	w.Leave(context.WithoutCancel(ctx))
}

// Leave reads a known pause once more at shutdown. If a restore has removed it, that read writes it back for
// the next process. Leave tries once for each connection of the pool, because after a restore all of them
// may be broken.
func (w *Watcher) Leave(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()
	for range w.cfg.Pool.Stat().TotalConns() + 1 {
		if !w.inForce.Load() || w.refresh(ctx, 0, readTimeout) {
			return
		}
	}
}

// refresh reads the pause, unless the last read is younger than maxAge. After a
// failure it returns false, and the last known state stays.
func (w *Watcher) refresh(ctx context.Context, maxAge, timeout time.Duration) (ok bool) {
	if w.wasReadWithin(maxAge) {
		return true
	}
	select {
	case w.reading <- struct{}{}:
		defer func() { <-w.reading }()
	case <-ctx.Done():
		return false
	}
	if w.wasReadWithin(maxAge) { // the previous holder of the lock may just have read
		return true
	}
	err := w.readWithin(ctx, min(timeout, w.cfg.Timeout))
	if err == nil || ctx.Err() != nil { // if the caller has given up, the next caller reads again
		return err == nil
	}
	w.readAt.Store(new(time.Now()))
	w.misses++
	if w.misses > tolerableMisses && w.cfg.Database.Outage() == nil && w.logged.Due() { // an outage has its own log line
		w.cfg.Logger.WarnContext(ctx, "could not read whether an operator has paused the consumer: keeping the last known state",
			slog.Bool("paused", w.inForce.Load()), slog.Any("error", w.cfg.Explain(err)))
	}
	return false
}

// readWithin gives one timeout to the wait for a connection, and a second one to the read. If both shared a
// timeout, a long queue at the pool would leave too little time for the read. pgx closes a connection whose
// query times out. So hundreds of consumers would replace the pool's connections all the time, and that would
// keep the queue long.
func (w *Watcher) readWithin(ctx context.Context, timeout time.Duration) error {
	waiting, stopWaiting := context.WithTimeout(ctx, timeout)
	defer stopWaiting()
	conn, err := w.cfg.Pool.Acquire(waiting)
	if err != nil {
		return fmt.Errorf("read the operator's pause: %w", err)
	}
	defer conn.Release()
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	return conn.Explain(w.Read(ctx, conn))
}

// Read reads the pause and obeys it. The caller holds reading, or runs the start checks.
func (w *Watcher) Read(ctx context.Context, db dedup.DB) error {
	state, ordering, err := w.cfg.Pauses.LoadWithOrdering(ctx, db, w.cfg.Consumer)
	if err != nil && !errors.Is(err, consumerpause.ErrNoConsumer) { // a restore may have removed the name
		return fmt.Errorf("read the operator's pause: %w", err)
	}
	w.cfg.SawOrdering(ctx, ordering)
	if state.HasLost(w.known) { // the pause is missing, but no operator has resumed the consumer
		state = w.known
		w.writeBack(ctx, db)
	}
	w.known = state
	w.isCatchingUp.Store(state.LeavesBacklog())
	switch {
	case state.Paused() && w.lift == nil:
		w.lift = w.cfg.Hold()
		w.inForce.Store(true)
		w.cfg.Logger.WarnContext(ctx, "paused by an operator: intake paused",
			slog.String("by", state.By), slog.String("reason", state.Reason), slog.Time("since", state.Since))
	case !state.Paused() && w.lift != nil:
		w.inForce.Store(false)
		staysPaused := w.lift()
		w.lift = nil
		if staysPaused {
			w.cfg.Logger.InfoContext(ctx, "resumed by an operator: intake stays paused for another reason")
		} else {
			w.cfg.Logger.InfoContext(ctx, "resumed by an operator: intake resumed")
		}
	}
	w.misses = 0
	w.readAt.Store(new(time.Now()))
	return nil
}

// writeBack stores the known pause again after a restore or a failover has removed it.
// After a failure, the next read tries again.
func (w *Watcher) writeBack(ctx context.Context, db dedup.DB) {
	var written bool
	err := w.cfg.Consumers.Register(ctx, db, w.cfg.Consumer)
	if err == nil {
		written, err = w.cfg.Pauses.WriteBack(ctx, db, w.known)
	}
	switch {
	case written:
		w.cfg.Logger.WarnContext(ctx, "operator pause was missing from the database and has been restored: other database commits may be lost too; run semel recover", slog.String("by", w.known.By), slog.Time("since", w.known.Since))
	case err != nil && !errors.Is(err, context.Canceled) && w.logged.Due():
		w.cfg.Logger.ErrorContext(ctx, "operator pause is missing from the database and could not be restored: this process stays paused, but a new one will not; pause the consumer again", slog.Any("error", w.cfg.Explain(err)))
	}
}
