package activity

import (
	"context"
	"log/slog"
	"maps"
	"time"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/postgres/sqlstate"
)

// This file decides when the recorder writes its buffer. During a run of a consumer or a relay, it
// writes at each interval, as a sign of life. Without a run, it writes only while it has something to
// write.

const (
	// WriteInterval is how long a process keeps its activity in memory, unless a write is slow or fails.
	WriteInterval = 10 * time.Second

	shutdownTimeout = 2 * time.Second // for the writes after the last run has left
	backlogTimeout  = 2 * time.Second // for asking the sources about the backlog in their broker

	// After so many failed writes the recorder warns. Without a run it then stops trying
	// until the next message, because the pool may be closed.
	maxFailures = 6

	// ownBroker is the dependency in the pause of a consumer's source. Pages print it after "waits for".
	ownBroker = "its broker"
)

// run is one call of [Recorder.Attend]. source is nil unless the run has a source that reports a backlog.
type run struct{ source handler.BacklogSource }

// scheduledWrite is a timer, and the write that it starts.
type scheduledWrite struct {
	timer  *time.Timer
	cancel context.CancelFunc
	done   chan struct{}
}

// Attend records the start of a run, such as that of a consumer or a relay. Until the caller calls
// leave, the recorder writes at each interval, even without messages. When the last run leaves, the
// recorder writes the rest and records the shutdown. No write is in progress afterwards. The source
// may be nil.
func (r *Recorder) Attend(source handler.Source) (leave func()) {
	if r.cfg.Off {
		return func() {}
	}
	this := &run{}
	this.source, _ = source.(handler.BacklogSource)
	r.mu.Lock()
	defer r.mu.Unlock()
	r.runs[this], r.hasRun = true, true
	if len(r.runs) == 1 {
		r.schedule(0) // a process that crashes soon must show up too
	}
	return func() { r.leave(this) }
}

// leave ends a run. After the last run, it ends all pauses and makes the last write. It also ends the
// standing alarms, which would otherwise last until their callers end them: see [Recorder.Alarm].
func (r *Recorder) leave(this *run) {
	r.mu.Lock()
	delete(r.runs, this)
	if len(r.runs) > 0 {
		r.mu.Unlock()
		return
	}
	pending := r.next
	r.next = nil
	clear(r.alarms.standing)
	for len(r.pauses.open) > 0 {
		r.pauses.end(r.pauses.open[0], time.Now())
	}
	r.mu.Unlock()

	ctx, cancel := context.WithTimeout(context.Background(), shutdownTimeout)
	defer cancel()
	if r.cfg.Unavailable != nil && r.cfg.Unavailable() { // do not let a known outage delay the shutdown
		cancel()
	}
	if pending != nil && !pending.timer.Stop() { // that write has begun: wait for it, and cancel it when ctx ends
		defer context.AfterFunc(ctx, pending.cancel)()
		<-pending.done
	}
	if err := r.write(ctx, last); err != nil {
		r.cfg.Logger.DebugContext(ctx, "could not write activity data at shutdown", slog.Any("error", err))
	}
}

// Flush writes the buffer and a new sample of the backlog.
func (r *Recorder) Flush(ctx context.Context) error {
	if r.cfg.Off {
		return nil
	}
	return r.write(ctx, requested)
}

// schedule plans a write after delay, unless one is planned. A delay of 0 also advances
// a planned write. It is called with mu held.
func (r *Recorder) schedule(delay time.Duration) {
	switch {
	case r.cfg.Off:
	case r.next == nil:
		if r.startedAt.IsZero() {
			r.startedAt = time.Now()
		}
		ctx, cancel := context.WithCancel(context.Background())
		w := &scheduledWrite{cancel: cancel, done: make(chan struct{})}
		w.timer = time.AfterFunc(delay, func() { r.writeScheduled(ctx, w) })
		r.next = w
	case delay == 0 && r.next.timer.Stop():
		r.next.timer.Reset(0)
	}
}

// writeScheduled writes, and plans the next write if there will be something to write.
//
// If no run is in progress, writeScheduled does not log a failure, but leaves that to the call that
// records the next message. The program may have finished with the recorder, and a logger that writes
// to a finished test would panic.
func (r *Recorder) writeScheduled(ctx context.Context, w *scheduledWrite) {
	defer close(w.done)
	defer w.cancel()
	err := r.write(ctx, periodic)

	r.mu.Lock()
	r.failures++
	if err == nil {
		r.failures, r.unreported = 0, nil
	}
	attended, report := len(r.runs) > 0, r.failures == maxFailures
	if report && !attended {
		r.unreported = err
	}
	r.mu.Unlock()
	if report && attended {
		r.warn(ctx, err)
	}

	r.mu.Lock()
	defer r.mu.Unlock()
	if r.next != w { // the last run has left
		return
	}
	r.next = nil
	unwritten := err != nil || r.alarms.unwritten || len(r.buffer.Counts)+len(r.pauses.open)+len(r.pauses.ended) > 0
	switch {
	case r.isFilling(): // the buffer is already so large that it should not wait for the interval
		r.schedule(0)
	case len(r.runs) > 0, unwritten && r.failures < maxFailures:
		r.schedule(r.interval)
	}
}

func (r *Recorder) warn(ctx context.Context, err error) {
	if sqlstate.Is(err, sqlstate.Forbidden) {
		r.cfg.Logger.WarnContext(ctx, "could not write activity data for semel status and the console: apply the output of `semel migrate grants`", slog.Any("error", err))
		return
	}
	r.cfg.Logger.WarnContext(ctx, "could not write activity data for semel status and the console: retrying later", slog.Any("error", err))
}

// take empties the buffer, and returns it with the state of the process.
func (r *Recorder) take() *report {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.startedAt.IsZero() {
		r.startedAt = time.Now()
	}
	taken := &report{batch: r.buffer, startedAt: r.startedAt, onDemand: !r.hasRun, stopped: r.hasRun && len(r.runs) == 0}
	taken.Pauses, taken.alarms = r.pauses.take(), r.alarms.take()
	r.buffer = batch{}
	return taken
}

// watchBroker returns the backlog in the broker, or nil if it is unknown. It records a
// pause while a source is down.
func (r *Recorder) watchBroker(ctx context.Context) map[string]int64 {
	backlog, err := r.brokerBacklog(ctx)
	if handler.IsBrokerDown(err) {
		r.BrokerFailed(ownBroker, err)
	} else {
		r.BrokerConfirmed(ownBroker)
	}
	return backlog
}

// brokerBacklog asks the sources of all runs for the backlog of each queue or partition. If any source
// fails, it returns only an error. An outage of a broker takes precedence over another source's error.
func (r *Recorder) brokerBacklog(ctx context.Context) (map[string]int64, error) {
	r.mu.Lock()
	runs := maps.Clone(r.runs)
	r.mu.Unlock()
	ctx, cancel := context.WithTimeout(ctx, backlogTimeout)
	defer cancel()
	all := make(map[string]int64)
	var uncounted error
	for run := range runs {
		if run.source == nil {
			continue
		}
		backlog, err := run.source.Backlog(ctx)
		if handler.IsBrokerDown(err) {
			return nil, err
		}
		if err != nil {
			uncounted = err
		}
		for place, n := range backlog {
			all[storable(place, maxNameBytes)] = n
		}
	}
	if uncounted != nil {
		return nil, uncounted
	}
	return all, nil
}
