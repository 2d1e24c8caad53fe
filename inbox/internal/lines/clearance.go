package lines

import (
	"context"
	"hash/maphash"
	"sync"
	"time"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox/internal/result"
	"github.com/semel-go/semel/internal/postgres/durable"
)

// Each claim of a delivery looks for an earlier message of its key in a line, and nearly always finds none.
// During a backlog, one read of the inbox replaces that check for the deliveries that wait in memory. It
// "clears" a delivery if all of this holds:
//
//  1. The delivery had arrived before the read began.
//  2. The read has found no row with a key, in a line or not.
//  3. Since the read began, each attempt of the delivery's key in this process has committed its handler's
//     work. Any other result is a "doubt".
//  4. The claim reaches the server that has answered the read. Package attempt sees to that.
//
// No earlier message of the key can then be in a line. A source that keeps the order delivers all messages
// that are not acknowledged, also after a rebalance. So for an earlier message there are two cases.
//
// It was settled before the read began, by any process of any release. Its row, if it got one, was committed
// by then. The read has seen no row (2), so the message has left the inbox. A read of the lines alone would
// not do: another replica can move a stored retry into a line at any time, and this process is not told.
//
// Or it was not settled. Then it was not acknowledged when the delivery arrived (1), so this process has it
// too, ahead of the delivery in the lane of their key. It ends before the delivery claims, in one of four ways:
//
//   - Its handler commits here. It then has no row, and its record keeps every other process from storing it.
//   - It is stored here, or becomes a dead letter. Each is a doubt (3).
//   - It is a duplicate, which is a doubt too. This is how a process learns that the former owner of a lost
//     partition has put the message into a line.
//   - It goes back to its source, as after a COMMIT without an answer. The delivery goes back with it.
//
// A doubt follows its attempt, so a read that begins after the doubt sees the row. And a failover can bring
// back a row whose removal the read has seen, hence (4).
//
// A cleared delivery can pass a row that was stored after its arrival, and not by an earlier message of its
// source: a webhook, a timer, a replay, or the message of a replica that competes for an unordered queue.
// None of them comes before the delivery in any order.

const (
	// minBacklog is the number of deliveries that must have arrived after the one that sends a read. So there
	// is at most one read for so many deliveries, and none without a backlog.
	minBacklog = 32

	// readDelayFactor limits the load of the reads: the delay after one is this many times its duration. A read
	// is slow while an old snapshot keeps the index entries of deleted rows.
	readDelayFactor = 50

	// keyGroups bounds the memory for doubts. The keys of one group share their doubts, which only costs checks.
	keyGroups = 1024
)

// clearance decides which deliveries need no check for a line. It is safe for concurrent use.
type clearance struct {
	// hasNoKeys makes the read.
	hasNoKeys func(context.Context) (bool, durable.Server, error)
	seed      maphash.Seed

	mu      sync.Mutex // guards the fields below
	isEager bool       // isEager lets each delivery send a read. It is for tests.
	arrived uint64     // arrived is the number of the latest delivery. The first has 1.
	cleared int64      // cleared counts the attempts without a check.

	// latest is the latest read that has begun, and empty the latest that has found no row.
	latest, empty inboxRead
	isReading     bool
	nextRead      time.Time // nextRead is the earliest time for a further read.

	// doubts has, for each group of keys, the number of the latest read at the time of its last doubt.
	doubts [keyGroups]uint64
}

// inboxRead is one read of a [clearance].
type inboxRead struct {
	number  uint64 // number is 1 for the first read.
	arrived uint64 // arrived is the number of the last delivery before the read began.
	server  durable.Server
}

func newClearance(hasNoKeys func(context.Context) (bool, durable.Server, error)) *clearance {
	return &clearance{hasNoKeys: hasNoKeys, seed: maphash.MakeSeed()}
}

// Arrive returns the number of a new delivery.
func (c *clearance) Arrive() uint64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.arrived++
	return c.arrived
}

// Clear returns the server on which a delivery is cleared, or zero. It first makes a read, if one is due.
// The delivery must lead its lane.
func (c *clearance) Clear(ctx context.Context, delivery uint64, key []byte) durable.Server {
	if read, isDue := c.beginRead(delivery); isDue {
		began := time.Now()
		isEmpty, server, err := c.hasNoKeys(ctx)
		read.server = server
		c.endRead(read, isEmpty && err == nil, time.Since(began)) // the claim reports a failure of the database, if it lasts
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if delivery > c.empty.arrived || c.doubts[c.group(key)] >= c.empty.number {
		return durable.Server{}
	}
	c.cleared++
	return c.empty.server
}

// beginRead lets a delivery send a read if it has a backlog behind it, and has arrived after the latest read.
// One read runs at a time, so a slow one occupies only one worker.
func (c *clearance) beginRead(delivery uint64) (_ inboxRead, isDue bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.isReading || delivery <= c.latest.arrived {
		return inboxRead{}, false
	}
	if !c.isEager && (c.arrived-delivery < minBacklog || time.Now().Before(c.nextRead)) {
		return inboxRead{}, false
	}
	c.latest, c.isReading = inboxRead{number: c.latest.number + 1, arrived: c.arrived}, true
	return c.latest, true
}

func (c *clearance) endRead(read inboxRead, isEmpty bool, took time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.isReading, c.nextRead = false, time.Now().Add(readDelayFactor*took)
	if isEmpty {
		c.empty = read
	}
}

// Attempted notes the result of an attempt of a message with this key. That message must still hold its lane.
func (c *clearance) Attempted(key []byte, res result.Result) {
	isHandled := res.Outcome == handler.Processed || res.Outcome == handler.Superseded || res.Outcome == handler.Skipped
	if res.Kind == result.Committed && isHandled {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.doubts[c.group(key)] = c.latest.number
}

func (c *clearance) group(key []byte) uint64 { return maphash.Bytes(c.seed, key) % keyGroups }

// ReadWithoutBacklog lets each delivery send a read. It is for tests.
func (c *clearance) ReadWithoutBacklog() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.isEager = true
}

// Cleared returns the number of attempts that were cleared.
func (c *clearance) Cleared() int64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.cleared
}
