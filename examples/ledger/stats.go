package main

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"sync"
	"time"

	"github.com/semel-go/semel/examples/internal/example"
)

// statsEvery is the interval at which a child process reports its stats.
const statsEvery = 100 * time.Millisecond

// childStats is a child process's progress, printed as one JSON line.
type childStats struct {
	Process int
	Done    bool // the writer has finished

	// Writer only. Began is the start of the load and Took its duration so far.
	// Waiting counts unbooked postings. Busy is the average time that a
	// connection spent in transactions.
	Began                           time.Time
	Postings, Transactions, Waiting int64
	Took, Busy                      time.Duration

	// Relay only. Failed counts attempts that failed or could not reach the
	// broker. Contended counts shards and events lost to another relay.
	Failed, Contended int64
}

// printStats prints this process's stats periodically, and once more when ctx
// ends.
func printStats(ctx context.Context, out io.Writer, latest func() childStats) error {
	for ended := false; !ended; {
		ended = example.Wait(ctx, statsEvery) != nil
		n := latest()
		n.Process = os.Getpid()
		if err := json.NewEncoder(out).Encode(n); err != nil {
			return fmt.Errorf("print stats: %w", err)
		}
	}
	return nil
}

// collector keeps the latest stats of each process, including killed ones. It
// is safe for concurrent use.
type collector struct {
	mu     sync.Mutex // guards latest
	latest map[int]childStats
}

// addLine parses one output line of a process.
func (c *collector) addLine(line string) {
	var n childStats
	if json.Unmarshal([]byte(line), &n) != nil {
		return // a process that was killed in the middle of a line
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.latest == nil {
		c.latest = make(map[int]childStats)
	}
	c.latest[n.Process] = n
}

// sum adds up the stats of all processes.
func (c *collector) sum() (sum childStats) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, n := range c.latest {
		sum.Done = sum.Done || n.Done
		if !n.Began.IsZero() { // there is one writer
			sum.Began = n.Began
		}
		sum.Postings += n.Postings
		sum.Transactions += n.Transactions
		sum.Waiting += n.Waiting
		sum.Took += n.Took
		sum.Busy += n.Busy
		sum.Failed += n.Failed
		sum.Contended += n.Contended
	}
	return sum
}

// processes returns the PIDs that have reported, by role.
func (c *collector) processes() (writers, relays []int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for pid, n := range c.latest {
		if n.Began.IsZero() {
			relays = append(relays, pid)
		} else {
			writers = append(writers, pid)
		}
	}
	return writers, relays
}
