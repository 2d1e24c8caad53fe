package relay

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"github.com/semel-go/semel/internal/jitter"
	"github.com/semel-go/semel/outbox/internal/lease"
	"github.com/semel-go/semel/outbox/internal/position"
)

// reader finds the events to publish, and puts them into the sender's queues. This file has its
// loop and its waits; one poll is [reader.poll]. Only one goroutine uses a reader.
type reader struct {
	*env
	state   *state
	table   *table
	binding *binding
	sender  *sender
	written signal // written tells the reader that events were written.
	hinted  signal // hinted does the same, but leaves time for a batch to form.

	reloader     *reloader     // reloader loads the aggregates that wait behind a failed event.
	logReader    *logReader    // logReader chooses between PostgreSQL's log and the table.
	stoppedTypes *stoppedTypes // stoppedTypes reports the types with too many waiting aggregates.
	rangeLimit   rangeLimit    // rangeLimit shortens the reads while dead rows make them slow.
	pollInterval pollInterval  // pollInterval chooses the delay between polls.

	// paces sizes and times the reads of each cursor. A [cursor] is a position in the table.
	paces map[position.Cursor]*cursorPace

	// horizon has the highest sequence number that is safe to read.
	horizon   position.Horizon
	horizonAt time.Time // horizonAt is when the horizon was last moved.
	behind    bool      // behind is set if the cursor that all types share has not reached the horizon.
	torn      bool      // torn is set if the last read was dropped and must be repeated, see [reader.mayAccept].

	// polledLeases are the leases that the relay had at the start of its last poll.
	polledLeases lease.Set

	// publishedAt is when a poll last found that the relay had finished a whole batch of events. If that is
	// recent, [reader.advance] treats the relay as busy.
	publishedAt time.Time
}

func newReader(env *env, shared *state, outbox *table, binding *binding, sender *sender, written signal) *reader {
	return &reader{
		env:          env,
		state:        shared,
		table:        outbox,
		binding:      binding,
		sender:       sender,
		written:      written,
		hinted:       newSignal(),
		reloader:     &reloader{env: env, state: shared},
		logReader:    newLogReader(env, shared, written),
		stoppedTypes: &stoppedTypes{env: env, activity: sender.activity, ends: make(map[string]func())},
		pollInterval: pollInterval{longest: env.cfg.Poll},
		paces:        make(map[position.Cursor]*cursorPace),
	}
}

// run polls until ctx ends, or the server or the table changes.
func (r *reader) run(ctx context.Context) {
	backoff := jitter.New(50*time.Millisecond, r.cfg.Poll)
	var failing trouble
	defer r.logReader.leave()
	defer r.stoppedTypes.endAll()
	for {
		delay, err := r.poll(ctx)
		switch {
		case ctx.Err() != nil:
			return
		case errors.Is(err, errServerChanged):
			r.log.WarnContext(ctx, "database server changed or restarted: relay is reinitializing and will resume with the unpublished events; no action required")
			return
		case errors.Is(err, errTableChanged):
			r.log.ErrorContext(ctx, "outbox table or its sequence changed: relay is rerunning its startup checks and will resume if they pass", slog.Any("error", err))
			return
		case err != nil:
			if failing.begins() {
				r.log.ErrorContext(ctx, "relay cannot read the outbox: retrying", slog.Any("error", err))
			}
			delay = backoff.NextBackOff()
			r.forgetPosition()
			r.rangeLimit.noteError(err)
			r.pollInterval.reset()
		case failing.ends():
			backoff.Reset()
			r.log.InfoContext(ctx, "relay resumed reading the outbox")
		}

		hinted := r.hinted
		if err != nil || r.logReader.following { // A hint must not end a backoff, and the log needs none.
			hinted = nil
		}
		if r.wait(ctx, delay, r.written, hinted) {
			// Events were written. A busy reader still waits a little, so that a batch can form.
			r.pollInterval.reset()
			r.wait(ctx, r.wakeDelay(), nil, nil)
		}
	}
}

// clearForSending returns nil once the events of a page may enter their queues. After an error they must be
// read again.
//
// It checks the destination here, because a mistyped relay gets no confirmation. The recorder would
// never refuse it, and it would keep its share of the events from the corrected relay.
func (r *reader) clearForSending(ctx context.Context, found page) error {
	if len(found.events) == 0 {
		return nil
	}
	if err := r.binding.check(ctx); err != nil {
		return err
	}
	return r.table.awaitStandby(ctx, found)
}

// forgetPosition makes the next poll read the table from its start. A failed read may mean that
// PostgreSQL is recovering from the crash of one of its processes. That can set the sequence back.
// The relay would not notice it otherwise, because the server keeps its start time.
func (r *reader) forgetPosition() {
	r.logReader.leave()
	r.horizon, r.behind, r.torn = position.Horizon{}, false, false
	r.state.mu.Lock()
	defer r.state.mu.Unlock()
	r.state.position.Invalidate()
}

// wait waits until d has passed, another component wakes the reader, or written is signalled. It
// reports true only in the last case. A signal on hinted shortens the wait to the usual delay
// between polls that find events. Both signals may be nil.
func (r *reader) wait(ctx context.Context, d time.Duration, written, hinted signal) bool {
	if d <= 0 {
		return false
	}
	began := time.Now()
	select {
	case <-ctx.Done():
	case <-time.After(d):
	case <-r.state.wakeReader:
	case <-written:
		return true
	case <-hinted:
		r.pollInterval.reset() // A hint can precede its commit, so the next polls follow quickly.
		steady := max(quickPoll, r.pollInterval.gatherUntil.Sub(began))
		return r.wait(ctx, min(d, steady)-time.Since(began), written, nil)
	}
	return false
}

// wakeDelay returns how long the reader still waits after written has woken it.
func (r *reader) wakeDelay() time.Duration {
	gathering := time.Until(r.pollInterval.gatherUntil)
	switch {
	case !r.logReader.hasEngine():
		return gathering
	case r.logReader.following:
		return 0
	}
	// The engine, which reads PostgreSQL's log, wakes the reader at each commit. That is too often for
	// polls of the table.
	return max(gathering, NotifyEvery-time.Since(r.horizonAt))
}

// nextPollDelay returns the delay after a poll that has read the table or the log. If more events follow,
// the next poll starts at once.
//
// There is one exception. An aggregate type that has fallen behind is "detached": it has a cursor of its own,
// and the shared cursor skips its rows. If a poll has then taken no event, the reader waits, to leave time for
// publishing. It waits at most until the time that [reader.advance] has set for a cursor's next read.
func (r *reader) nextPollDelay(p *plan, found progress) time.Duration {
	s := r.state
	s.mu.Lock()
	defer s.mu.Unlock()
	skipping := s.position.AnyDetached()
	if found.more && (found.taken > 0 || !skipping) {
		r.pollInterval.reset()
		return 0
	}
	now := time.Now()
	delay := min(p.maxDelay, r.pollInterval.after(found.taken, now))
	if due := r.nextPacedRead(now); skipping && !due.IsZero() {
		delay = max(0, min(delay, due.Sub(now)))
	}
	return delay
}
