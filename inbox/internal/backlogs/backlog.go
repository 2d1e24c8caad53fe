package backlogs

import (
	"time"

	"github.com/semel-go/semel/breaker"
	"github.com/semel-go/semel/internal/provider/request"
	"github.com/semel-go/semel/internal/tables/stored"
)

// backlog is this process's view of the stored messages that wait for one breaker. The [scheduler] guards
// it.
type backlog struct {
	name string

	// breaker has rejected the backlog's messages in this process, or is nil. lastJoin is the time of its
	// latest rejection. isOpen is set if it was open at a rejection, and cleared when it is found closed.
	breaker  *breaker.Breaker
	lastJoin time.Time
	isOpen   bool

	// isUntested reports that the backlog was found in the table, and none of its messages has run here.
	// Another process's breaker may be open, so the first fetch is a trial.
	isUntested bool

	// seats is nil until the breaker's concurrency limit has rejected a message.
	seats request.Cap

	// quota is nil until a message has joined because of MaxRate. The next fetch then takes only the invited
	// messages, and the backlog asks for more at askAt: see [Tracker.Invite].
	quota   *request.Quota
	invited int
	askAt   time.Time

	// pausedUntil is the end of the breaker's backoff. Each fetch clears it.
	pausedUntil time.Time

	// emptyUntil is the time before which a fetch would find no runnable message. [backlog.noteChange] clears
	// it.
	emptyUntil time.Time

	// changedDuringFetch reports that a message has joined or been released since the latest fetch began. The
	// result of that fetch may then be out of date.
	changedDuringFetch bool

	// wasRateLimited reports that the latest message joined although the breaker is accepting requests,
	// as when a rate limit applies to that message alone. The next fetch may then prefer untried messages.
	// Each fetch clears it.
	wasRateLimited bool

	// hasOneRunnable is [stored.BacklogState.HasOneRunnable] of the last fetch.
	hasOneRunnable bool

	lastFetch time.Time

	// taken counts the backlog's messages that the poller holds. trials counts the fetches that were trials,
	// and drives the rotation in [backlog.beginFetch].
	taken, trials int
}

// beginFetch returns the next fetch of bl, and chooses the messages that it prefers.
//
// While the breaker is open, the trials rotate between the oldest untried message, the newest one and a
// tried one. With only tried messages, a poison message could keep the breaker open. With only untried ones,
// each trial would begin another call, whose idempotency key may expire during the outage.
func (bl *backlog) beginFetch(limit int, now time.Time) stored.Fetch {
	fetch := stored.Fetch{Backlog: bl.name, Limit: limit, IsTrial: bl.needsTrial()}
	switch {
	case bl.needsTrial():
		rotation := [...]stored.Preference{stored.PreferOldestUntried, stored.PreferNewestUntried, stored.PreferTried}
		fetch.Prefer = rotation[bl.trials%len(rotation)]
		bl.trials++
	case bl.wasRateLimited && bl.pausedUntil.IsZero():
		fetch.Prefer = stored.PreferOldestUntried
	}
	bl.wasRateLimited, bl.changedDuringFetch, bl.invited = false, false, 0
	bl.lastFetch, bl.pausedUntil, bl.emptyUntil = now, time.Time{}, now.Add(retryDelay)
	return fetch
}

// noteChange records that a message has joined the backlog or has been released, so a fetch may find one.
func (bl *backlog) noteChange() { bl.emptyUntil, bl.changedDuringFetch = time.Time{}, true }

// isThrottled reports whether MaxConcurrent or MaxRate has rejected a message of the backlog. It then counts as
// throttled until it is empty.
func (bl *backlog) isThrottled() bool { return bl.seats != nil || bl.quota != nil }

func (bl *backlog) awaitsInvitation() bool { return bl.quota != nil && bl.invited == 0 }

func (bl *backlog) needsTrial() bool { return bl.isOpen || bl.isUntested }

// pauseLeft returns the time until the backlog's next fetch is due.
func (bl *backlog) pauseLeft(now time.Time) time.Duration {
	return max(bl.pausedUntil.Sub(now), bl.emptyUntil.Sub(now), 0)
}
