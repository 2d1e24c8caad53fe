package poller

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5/pgtype"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox/internal/lines"
	"github.com/semel-go/semel/inbox/internal/stored"
	"github.com/semel-go/semel/internal/jitter"
	"github.com/semel-go/semel/internal/pace"
	"github.com/semel-go/semel/internal/postgres/primary"
	"github.com/semel-go/semel/internal/postgres/sqlstate"
)

const (
	// idlePollDelay is the delay after a poll that finds no row due sooner.
	idlePollDelay = time.Second

	// maxIdleTime is how long idle checks may replace the polls of an idle poller. Real polls are still
	// needed, for two reasons. Only a poll notices that dead index entries have made the reads expensive
	// (see package stored), and [stuckRows.sweep] runs only before a poll.
	maxIdleTime = 30 * time.Second

	// lockedDelay is the shortest delay after a poll that was not full. A ready row that
	// it did not take is locked, so polling at once would be a busy loop.
	lockedDelay = 20 * time.Millisecond

	// lockedMaxDelay bounds that delay, which doubles while polls take nothing. A slow handler
	// keeps its row locked beyond the first lease.
	lockedMaxDelay = 320 * time.Millisecond

	// minPollGap is the shortest time between a poll and the next one that this process asks
	// for. One poll then takes all rows that became ready meanwhile.
	minPollGap = 5 * time.Millisecond

	// maxRowsPerPoll is the most rows that one poll takes.
	maxRowsPerPoll = 100

	// noPrivilegeDelay is the time until a role that may not use the timers tries again.
	noPrivilegeDelay = time.Minute
)

// Poller takes rows from a [Queue] during one call of [Poller.Run]. Pause and Resume are safe for concurrent use.
type Poller struct {
	queue *Queue
	sink  Sink

	// owner identifies the poller in the leases of its rows.
	owner pgtype.UUID

	// rowFinished has capacity 1. It signals that the poller has stopped holding a row.
	rowFinished chan struct{}

	graceTracker graceTracker
	paused       atomic.Bool
	logged       pace.Throttle

	// nextTimerCheck is the earliest time at which a poll checks the timers. Only the polls use it.
	nextTimerCheck time.Time

	// turns gives the poller the rows that wait in lines.
	turns *lines.Turns

	// idleUntil is the time until which an idle check precedes each poll. Only the polls use it.
	idleUntil time.Time

	// lockedBackoff is the present delay for a ready row that a poll could not take. Only the polls use it.
	lockedBackoff time.Duration

	mu sync.Mutex // guards the fields below

	// held has the rows that the engine has not answered yet. The poller renews their leases.
	held map[dedup.ID]*stored.Row

	// returned has the rows that came back unhandled, each with the latest end of its lease.
	// Each poll tries to release them until then.
	returned map[dedup.ID]time.Time
}

func newPoller(q *Queue) *Poller {
	return &Poller{
		queue: q, owner: stored.NewOwner(), rowFinished: make(chan struct{}, 1), turns: q.Lines.Turns(),
		held: make(map[dedup.ID]*stored.Row), returned: make(map[dedup.ID]time.Time),
		graceTracker: graceTracker{terms: q.Terms, lastSuccess: time.Now()},
	}
}

// Pause implements [handler.Pauser].
func (p *Poller) Pause() { p.paused.Store(true) }

// Resume implements [handler.Pauser].
func (p *Poller) Resume() {
	p.paused.Store(false)
	p.queue.Wake()
}

// Run delivers ready rows to sink until ctx ends, then waits for them and releases the unhandled ones.
func (p *Poller) Run(ctx context.Context, sink Sink) {
	p.sink = sink
	var checking sync.WaitGroup
	defer checking.Wait()
	checking.Go(func() { p.queue.repairFutureDates(ctx) })

	// The renewals outlast ctx, because handlers keep running during the drain.
	var renewing sync.WaitGroup
	leases, stop := context.WithCancel(context.WithoutCancel(ctx))
	renewing.Go(func() { p.renewLoop(leases) })
	p.pollLoop(ctx)
	for p.heldCount() > 0 {
		<-p.rowFinished
	}
	stop()
	renewing.Wait()
	p.releaseReturned(ctx)
}

