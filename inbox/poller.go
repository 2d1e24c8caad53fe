package inbox

import (
	"cmp"
	"context"
	"errors"
	"fmt"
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
	"github.com/semel-go/semel/inbox/internal/policy"
	"github.com/semel-go/semel/inbox/internal/result"
	"github.com/semel-go/semel/inbox/internal/stored"
	"github.com/semel-go/semel/internal/jitter"
	"github.com/semel-go/semel/internal/msgrow"
	"github.com/semel-go/semel/internal/pace"
	"github.com/semel-go/semel/internal/postgres/primary"
	"github.com/semel-go/semel/internal/postgres/sqlstate"
)

// The poller takes the stored messages of a consumer from the inbox. Each poll leases some ready rows,
// and queues them for the workers, as a source queues its deliveries. The poller holds a row, and renews
// its lease (poller_lease.go), until the engine has settled or returned the message.
//
// An idle poller replaces most polls with a cheaper read, the idle check. loops.go lists its other
// duties.

const (
	// idlePollDelay is the delay after a poll that finds no row due sooner.
	idlePollDelay = time.Second

	// maxIdleTime is how long idle checks may replace the polls of an idle poller. Real polls are still
	// needed, for two reasons. Only a poll notices that dead index entries have made the reads expensive
	// (internal/stored/cursor.go), and the sweep of poller_stuck.go runs only before a poll.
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

	// takeAtOnce is the most rows that one poll takes.
	takeAtOnce = 100

	// unreadableDelay postpones a row that only an operator can make readable.
	unreadableDelay = 10 * time.Minute

	// forbiddenDelay is the time until a role that may not use the timers tries again.
	forbiddenDelay = time.Minute
)

var errUnreadable = errors.New("the message cannot be read")

// pollerState is the state that outlasts a poller, and that the rest of the inbox shares with it.
type pollerState struct {
	// running is a lock, as a channel of capacity 1. The poller holds it, so that this process runs only one.
	running chan struct{}

	// rowReady has capacity 1. It wakes the poller when this process has made a row ready.
	rowReady chan struct{}

	terms    stored.Terms // the durations of leases: see poller_lease.go
	expected expectedRows // the rows of StoreTx that may commit soon
	blocked  blockedKeys  // the keys whose first message holds up others
}

// poller is the source of the messages in the inbox.
type poller struct {
	in *Inbox

	// owner identifies the poller in the leases of its rows.
	owner pgtype.UUID

	// changed has capacity 1. It signals that the poller has stopped holding a row.
	changed chan struct{}

	leaseClock leaseClock
	paused     atomic.Bool
	logged     pace.Throttle

	// nextTimers is the earliest time at which a poll checks the timers. Only the polls use it.
	nextTimers time.Time

	// turns gives the poller the rows that wait in lines.
	turns *lines.Turns

	// idleUntil is the time until which an idle check precedes each poll. Only the polls use it.
	idleUntil time.Time

	// locked is the present delay for a ready row that a poll could not take. Only the polls use it.
	locked time.Duration

	mu sync.Mutex // guards the fields below

	// held has the rows that the engine has not answered yet. The poller renews their leases.
	held map[dedup.ID]*stored.Row

	// returned has the rows that came back unhandled, each with the latest end of its lease.
	// Each poll tries to release them until then.
	returned map[dedup.ID]time.Time
}

func newPoller(in *Inbox) *poller {
	return &poller{
		in: in, owner: stored.NewOwner(), changed: make(chan struct{}, 1), turns: in.lines.Turns(),
		held: make(map[dedup.ID]*stored.Row), returned: make(map[dedup.ID]time.Time),
		leaseClock: leaseClock{terms: in.poller.terms, reached: time.Now()},
	}
}

// Pause implements [handler.Pauser].
func (p *poller) Pause() { p.paused.Store(true) }

// Resume implements [handler.Pauser].
func (p *poller) Resume() {
	p.paused.Store(false)
	signal(p.in.poller.rowReady)
}

// run delivers ready rows until ctx ends, then waits for them and releases the unhandled ones.
func (p *poller) run(ctx context.Context, r *run) {
	// The renewals outlast ctx, because handlers keep running during the drain.
	var renewing sync.WaitGroup
	leases, stop := context.WithCancel(context.WithoutCancel(ctx))
	renewing.Go(func() { p.renewAll(leases) })
	p.pollUntilEnd(ctx, r)
	for p.count() > 0 {
		<-p.changed
	}
	stop()
	renewing.Wait()
	p.releaseReturned(ctx)
}

