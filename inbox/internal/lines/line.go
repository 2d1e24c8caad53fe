package lines

import (
	"time"

	"github.com/semel-go/semel/breaker"
	"github.com/semel-go/semel/inbox/internal/stored"
	"github.com/semel-go/semel/internal/provider/request"
)

// line is this process's view of one line.
type line struct {
	name string

	// breaker is the one that has held the line's messages in this process, or nil. joined is the time at which
	// it held the latest. isOpen is set if the breaker was open at such a time, until it is seen closed.
	breaker  *breaker.Breaker
	lastJoin time.Time
	isOpen   bool

	// isUntested reports that the line was found in the table, and none of its messages has run here.
	// Another process's breaker may be open, so the first turn is a trial.
	isUntested bool

	// slots is set once the breaker's cap on concurrent requests has held a message.
	slots request.Cap

	// pausedUntil is the end of the wait that the breaker has asked for. Each turn resets it.
	pausedUntil time.Time

	// emptyUntil is the time until which a turn would find no message. Each change resets it.
	emptyUntil time.Time

	// changedDuringTurn reports that a message has joined or been released since the latest turn began. The
	// result of that turn may then be out of date.
	changedDuringTurn bool

	// refused reports that the latest message has joined although the breaker holds nothing back, as when a
	// rate limit refuses only that message. The next turn may then prefer untried messages. Each turn resets it.
	wasRateLimited bool

	// hasOneRunnable is [stored.LineState.HasOneRunnable] of the last turn.
	hasOneRunnable bool

	lastTurn time.Time

	// taken counts the line's messages that the poller holds. trials counts the turns that were trials, see
	// [line.beginTurn].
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
	l.wasRateLimited, l.changedDuringTurn = false, false
	l.lastTurn, l.pausedUntil, l.emptyUntil = now, time.Time{}, now.Add(retryDelay)
	return turn
}

// noteChange records that a message has joined the line or has been released, so a turn may find one.
func (l *line) noteChange() { l.emptyUntil, l.changedDuringTurn = time.Time{}, true }

func (l *line) needsTrial() bool { return l.isOpen || l.isUntested }

// wait returns the time for which the line must still rest before its next turn.
func (l *line) pauseLeft(now time.Time) time.Duration {
	return max(l.pausedUntil.Sub(now), l.emptyUntil.Sub(now), 0)
}
