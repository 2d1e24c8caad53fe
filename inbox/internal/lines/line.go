package lines

import (
	"time"

	"github.com/semel-go/semel/breaker"
	"github.com/semel-go/semel/internal/provider/request"
	"github.com/semel-go/semel/internal/tables/stored"
)

// line is this process's view of the stored messages that wait for one breaker. The [scheduler] guards
// it.
type line struct {
	name string

	// breaker has rejected the line's messages in this process, or is nil. lastJoin is the time of its
	// latest rejection. isOpen is set if it was open at a rejection, and cleared when it is found closed.
	breaker  *breaker.Breaker
	lastJoin time.Time
	isOpen   bool

	// isUntested reports that the line was found in the table, and none of its messages has run here.
	// Another process's breaker may be open, so the first turn is a trial.
	isUntested bool

	// seats is nil until the breaker's concurrency limit has rejected a message.
	seats request.Cap

	// quota is nil until a message has joined because of MaxRate. The next turn then takes only the invited
	// messages, and the line asks for more at askAt: see [Tracker.Invite].
	quota   *request.Quota
	invited int
	askAt   time.Time

	// pausedUntil is the end of the breaker's backoff. Each turn clears it.
	pausedUntil time.Time

	// emptyUntil is the time before which a turn would find no runnable message. [line.noteChange] clears
	// it.
	emptyUntil time.Time

	// changedDuringTurn reports that a message has joined or been released since the latest turn began. The
	// result of that turn may then be out of date.
	changedDuringTurn bool

	// wasRateLimited reports that the latest message joined although the breaker is accepting requests,
	// as when a rate limit applies to that message alone. The next turn may then prefer untried messages.
	// Each turn clears it.
	wasRateLimited bool

	// hasOneRunnable is [stored.LineState.HasOneRunnable] of the last turn.
	hasOneRunnable bool

	lastTurn time.Time

	// taken counts the line's messages that the poller holds. trials counts the turns that were trials,
	// and drives the rotation in [line.beginTurn].
	taken, trials int
}

// beginTurn returns the next turn of l, and chooses the messages that it prefers.
//
// While the breaker is open, the trials rotate between the oldest untried message, the newest one and a
// tried one. With only tried messages, a poison message could keep the breaker open. With only untried ones,
// each trial would begin another call, whose idempotency key may expire during the outage.
func (l *line) beginTurn(limit int, now time.Time) stored.Turn {
	turn := stored.Turn{Line: l.name, Limit: limit, IsTrial: l.needsTrial()}
	switch {
	case l.needsTrial():
		rotation := [...]stored.Preference{stored.PreferOldestUntried, stored.PreferNewestUntried, stored.PreferTried}
		turn.Prefer = rotation[l.trials%len(rotation)]
		l.trials++
	case l.wasRateLimited && l.pausedUntil.IsZero():
		turn.Prefer = stored.PreferOldestUntried
	}
	l.wasRateLimited, l.changedDuringTurn, l.invited = false, false, 0
	l.lastTurn, l.pausedUntil, l.emptyUntil = now, time.Time{}, now.Add(retryDelay)
	return turn
}

// noteChange records that a message has joined the line or has been released, so a turn may find one.
func (l *line) noteChange() { l.emptyUntil, l.changedDuringTurn = time.Time{}, true }

// isThrottled reports whether MaxConcurrent or MaxRate has rejected a message of the line. It then counts as
// throttled until it is empty.
func (l *line) isThrottled() bool { return l.seats != nil || l.quota != nil }

func (l *line) awaitsInvitation() bool { return l.quota != nil && l.invited == 0 }

func (l *line) needsTrial() bool { return l.isOpen || l.isUntested }

// pauseLeft returns the time until the line's next turn is due.
func (l *line) pauseLeft(now time.Time) time.Duration {
	return max(l.pausedUntil.Sub(now), l.emptyUntil.Sub(now), 0)
}