// pollLoop polls when a row is due and when this process has made one ready.
// While more rows are ready, it also polls as soon as it has enough room.
func (p *Poller) pollLoop(ctx context.Context) {
	q := p.queue
	errorBackoff := jitter.New(q.QuickDelay, q.OutageMaxDelay) // the backoff after failed polls
	timer := time.NewTimer(0)
	defer timer.Stop()
	stuck := stuckRows{queue: q}
	var polled time.Time

	// more reports that further rows may be ready now. The end of a message can then cause the next poll.
	for more := false; ctx.Err() == nil; {
		select {
		case <-ctx.Done():
			return
		case <-timer.C:
		case <-q.Wakeups:
			p.idleUntil = time.Time{}
			if wait := minPollGap - time.Since(polled); wait > 0 {
				timer.Reset(wait)
				continue
			}
		case <-q.successors:
			if !p.hasRoomForPoll() { // the workers have enough rows of other keys
				q.Wake()
				continue
			}
			p.idleUntil = time.Time{}
		case <-p.rowFinished:
			if !more || !p.hasRoomForPoll() {
				continue
			}
		}

		// This is the regular delay. It applies unless a poll below sets another.
		timer.Reset(q.expected.delay())
		p.sink.BeforePoll(ctx)
		room := p.room()
		if room == 0 || p.isStillIdle(ctx) {
			continue
		}
		// A row is stuck if it waits for an earlier row of its key that is gone. resume makes such rows ready.
		repaired := stuck.repair(ctx)
		polled = time.Now()
		if next, ok := p.poll(ctx, room); ok {
			errorBackoff.Reset()
			more = next == 0 || repaired // the successor of a resumed row may be stuck next
			if !more || p.hasRoomForPoll() {
				timer.Reset(next)
			}
		} else {
			timer.Reset(errorBackoff.NextBackOff())
		}
	}
}

// isStillIdle reports whether an idle poller may skip a poll and the search for stuck keys.
// It makes the idle check, which is cheaper than those: a process may have hundreds of idle pollers.
// After an error it reports false, so that the poll follows and reports the error.
func (p *Poller) isStillIdle(ctx context.Context) bool {
	if time.Now().After(p.idleUntil) {
		return false
	}
	idle, err := p.queue.Rows.IsIdle(ctx, p.queue.DB, idlePollDelay)
	if errors.Is(err, primary.ErrSilent) {
		p.sink.NoticeOutage(ctx)
	}
	if idle {
		p.graceTracker.noteSuccess()
	}
	return idle
}

// isEmpty reports whether the poller holds no row, and has none to release.
func (p *Poller) isEmpty() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return len(p.held)+len(p.returned) == 0
}

// poll takes and delivers at most n rows, and returns the time until the next poll. The result ok is false
// if the poll failed without taking a row, or if none of its rows could be read.
func (p *Poller) poll(ctx context.Context, n int) (next time.Duration, ok bool) {
	q := p.queue
	p.releaseReturned(ctx)
	rows, due, err := p.take(ctx, n)
	if err != nil {
		p.logPollError(ctx, err)
	}
	if err != nil && q.suggestsOutage(ctx, err) {
		p.sink.NoticeOutage(ctx)
	}
	next = p.delayAfter(len(rows), n, due)
	next = min(next, max(p.turns.NextIn(next), minPollGap)) // the turn of a line may be due sooner

	// The poller holds all rows before it delivers any, so that their leases are renewed while deliver waits.
	rows = p.hold(rows)
	p.idleUntil = time.Time{}
	if len(rows) == 0 {
		// The idle check also reads the timers. So it must not be used while the role lacks that privilege,
		// which moves nextTimerCheck far ahead.
		mayReadTimers := time.Until(p.nextTimerCheck) <= idlePollDelay
		if err == nil && mayReadTimers && p.isEmpty() && p.turns.IsEmpty() {
			p.idleUntil = time.Now().Add(maxIdleTime)
		}
		return next, err == nil
	}
	p.sink.Taken(ctx, len(rows))
	letters := q.prefetchLetters(ctx, rows)
	defer p.sink.Dispatch() // starts the rows that have waited for each other, to form a batch
	for _, row := range rows {
		ok = p.deliver(ctx, row, letters[row.LetterID]) || ok
	}
	return next, ok
}

// delayAfter records a poll, and returns the time until the next one. Room is the number of rows that
// the poll asked for, and taken the number that it got. Due is the time until the next row is ready.
func (p *Poller) delayAfter(taken, room int, due time.Duration) time.Duration {
	expected := &p.queue.expected
	expected.arrived(taken)
	if taken > 0 || due > 0 {
		p.lockedBackoff = 0
	}
	if taken == room { // the poll was full, so more rows may be ready
		return 0
	}

	// If a row is due but the poll did not take it, another transaction has locked it. Polling again at
	// once would be a busy loop, so the delay doubles while a row is due and polls take nothing.
	p.lockedBackoff = min(max(2*p.lockedBackoff, lockedDelay), lockedMaxDelay)
	untilNextRow := max(due, p.lockedBackoff)

	// A timer that is overdue must not cause a busy loop either.
	untilTimerCheck := max(time.Until(p.nextTimerCheck), lockedDelay)

	// Nothing wakes the poller when another process stores a row, or when a caller of StoreTx commits.
	// So it looks for new rows regularly, and sooner while it expects such a commit.
	untilNewRowCheck := expected.delay()

	return min(untilNextRow, untilTimerCheck, untilNewRowCheck)
}

// suggestsOutage reports whether the poller must test the database after a poll has failed with err.
// Usually it does so only if the server has stopped answering.
//
// If several schemas share the pool (IsLimited), it does so after every error. Their service stays ready
// while one schema fails, so an operator learns of that failure only if it is reported as an outage.
func (q *Queue) suggestsOutage(ctx context.Context, err error) bool {
	return errors.Is(err, primary.ErrSilent) || q.DB.IsLimited() && ctx.Err() == nil
}

