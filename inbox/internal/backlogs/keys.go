package backlogs

import (
	"maps"
	"sync"
	"sync/atomic"
	"time"

	"github.com/semel-go/semel/internal/tables/stored"
)

const (
	// The poller regularly reads the first row of each known key. The time between two reads is readEvery, plus
	// readPerKey for each key.
	readEvery, readPerKey = 100 * time.Millisecond, 100 * time.Microsecond

	// Only one in throttledReadEvery reads includes the keys of throttled backlogs.
	throttledReadEvery = 100

	// progressTTL is how long a backlog counts as progressing after a message has left it.
	progressTTL = time.Second

	// New deliveries of a key wait in memory while a row of that key runs ahead of them. Afterwards they
	// get storeTimeFactor times that wait to be stored, before the next row may go first: see
	// [waitingKeys.NoteRowWentFirst]. They get at most maxStoreTime, because a trial may have hung for
	// much longer.
	storeTimeFactor, maxStoreTime = 3, time.Second

	// recoveryTime is how long a key does not count as healthy after it has left its backlog.
	recoveryTime = time.Minute
)

// waitingKeys is this process's view of the message keys that have rows in a backlog. It tells the engine
// which messages would roll a batch back, and whether a backlog is progressing. The view is read from the
// table, so it includes the work of other processes. It may be incomplete or stale, because only a claim
// decides the order.
//
// A backlog is progressing while messages are leaving it. A key is healthy if its messages are handled
// without entering a backlog. Deliveries that wait in memory can fill their source, which also delays
// healthy keys. So [Backpressure] suspends such waits for longer if a healthy key is known.
//
// Keys are given as their stored hashes. It is safe for concurrent use.
type waitingKeys struct {
	// count is the size of waiting. A consumer without backlogs reads nothing else, see [waitingKeys.IsEmpty].
	count atomic.Int64

	// added has capacity 1. See [waitingKeys.Added].
	added chan struct{}

	mu      sync.Mutex // guards the fields below, and each key
	waiting map[int64]*key

	// left has the keys that have left their backlogs within recoveryTime.
	left map[int64]time.Time

	// lastProgress has, for each progressing backlog, the time of the last read that showed progress.
	lastProgress map[string]time.Time

	// healthy is the latest key whose message was handled outside the backlogs, if hasHealthy is set.
	healthy    int64
	hasHealthy bool
}

// key is a message key that has rows in a backlog. A row is a stored message, and its seq is its place in the
// order of the key.
type key struct {
	backlog string

	// first is the seq of the key's first row at the last read, or 0 before that read.
	first int64

	// addedDuringRead reports that [waitingKeys.Add] has noted the key again since the latest read began. That read may miss
	// the new row, so it must not remove the key. A key that was unknown needs no flag: the read omits it.
	addedDuringRead bool

	// isTaken reports that the poller of this process holds a row of the key.
	isTaken bool

	// storeUntil is the time until which the key's deliveries go before its rows. See
	// [waitingKeys.NoteRowWentFirst].
	storeUntil time.Time
}

// keyState describes one key. It is zero for a key that is not known to wait in a backlog.
type keyState struct {
	Backlog string

	// IsProgressing reports that a message of any key has just left that backlog.
	IsProgressing bool

	// RowGoesFirst reports that the poller of this process holds a row of the key, and that this row
	// goes before the key's deliveries. See [waitingKeys.NoteRowWentFirst].
	RowGoesFirst bool
}

// newWaitingKeys returns a view without keys.
func newWaitingKeys() *waitingKeys {
	return &waitingKeys{
		added:   make(chan struct{}, 1),
		waiting: make(map[int64]*key), left: make(map[int64]time.Time), lastProgress: make(map[string]time.Time),
	}
}

// IsEmpty reports whether no key is known. It takes no lock.
func (ks *waitingKeys) IsEmpty() bool { return ks.count.Load() == 0 }

// Added receives after [waitingKeys.Add] has added a key.
func (ks *waitingKeys) Added() <-chan struct{} { return ks.added }

// Add notes that a message of the key is in a backlog. Beyond maxKnown keys it does nothing.
func (ks *waitingKeys) Add(hash int64, backlog string) {
	ks.mu.Lock()
	defer ks.mu.Unlock()
	if k := ks.waiting[hash]; k != nil {
		k.backlog, k.addedDuringRead = backlog, true
		return
	}

	// The healthy key no longer counts if it is this key, or if it was handled before any of the waiting
	// keys entered a backlog.
	ks.hasHealthy = ks.hasHealthy && ks.healthy != hash && len(ks.waiting) > 0
	if len(ks.waiting) == maxKnown {
		return
	}
	ks.waiting[hash] = &key{backlog: backlog}
	ks.count.Add(1)
	select {
	case ks.added <- struct{}{}:
	default:
	}
}

