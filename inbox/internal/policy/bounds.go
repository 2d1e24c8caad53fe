package policy

import "time"

// Some failures are not the message's fault, so the engine repeats the message without using one of its
// attempts. These constants bound such free repeats, in case the message is the cause after all.
//
// A rerun is the repeat after a collision: a deadlock or a serialization failure. A stall is the repeat
// after an error that looks like an outage, although the probe finds the database available. A wait for
// another process's call counts as a stall too.
//
// Many decisions depend on the [Caller] that has brought the message. The message of a [Source] waits until an
// outage is over. A caller of Inbox.Process or Inbox.Store gets an error instead, through the action [GiveBack].
const (
	// MaxReruns is the number of collisions in a row that are free. One more is a failed attempt.
	MaxReruns = 20

	// When a message has stalled MaxStalls times, over at least MinStallAge, it uses one attempt.
	MaxStalls   = 20
	MinStallAge = 2 * time.Minute

	// If ManyStalled different messages stall and none is handled, the policy assumes a common cause.
	ManyStalled = 10

	// maxFreeTimeouts is the number of a message's timeouts that an outage can explain.
	maxFreeTimeouts = 20

	// MaxTooOld is how many messages in a row may become dead letters with the reason too_old. One more
	// halts the source.
	MaxTooOld = 100

	// MaxCrashes is the number of processes that may die while a message is in progress.
	// The message is then dead.
	MaxCrashes = 3

	// maxRelapses is the number of relapses that may be chance: a dependency can fail again
	// before a waiting message has its turn. See [Relapses].
	maxRelapses = 1

	// maxLimitWait is the sum of the waits that a provider's rate limit may ask of one message.
	maxLimitWait = 5 * time.Minute

	// othersDelay is the shortest delay for a message of an unknown type. Such a message is left to other
	// processes, which may have its handler. Jitter makes the delay up to twice as long.
	othersDelay = 5 * time.Second

	// replayTimeout is how long a replay is left to other processes. Two of those delays use it up, so
	// the replay has three attempts.
	replayTimeout = 2 * othersDelay

	// roomDelay is the longest delay between two attempts to store in a full inbox.
	roomDelay = 5 * time.Second
)