func (p *Poller) logPollError(ctx context.Context, err error) {
	if ctx.Err() == nil && p.logged.Due() {
		p.queue.Logger.WarnContext(ctx, "inbox poll failed: retrying", slog.Any("error", err))
	}
}

// take leases at most n rows: first those of lines whose turn has come, then other ready rows,
// which include the due timers. It also returns the time until the next row may be due.
func (p *Poller) take(ctx context.Context, n int) (rows []*stored.Row, due time.Duration, err error) {
	q := p.queue
	if err := p.moveDueTimers(ctx, n); err != nil {
		return nil, 0, err
	}
	inTurn, err := p.turns.Take(ctx, p.owner, q.Terms, n)
	if err != nil {
		return nil, 0, err
	}
	rows, due, err = q.Rows.Take(ctx, q.DB, p.owner, p.graceTracker.termsOfPoll(), n-len(inTurn), q.MaxInFlightBytes)
	if err == nil {
		p.graceTracker.noteSuccess()
	}
	return append(inTurn, rows...), due, err
}

// moveDueTimers moves at most n due timers into the inbox. It checks when a known timer is due,
// and otherwise once a second. So the polls of a busy inbox pay nothing for timers.
func (p *Poller) moveDueTimers(ctx context.Context, n int) error {
	if time.Now().Before(p.nextTimerCheck) {
		return nil
	}
	// With any ordering but BestEffort, a timer must wait behind the stored messages of its key.
	due, err := p.queue.Rows.MoveDueTimers(ctx, p.queue.DB, n, p.queue.Ordered)
	switch {
	case sqlstate.Is(err, sqlstate.Forbidden):
		// An application without timers needs no grant on their table. It can handle all other messages.
		p.queue.Logger.WarnContext(ctx, "timers cannot be handled: the role lacks a privilege", slog.Any("error", err))
		p.nextTimerCheck = time.Now().Add(noPrivilegeDelay)
		return nil
	case sqlstate.Of(err) != "": // the server answers, so other messages may still be taken
		p.logPollError(ctx, err)
		due, err = idlePollDelay, nil
	case err != nil:
		due = idlePollDelay
	}
	p.nextTimerCheck = time.Now().Add(min(due, idlePollDelay))
	return err
}

// hold begins to hold the taken rows, and returns those that are new. A row is Abandoned if its previous
// lease has expired. If this poller still holds such a row, the message is already in the engine, and the
// poll has only renewed its lease.
func (p *Poller) hold(taken []*stored.Row) []*stored.Row {
	p.mu.Lock()
	defer p.mu.Unlock()
	taken = slices.DeleteFunc(taken, func(row *stored.Row) bool { return row.Abandoned && p.held[row.ID] != nil })
	for _, row := range taken {
		p.held[row.ID] = row
		delete(p.returned, row.ID)
	}
	return taken
}

// deliver passes a row to the engine and reports whether it could be read. The argument letter is the dead
// letter that the row replays, if that is loaded already.
func (p *Poller) deliver(ctx context.Context, row *stored.Row, letter *dlq.Letter) bool {
	msg, letter, err := p.queue.read(ctx, row, letter)
	if err != nil && ctx.Err() == nil {
		if p.logged.Due() {
			p.queue.Logger.WarnContext(ctx, "stored messages cannot be read: retrying", slog.Any("error", err))
		}
		p.queue.postponeUnreadable(ctx, row, err)
		p.finish(row, nil)
		return false
	}

	// After ctx has ended, an earlier row of this poll may have been returned. So this one is returned too,
	// or it could overtake that row.
	err = cmp.Or(err, context.Cause(ctx))
	if err == nil {
		d := &handler.Delivery{Message: msg, Settled: func() { p.finish(row, nil) }, Returned: func(err error) { p.finish(row, err) }}
		p.turns.Hold(row)
		err = p.sink.Enqueue(ctx, d, row, letter)
	}
	if err != nil {
		p.finish(row, err)
	}
	return true
}

// finish stops holding a row. If returned is not nil, the message was not handled, and its lease is released
// later.
//
// If a retry had a short delay, a later poll may have taken the same message already. That newer row stays
// held.
func (p *Poller) finish(row *stored.Row, returned error) {
	defer p.turns.Release(row)
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.held[row.ID] == row {
		delete(p.held, row.ID)
	}
	if returned != nil {
		p.returned[row.ID] = time.Now().Add(p.queue.Terms.Full)
	}
	signal(p.rowFinished)
}

// room returns the number of rows that the next poll may take.
func (p *Poller) room() int {
	if p.paused.Load() {
		return 0
	}
	return min(max(p.queue.WorkAhead-p.heldCount(), 0), maxRowsPerPoll)
}

// hasRoomForPoll reports whether there is room for enough rows. During a backlog, the poller would otherwise
// poll after each message.
func (p *Poller) hasRoomForPoll() bool { return p.room() >= min(p.queue.WorkAhead/4, maxRowsPerPoll) }

func (p *Poller) heldCount() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return len(p.held)
}