// State returns the state of a key, and whether it is known to wait in a backlog.
func (ks *waitingKeys) State(hash int64) (_ keyState, waits bool) {
	ks.mu.Lock()
	defer ks.mu.Unlock()
	k := ks.waiting[hash]
	if k == nil {
		return keyState{}, false
	}
	return keyState{Backlog: k.backlog, IsProgressing: ks.isRecent(ks.lastProgress[k.backlog]), RowGoesFirst: k.isTaken && !time.Now().Before(k.storeUntil)}, true
}

// isRecent reports whether progress that was seen at this time still counts. It allows for the interval
// between two reads, because only the next read can show further progress.
func (ks *waitingKeys) isRecent(progress time.Time) bool {
	return time.Since(progress) < progressTTL+ks.ReadDelay()
}

// SetTaken notes whether the poller holds a row of the key.
func (ks *waitingKeys) SetTaken(hash int64, isTaken bool) {
	ks.mu.Lock()
	defer ks.mu.Unlock()
	if k := ks.waiting[hash]; k != nil {
		k.isTaken = isTaken
	}
}

// NoteRowWentFirst records that a row has run ahead of the deliveries of its key, and has delayed them by
// took. The deliveries then get some time to be stored before the next row may go first. Otherwise a
// series of slow rows would let only a few deliveries through, and the rest would stay unacknowledged
// until their source stops.
func (ks *waitingKeys) NoteRowWentFirst(hash int64, took time.Duration) {
	ks.mu.Lock()
	defer ks.mu.Unlock()
	if k := ks.waiting[hash]; k != nil {
		k.storeUntil = time.Now().Add(min(storeTimeFactor*took, maxStoreTime))
	}
}

// NoteHandled notes that a delivery has ended without a wait in the inbox.
func (ks *waitingKeys) NoteHandled(hash int64) {
	ks.mu.Lock()
	defer ks.mu.Unlock()
	if _, hasLeft := ks.left[hash]; !hasLeft && ks.waiting[hash] == nil {
		ks.healthy, ks.hasHealthy = hash, true
	}
}

// HasHealthy reports whether the consumer has handled a key that the present backlogs do not affect.
func (ks *waitingKeys) HasHealthy() bool {
	ks.mu.Lock()
	defer ks.mu.Unlock()
	return ks.hasHealthy
}

// ReadDelay returns the time between two reads. It grows with the keys, so that the reads stay cheap.
func (ks *waitingKeys) ReadDelay() time.Duration {
	return readEvery + time.Duration(ks.count.Load())*readPerKey
}

// BeginRead returns the keys whose first rows the poller must read, without those of the omitted backlogs. Only one
// goroutine may call it and [waitingKeys.EndRead].
func (ks *waitingKeys) BeginRead(omitted map[string]bool) (hashes []int64) {
	ks.mu.Lock()
	defer ks.mu.Unlock()
	for hash, k := range ks.waiting {
		if !omitted[k.backlog] {
			k.addedDuringRead = false
			hashes = append(hashes, hash)
		}
	}
	return hashes
}

// EndRead notes the result of a read. first has the first row of each key that still waits.
func (ks *waitingKeys) EndRead(hashes []int64, first map[int64]stored.FirstRow) {
	ks.mu.Lock()
	defer ks.mu.Unlock()
	now := time.Now()
	maps.DeleteFunc(ks.lastProgress, func(_ string, at time.Time) bool { return !ks.isRecent(at) })
	maps.DeleteFunc(ks.left, func(_ int64, at time.Time) bool { return now.Sub(at) > recoveryTime })
	for _, hash := range hashes {
		k := ks.waiting[hash]
		row, waits := first[hash]
		// The claim of an ordered message does not tell whether the earlier row waits for a retry or in a backlog.
		if row.Backlog != "" && k.backlog == retryBacklogOf(hash) {
			k.backlog = row.Backlog
		}
		// The backlog has progressed if the key's first row of the last read has left.
		if !waits || k.first != 0 && row.Seq != k.first {
			ks.lastProgress[k.backlog] = now
		}
		k.first = row.Seq
		if !waits && !k.addedDuringRead {
			ks.remove(hash, now)
		}
	}
}

// remove forgets a key that has left its backlog. The caller holds mu.
func (ks *waitingKeys) remove(hash int64, now time.Time) {
	delete(ks.waiting, hash)
	delete(ks.lastProgress, retryBacklogOf(hash)) // a key that a dead letter blocks has left too, but that is not progress
	switch remaining := ks.count.Add(-1); {
	case remaining == 0: // the next outage may concern other keys
		clear(ks.left)
		clear(ks.lastProgress)
	case len(ks.left) < maxKnown:
		ks.left[hash] = now
	}
}