// pollUntilEnd polls when a row is due and when this process has made one ready.
// While more rows are ready, it also polls as soon as it has enough room.
func (p *poller) pollUntilEnd(ctx context.Context, r *run) {
	in := p.in
	trouble := jitter.New(in.cfg.QuickDelay, in.cfg.OutageMaxDelay) // the backoff after failed polls
	timer := time.NewTimer(0)
	defer timer.Stop()
	stuck := stuckRows{in: in}
	var polled time.Time

	// more reports that further rows may be ready now. The end of a message can then cause the next poll.
	for more := false; ctx.Err() == nil; {
		select {
		case <-ctx.Done():
			return
		case <-timer.C:
		case <-in.poller.rowReady:
			p.idleUntil = time.Time{}
			if wait := minPollGap - time.Since(polled); wait > 0 {
				timer.Reset(wait)
				continue
			}
		case <-p.changed:
			if !more || !p.worthAPoll() {
				continue
			}
		}

		// This is the regular delay. It applies unless a poll below sets another.
		timer.Reset(in.poller.expected.delay())
		in.checkBlocked(ctx)
		room := p.room()
		if room == 0 || p.isStillIdle(ctx) {
			continue
		}
		// A row is stuck if it waits for an earlier row of its key that is gone. resume makes such rows ready.
		resumed := stuck.resume(ctx)
		polled = time.Now()
		if next, ok := p.poll(ctx, r, room); ok {
			trouble.Reset()
			more = next == 0 || resumed // the successor of a resumed row may be stuck next
			if !more || p.worthAPoll() {
				timer.Reset(next)
			}
		} else {
			timer.Reset(trouble.NextBackOff())
		}
	}
}

// isStillIdle reports whether an idle poller may skip a poll and the search for stuck keys.
// It makes the idle check, which is cheaper than those: a process may have hundreds of idle pollers.
// After an error it reports false, so that the poll follows and reports the error.
func (p *poller) isStillIdle(ctx context.Context) bool {
	if time.Now().After(p.idleUntil) {
		return false
	}
	idle, err := p.in.rows.IsIdle(ctx, p.in.watched, idlePollDelay)
	if errors.Is(err, primary.ErrSilent) {
		p.in.intake.noticeOutage(ctx)
	}
	if idle {
		p.leaseClock.noteSuccess()
	}
	return idle
}

// isEmpty reports whether the poller holds no row, and has none to release.
func (p *poller) isEmpty() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return len(p.held)+len(p.returned) == 0
}

// poll takes and delivers at most n rows, and returns the time until the next poll. The result ok is false
// if the poll failed without taking a row, or if none of its rows could be read.
func (p *poller) poll(ctx context.Context, r *run, n int) (next time.Duration, ok bool) {
	in := p.in
	p.releaseReturned(ctx)
	rows, due, err := p.take(ctx, n)
	if err != nil {
		p.warnOfPoll(ctx, err)
	}
	if err != nil && in.suggestsOutage(ctx, err) {
		in.intake.noticeOutage(ctx)
	}
	next = p.delayAfter(len(rows), n, due)
	next = min(next, max(p.turns.NextIn(next), minPollGap)) // the turn of a line may be due sooner

	// The poller holds all rows before it delivers any, so that their leases are renewed while deliver waits.
	rows = p.hold(rows)
	p.idleUntil = time.Time{}
	if len(rows) == 0 {
		// The idle check also reads the timers. So it must not be used while the role lacks that privilege,
		// which moves nextTimers far ahead.
		mayReadTimers := time.Until(p.nextTimers) <= idlePollDelay
		if err == nil && mayReadTimers && p.isEmpty() && p.turns.IsEmpty() {
			p.idleUntil = time.Now().Add(maxIdleTime)
		}
		return next, err == nil
	}
	in.observe(ctx, Event{Kind: Taken, Messages: len(rows)})
	letters := in.loadAhead(ctx, rows)
	defer in.dispatcher.Dispatch() // starts the rows that have waited for each other, to form a batch
	for _, row := range rows {
		ok = p.deliver(ctx, r, row, letters[row.LetterID]) || ok
	}
	return next, ok
}

