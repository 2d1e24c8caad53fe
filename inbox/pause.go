package inbox

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/inbox/internal/pace"
	"github.com/semel-go/semel/internal/tables/activity"
	"github.com/semel-go/semel/internal/tables/consumerpause"
)

// This file makes a process obey [Store.Pause]. The process reads the pause by the clock,
// and never for each message. The monitor then holds the messages of sources, as in an
// outage. It holds no caller, so callers ask [Inbox.checkPause].

const (
	// watchPauseEvery is the time between two reads of a run.
	watchPauseEvery = time.Second

	// trustPauseFor is how long callers rely on a read. It outlasts the interval of the
	// runs, so a caller reads only in a process without a run.
	trustPauseFor = 3 * time.Second

	// showPauseFor is how long [Stats] rely on a read. An idle process without a run
	// reads nothing, and must not report for ever a pause that has ended.
	showPauseFor = time.Minute

	// readPauseTimeout is short, because callers wait for the read.
	readPauseTimeout = 2 * time.Second

	// tolerableMisses reads in a row may fail without a warning, because the pool may be busy.
	tolerableMisses = 5
)

// errPaused is the cause of an operator's pause.
var errPaused error = pausedError{}

// pausedError is an [ErrOutage] whose text does not blame the database.
type pausedError struct{}

func (pausedError) Error() string        { return "paused by an operator" }
func (pausedError) Is(target error) bool { return target == ErrOutage }

// operatorPause is the last known state of the consumer's pause.
type operatorPause struct {
	// watchEvery and trustFor are the constants above, except in tests.
	watchEvery, trustFor time.Duration

	// inForce is set after the monitor has begun to hold the messages.
	inForce atomic.Bool

	// hasBacklog is set during a pause, and for [consumerpause.CatchUpFor] after it.
	hasBacklog atomic.Bool

	// readAt is the end of the last read, even of a failed one. The start checks make the first.
	readAt atomic.Pointer[time.Time]

	// reading has capacity 1. The reader holds it, so an older state never replaces a newer one.
	// It guards the fields below.
	reading chan struct{}
	known   consumerpause.State
	lift    func()
	misses  int
	logged  pace.Throttle
}

func (p *operatorPause) readEvery(d time.Duration) { p.watchEvery, p.trustFor = d, d }

func (p *operatorPause) wasReadWithin(d time.Duration) bool {
	at := p.readAt.Load()
	return at != nil && time.Since(*at) < d
}

// isShown reports whether [Stats] name the pause.
func (p *operatorPause) isShown() bool { return p.inForce.Load() && p.wasReadWithin(showPauseFor) }

// checkPause returns [errPaused] if a caller must start no handler. The caller must hold no connection.
func (in *Inbox) checkPause(ctx context.Context) error {
	in.refreshPause(ctx, in.pause.trustFor, readPauseTimeout)
	if in.pause.inForce.Load() {
		return errPaused
	}
	return nil
}

// followsBacklog reports whether a webhook could overtake one that a pause has stored.
// Only PerKey needs this: the other orderings check with every claim.
func (in *Inbox) followsBacklog(ctx context.Context, t *task) bool {
	if t.Ordered || len(t.Message.Key) == 0 {
		return false
	}
	in.refreshPause(ctx, in.pause.trustFor, readPauseTimeout)
	if !in.pause.hasBacklog.Load() {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, in.cfg.StatementTimeout)
	defer cancel()
	waits, err := in.rows.HasKey(ctx, in.watched, t.Message.Key)
	return waits || err != nil
}

// watchPause follows the pause until the run drains.
func (r *run) watchPause(ctx context.Context) {
	every := r.in.pause.watchEvery
	for pace.Sleep(every, r.drain.begun) {
		r.in.refreshPause(ctx, every, readPauseTimeout)
	}
	r.in.leavePause(context.WithoutCancel(ctx))
}

// leavePause makes sure that the next process finds the pause that this one knows. It tries
// once for each connection of the pool, because after a restore all of them may be broken.
func (in *Inbox) leavePause(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, readPauseTimeout)
	defer cancel()
	for range in.pool.Stat().TotalConns() + 1 {
		if !in.pause.inForce.Load() || in.refreshPause(ctx, 0, readPauseTimeout) {
			return
		}
	}
}

