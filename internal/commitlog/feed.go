package commitlog

import "sync"

// The engine (package outbox/replication) reads commits from PostgreSQL's write-ahead log, and passes them
// to the relay, which publishes their events. If the queue between the two overflows or misses a commit,
// it drops everything. No event is lost, because the relay then reads the outbox table.
//
// The engine calls Open, Suspend, Resume, Add and Skip. The relay calls Restart, Intact and Take.

const (
	// MaxCommit limits the events of a commit in a feed. The table is the faster
	// source for a larger one.
	MaxCommit = 1000

	// maxQueued limits the events of a feed.
	maxQueued = 20_000
)

// Feed is a bounded queue of commits, in the order of the log. It is intact while
// it has received every commit since the last [Feed.Restart]. Otherwise it is empty.
//
// The engine never waits for the relay, so a slow relay retains no WAL. A Feed is
// safe for concurrent use.
type Feed struct {
	wake func()

	// mu guards the fields below.
	mu      sync.Mutex
	commits []Commit

	// queued counts the events in commits.
	queued int

	// current is set while the engine keeps up with the log. Only then can a restart make the feed intact.
	current bool

	// intact is set while the feed has received every commit since the last restart.
	intact bool

	// opened is set if the engine has connected since the last restart.
	opened bool
}

// NewFeed returns a feed that is not intact. It calls wake after each change by
// the engine. wake must not block.
func NewFeed(wake func()) *Feed { return &Feed{wake: wake} }

// Open reports that the engine receives every later commit on a new connection.
func (f *Feed) Open() {
	f.change(func() {
		f.discard()
		f.current, f.opened = true, true
	})
}

// Suspend reports that the engine lags or has no connection.
func (f *Feed) Suspend() {
	f.change(func() {
		f.discard()
		f.current = false
	})
}

// Resume reports that the engine has caught up.
func (f *Feed) Resume() { f.change(func() { f.current = true }) }

// Add appends the next commit of the log.
func (f *Feed) Add(c Commit) {
	f.change(func() {
		if !f.intact || f.queued+len(c.Events) > maxQueued {
			f.discard()
			return
		}
		f.commits = append(f.commits, c)
		f.queued += len(c.Events)
	})
}

// Skip reports a commit whose events the engine does not know.
func (f *Feed) Skip() { f.change(f.discard) }

// change calls do with mu held, and then wakes the relay.
func (f *Feed) change(do func()) {
	f.mu.Lock()
	do()
	f.mu.Unlock()
	f.wake()
}

func (f *Feed) discard() { f.commits, f.queued, f.intact = nil, 0, false }

// Restart empties the feed, and makes it intact unless it is suspended. It
// reports whether the engine has opened a connection since the last call.
func (f *Feed) Restart() (opened bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.discard()
	opened = f.opened
	f.opened = false
	f.intact = f.current
	return opened
}

// Intact reports whether the feed has received every commit since its restart.
func (f *Feed) Intact() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.intact
}

// Take removes the oldest commits until they have at least n events, and reports
// whether more are queued. It never splits a commit.
func (f *Feed) Take(n int) (commits []Commit, more bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	count, events := 0, 0
	for ; count < len(f.commits) && events < n; count++ {
		events += len(f.commits[count].Events)
	}
	commits, f.commits = f.commits[:count:count], f.commits[count:]
	f.queued -= events
	return commits, len(f.commits) > 0
}