// delayAfter records a poll, and returns the time until the next one. Room is the number of rows that
// the poll asked for, and taken the number that it got. Due is the time until the next row is ready.
func (p *poller) delayAfter(taken, room int, due time.Duration) time.Duration {
	expected := &p.in.poller.expected
	expected.arrived(taken)
	if taken > 0 || due > 0 {
		p.locked = 0
	}
	if taken == room { // the poll was full, so more rows may be ready
		return 0
	}

	// If a row is due but the poll did not take it, another transaction has locked it. Polling again at
	// once would be a busy loop, so the delay doubles while a row is due and polls take nothing.
	p.locked = min(max(2*p.locked, lockedDelay), lockedMaxDelay)
	untilNextRow := max(due, p.locked)

	// A timer that is overdue must not cause a busy loop either.
	untilTimerCheck := max(time.Until(p.nextTimers), lockedDelay)

	// Nothing wakes the poller when another process stores a row, or when a caller of StoreTx commits.
	// So it looks for new rows regularly, and sooner while it expects such a commit.
	untilNewRowCheck := expected.delay()

	return min(untilNextRow, untilTimerCheck, untilNewRowCheck)
}

func (p *poller) warnOfPoll(ctx context.Context, err error) {
	if ctx.Err() == nil && p.logged.Due() {
		p.in.log().WarnContext(ctx, "inbox poll failed: retrying", slog.Any("error", err))
	}
}

// take leases at most n rows: first those of lines whose turn has come, then other ready rows,
// which include the due timers. It also returns the time until the next row may be due.
func (p *poller) take(ctx context.Context, n int) (rows []*stored.Row, due time.Duration, err error) {
	in := p.in
	if err := p.moveDueTimers(ctx, n); err != nil {
		return nil, 0, err
	}
	inTurn, err := p.turns.Take(ctx, p.owner, in.poller.terms, n)
	if err != nil {
		return nil, 0, err
	}
	rows, due, err = in.rows.Take(ctx, in.watched, p.owner, p.leaseClock.termsOfPoll(), n-len(inTurn), in.cfg.MaxInFlightBytes)
	if err == nil {
		p.leaseClock.noteSuccess()
	}
	return append(inTurn, rows...), due, err
}

// moveDueTimers moves at most n due timers into the inbox. It checks when a known timer is due,
// and otherwise once a second. So the polls of a busy inbox pay nothing for timers.
func (p *poller) moveDueTimers(ctx context.Context, n int) error {
	if time.Now().Before(p.nextTimers) {
		return nil
	}
	// With any ordering but PerKey, a timer must wait behind the stored messages of its key.
	due, err := p.in.rows.MoveDueTimers(ctx, p.in.watched, n, p.in.cfg.Ordering != PerKey)
	switch {
	case sqlstate.Is(err, sqlstate.Forbidden):
		// The role may still have the grants of a release without timers. It can handle all other messages.
		p.in.log().WarnContext(ctx, "timers cannot be handled: the role lacks a privilege", slog.Any("error", err))
		p.nextTimers = time.Now().Add(forbiddenDelay)
		return nil
	case sqlstate.Of(err) != "": // the server answers, so other messages may still be taken
		p.warnOfPoll(ctx, err)
		due, err = idlePollDelay, nil
	case err != nil:
		due = idlePollDelay
	}
	p.nextTimers = time.Now().Add(min(due, idlePollDelay))
	return err
}

// hold begins to hold the taken rows, and returns those that are new. A row is Abandoned if its previous
// lease has expired. If this poller still holds such a row, the message is already in the engine, and the
// poll has only renewed its lease.
func (p *poller) hold(taken []*stored.Row) []*stored.Row {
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
func (p *poller) deliver(ctx context.Context, r *run, row *stored.Row, letter *dlq.Letter) bool {
	msg, letter, err := p.in.read(ctx, row, letter)
	if err != nil && ctx.Err() == nil {
		if p.logged.Due() {
			p.in.log().WarnContext(ctx, "stored messages cannot be read: retrying", slog.Any("error", err))
		}
		p.in.putOffUnreadable(ctx, row, err)
		p.end(row, nil)
		return false
	}

	// After ctx has ended, an earlier row of this poll may have been returned. So this one is returned too,
	// or it could overtake that row.
	err = cmp.Or(err, context.Cause(ctx))
	if err == nil {
		d := &handler.Delivery{Message: msg, Settled: func() { p.end(row, nil) }, Returned: func(err error) { p.end(row, err) }}
		p.turns.Hold(row)
		m := p.in.storedInflight(row, msg, letter, policy.Source)
		m.OnlyOn = row.Server // after a failover the row may be gone, or no longer the first of its key
		err = r.enqueue(ctx, d, m)
	}
	if err != nil {
		p.end(row, err)
	}
	return true
}

// end stops holding a row. If returned is not nil, the message was not handled, and its lease is released
// later.
//
// If a retry had a short delay, a later poll may have taken the same message already. That newer row stays
// held.
func (p *poller) end(row *stored.Row, returned error) {
	defer p.turns.Release(row)
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.held[row.ID] == row {
		delete(p.held, row.ID)
	}
	if returned != nil {
		p.returned[row.ID] = time.Now().Add(p.in.cfg.Lease)
	}
	signal(p.changed)
}

// room returns the number of rows that the next poll may take.
func (p *poller) room() int {
	if p.paused.Load() {
		return 0
	}
	return min(max(p.in.cfg.WorkAhead-p.count(), 0), takeAtOnce)
}

// worthAPoll reports whether there is room for enough rows. During a backlog, the poller would otherwise
// poll after each message.
func (p *poller) worthAPoll() bool { return p.room() >= min(p.in.cfg.WorkAhead/4, takeAtOnce) }

func (p *poller) count() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return len(p.held)
}

