package policy

import "time"

// The messages of a batch share one commit, so a larger batch is cheaper for each. But one failure
// undoes the whole batch, and its messages then run again alone. This file finds a size between those
// two costs, from the transactions that have ended.

const (
	// A batch's handlers are slow if together they take longer than slowHandlers, and slowShare times as
	// long as the rest of their transaction. A shared commit then saves little, and locks are held
	// longer.
	//
	// On a busy machine the claim and the commit are slow too, so that ratio is not reached. Handlers
	// are then slow above longestHandlers, which is half of the time after which a batch is undone.
	slowHandlers, longestHandlers = 250 * time.Millisecond, 500 * time.Millisecond
	slowShare                     = 10

	// The size grows after growAfter successful transactions. If even a batch of two fails, messages run
	// alone for a while. Their number doubles with each such failure, up to maxSingles.
	growAfter, maxSingles = 10, 12_800

	// Each step of growth adds one message, and one more for every stepsToHurry steps without a halving.
	stepsToHurry = 8

	// These are the bounds of [BatchSize.LockTimeout].
	minLockTimeout, maxLockTimeout = 10 * time.Millisecond, 250 * time.Millisecond
)

// Transaction describes an ended transaction of one or more messages.
type Transaction struct {
	Messages     int
	Began, Ended time.Time

	// Handlers is the time that its handlers took together.
	Handlers time.Duration

	// Started counts the handlers that began. It is set only for a batch.
	Started int

	// Undone reports that the batch was rolled back.
	Undone bool
}

// isSlowWith estimates from t whether the handlers would be slow in a batch of the given size.
func (t *Transaction) isSlowWith(messages int) bool {
	handlers := t.Handlers * time.Duration(messages) / time.Duration(t.Messages)
	engine := t.Ended.Sub(t.Began) - t.Handlers
	return handlers > longestHandlers || handlers > slowHandlers && handlers > slowShare*engine
}

// BatchSize adapts the size of batches: it halves after a failure and grows slowly.
//
// Growth counts transactions, and not messages. With one more message in every ten transactions, the way
// from n/2 back to n takes 5n of them, or fewer for a large n (see stepsToHurry). Any failure on that way
// halves the size again. So the larger a size is, the rarer failures must be to reach it. That is intended,
// because larger batches lose more by a failure, and save less by one more message.
type BatchSize struct {
	Size, Max int

	// halved is the time of the last halving. Batches that began earlier had the old size, so they are
	// ignored.
	halved time.Time

	// proven reports that a batch of more than half of Size has committed since the last halving.
	proven bool

	// slow is the time at which a slow batch ended. The size shrinks only if a batch that began later is
	// slow too, because a single pause of the machine delays all running batches.
	slow time.Time

	// usual is the moving average of the time of committed batches.
	usual time.Duration

	// successes counts the transactions since the last change.
	successes int

	// singles is the number of messages that must run alone before the next batch of two. It is 0 if
	// such batches have worked.
	singles int

	// steps counts the steps of growth since the last halving.
	steps int
}

// LockTimeout is how long a batch may wait for a lock. The holder is usually another batch, and
// to await its commit is cheaper than to run all messages again. A much longer wait is a deadlock.
func (b BatchSize) LockTimeout() time.Duration {
	return min(max(b.usual, minLockTimeout), maxLockTimeout)
}

// After returns the state after a transaction.
func (b BatchSize) After(t Transaction) BatchSize {
	switch {
	case t.Began.Before(b.halved):
		return b
	case t.Messages == 1 && b.Size > 1: // the single runs after an undone batch must not count as successes
		return b
	case t.Messages == 1:
		return b.grow(&t)
	case t.Undone:
		return b.shrink(b.sizeAfterFailure(&t), t.Ended)
	}
	b.proven = b.proven || t.Messages > b.Size/2
	took := t.Ended.Sub(t.Began)
	if b.usual == 0 {
		b.usual = took
	}
	b.usual += (took - b.usual) / 16 // each batch has the weight 1/16 in the moving average
	switch {
	case t.Began.Before(b.slow): // it ran beside the slow batch, so the same pause may have delayed both
	case !t.isSlowWith(t.Messages):
		b.slow = time.Time{}
		return b.grow(&t)
	case b.slow.IsZero(): // the first slow batch is only noted
		b.slow = t.Ended
	default:
		return b.shrink(b.Size/2, t.Ended)
	}
	return b
}

// sizeAfterFailure usually halves the size. If the handlers ran out of time, each further halving
// could waste a second of every worker. So the size drops at once to the number of handlers that fit into
// slowHandlers. For example, if 20 handlers took one second, 5 fit into 250 ms.
// A proven size only halves, because one hanging handler or a pause of the machine may be the cause.
func (b BatchSize) sizeAfterFailure(t *Transaction) int {
	if b.proven || t.Handlers <= longestHandlers {
		return b.Size / 2
	}
	return min(b.Size/2, int(time.Duration(t.Started)*slowHandlers/t.Handlers))
}

// shrink starts again with a smaller size. At the size 1, it doubles the number of messages that must run
// alone before the next batch.
func (b BatchSize) shrink(size int, now time.Time) BatchSize {
	next := BatchSize{Size: max(size, 1), Max: b.Max, halved: now, usual: b.usual / 2, singles: b.singles}
	if next.Size == 1 {
		next.singles = min(2*max(b.singles, growAfter), maxSingles)
	}
	return next
}

// grow counts a successful transaction, and raises the size after enough of them. It counts nothing if the
// handlers would be slow at the larger size.
func (b BatchSize) grow(t *Transaction) BatchSize {
	larger := min(b.Size+1+b.steps/stepsToHurry, b.Max)
	if larger == b.Size || t.isSlowWith(larger) {
		return b
	}
	b.successes++
	if b.successes < growAfter || b.Size == 1 && b.successes < b.singles {
		return b
	}
	if b.Size > 1 {
		b.singles = 0
	}
	b.Size, b.successes, b.steps = larger, 0, b.steps+1
	return b
}