// refreshPause reads the pause, unless the last read is younger than maxAge. After a
// failure it returns false, and the last known state stays.
func (in *Inbox) refreshPause(ctx context.Context, maxAge, timeout time.Duration) (ok bool) {
	p := &in.pause
	if p.wasReadWithin(maxAge) {
		return true
	}
	select {
	case p.reading <- struct{}{}:
		defer func() { <-p.reading }()
	case <-ctx.Done():
		return false
	}
	if p.wasReadWithin(maxAge) {
		return true
	}
	err := in.readPauseWithin(ctx, min(timeout, in.cfg.StatementTimeout))
	if err == nil || ctx.Err() != nil { // after an impatient caller, the next one reads again
		return err == nil
	}
	p.readAt.Store(new(time.Now()))
	p.misses++
	if p.misses > tolerableMisses && in.database.Outage() == nil && p.logged.Due() { // an outage has its own log line
		in.log().WarnContext(ctx, "operator's pause not read: the last known state stays",
			slog.Bool("paused", p.inForce.Load()), slog.Any("error", in.startup.Explain(err)))
	}
	return false
}

// readPauseWithin limits the wait for a connection and the read, each to timeout. With one limit,
// a long queue at the pool would cut off the read, and pgx would close its connection. Hundreds
// of consumers would replace the pool's connections all the time, and so keep the queue long.
func (in *Inbox) readPauseWithin(ctx context.Context, timeout time.Duration) error {
	waiting, stopWaiting := context.WithTimeout(ctx, timeout)
	defer stopWaiting()
	conn, err := in.watched.Acquire(waiting)
	if err != nil {
		return fmt.Errorf("read the operator's pause: %w", err)
	}
	defer conn.Release()
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	return conn.Explain(in.readPause(ctx, conn))
}

// readPause reads the pause and obeys it. The caller holds reading, or runs the start checks.
func (in *Inbox) readPause(ctx context.Context, db dedup.DB) error {
	state, err := in.store.t.pauses.Load(ctx, db, in.consumer)
	if err != nil && !errors.Is(err, consumerpause.ErrNoConsumer) { // a restore may have removed the name
		return fmt.Errorf("read the operator's pause: %w", err)
	}
	p := &in.pause
	if state.HasLost(p.known) {
		state = p.known
		in.writePauseBack(ctx, db)
	}
	p.known = state
	p.hasBacklog.Store(leavesBacklog(state))
	switch {
	case state.Paused() && p.lift == nil:
		p.lift = in.monitor.Pause()
		p.inForce.Store(true)
		in.beginPauseCause()
		in.log().WarnContext(ctx, "paused by an operator: intake paused",
			slog.String("by", state.By), slog.String("reason", state.Reason), slog.Time("since", state.Since))
	case !state.Paused() && p.lift != nil:
		p.inForce.Store(false)
		p.lift()
		p.lift = nil
		if staysPaused := in.endPauseCause(); staysPaused {
			in.log().InfoContext(ctx, "resumed by an operator: intake stays paused for another reason")
		} else {
			in.log().InfoContext(ctx, "resumed by an operator: intake resumed")
		}
	}
	p.misses = 0
	p.readAt.Store(new(time.Now()))
	return nil
}

// leavesBacklog reports whether messages of a pause may still wait.
func leavesBacklog(state consumerpause.State) bool {
	return state.Paused() || time.Since(state.ResumedAt) < consumerpause.CatchUpFor
}

// writePauseBack stores the known pause again after a restore or a failover has removed it.
// After a failure, the next read tries again.
func (in *Inbox) writePauseBack(ctx context.Context, db dedup.DB) {
	p, written := &in.pause, false
	err := in.store.t.claims.Register(ctx, db, in.consumer)
	if err == nil {
		written, err = in.store.t.pauses.WriteBack(ctx, db, p.known)
	}
	switch {
	case written:
		in.log().WarnContext(ctx, "operator's pause lost by the database: written back", slog.String("by", p.known.By), slog.Time("since", p.known.Since))
	case err != nil && !errors.Is(err, context.Canceled) && p.logged.Due():
		in.log().ErrorContext(ctx, "operator's pause lost by the database: only this process stays paused", slog.Any("error", in.startup.Explain(err)))
	}
}

// reportPause is [availability.Config.ReportPause].
func (in *Inbox) reportPause(ctx context.Context) func(lifted bool) {
	endRecord := in.activity.Pause(activity.Operator, "", errPaused)
	ended := in.reportInterruption(ctx, errPaused, nil)
	return func(lifted bool) {
		endRecord()
		ended(lifted)
	}
}