// read returns the message of a row, and its dead letter if it is a replay. If letter is nil, read loads it.
func (in *Inbox) read(ctx context.Context, row *stored.Row, letter *dlq.Letter) (msg *handler.Message, _ *dlq.Letter, err error) {
	msg, payload := row.Content.Message(), row.Content.Payload()
	if row.LetterID == 0 && !payload.Encoded {
		return msg, nil, nil
	}
	ctx, cancel := context.WithTimeout(ctx, in.cfg.StatementTimeout)
	defer cancel()
	if row.LetterID == 0 {
		msg.Payload, err = payload.Decode(ctx, in.cfg.Codec)
		return msg, nil, err
	}
	if letter == nil {
		letter, err = in.load(ctx, row.LetterID)
	}
	switch {
	case err != nil:
		return nil, nil, err
	case !letter.RedactedAt.IsZero():
		return nil, nil, fmt.Errorf("%w: the payload of dead letter %d was deleted", errUnreadable, row.LetterID)
	case letter.ConsumerID != dedup.ConsumerID(in.consumer):
		return nil, nil, fmt.Errorf("%w: dead letter %d is another consumer's", errUnreadable, row.LetterID)
	}
	return letter.Message, letter, nil
}

// putOffUnreadable postpones a row that cannot be read, and writes the cause into it. However often that
// happens, the message does not become a dead letter.
func (in *Inbox) putOffUnreadable(ctx context.Context, row *stored.Row, cause error) {
	delay := stored.Delay{For: time.Second, Attempts: row.Attempts, Since: time.Now().Add(-row.Failing), Errors: dlq.Chain(cause)}

	// The tallies count the failed attempts for each retry rule. They are stored as the last of the row's
	// errors, which this write replaces. So they are written again, if they are well-formed.
	if policy.IsTallies(row.Tallies) {
		delay.Tallies = row.Tallies
	}
	if needsOperator(cause) {
		delay.For = unreadableDelay
		if row.LetterID != 0 { // a job of package repair recognises a failing replay by its attempts
			delay.Attempts = max(delay.Attempts, 1)
		}
		in.log().ErrorContext(ctx, "stored message cannot be read: postponed", slog.Int64("seq", row.Seq), slog.Any("error", cause))
	}

	// A row that was in a line returns to it, so that the later messages of its key go on waiting. With Tried,
	// the row gets no turn until its delay is over. The other fields keep the row's history.
	if row.Line.Valid {
		place := &result.Place{Line: row.Line.String, Tried: true, RefusedFor: row.RefusedFor, Suspect: row.Suspect || row.Abandoned}
		in.warnOfLease(ctx, in.rows.Join(context.WithoutCancel(ctx), in.watched, row, place, delay))
		return
	}
	in.warnOfLease(ctx, in.rows.PutOff(context.WithoutCancel(ctx), in.watched, row, delay))
}

// needsOperator reports whether a row stays unreadable until an operator acts.
// An unavailable database or key service recovers without one.
func needsOperator(cause error) bool {
	undecodable := errors.Is(cause, handler.ErrCodec) && !msgrow.IsAway(cause)
	return undecodable || errors.Is(cause, errUnreadable) || errors.Is(cause, dlq.ErrNotFound)
}
