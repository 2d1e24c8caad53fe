package backlogs

import (
	"cmp"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/semel-go/semel/breaker"
	"github.com/semel-go/semel/internal/provider/request"
	"github.com/semel-go/semel/internal/tables/stored"
)

const (
	// maxKnown limits the backlogs and keys that are kept in memory. The poller's searches find the others
	// later.
	maxKnown = 10_000

	// retryDelay is the wait before a backlog's next fetch, if the statement of its last fetch has failed.
	retryDelay = time.Second
)

// scheduler decides from which backlogs the poller may take messages, and how many. It does no I/O, and is
// safe for concurrent use.
//
// A [backlog] is paused while its breaker
// backs off. Afterwards the poller leases some of its messages with each fetch. If the
// breaker rejects one of them again, that message returns to its place and the backlog is paused again.
//
// While the breaker is open, a fetch is a trial: it takes one message, to test the dependency.
type scheduler struct {
	// maxPerBacklog and maxTotal limit the messages that the poller holds from one backlog, and from all backlogs
	// together. This leaves capacity for other stored messages.
	maxPerBacklog, maxTotal int

	// maxTrials bounds the open breakers that are tested at once, because each trial may hang until its timeout.
	maxTrials int

	// wake signals the poller when a breaker at its concurrency limit has a free seat again.
	wake chan<- struct{}

	// changed has capacity 1, and signals [Tracker.Invite].
	changed chan struct{}

	// created approximates the start of this process: see [scheduler.IsLeftOver].
	created time.Time

	mu     sync.Mutex // guards the fields below, and each backlog
	byName map[string]*backlog
	taken  int // taken counts the messages that the poller holds from all backlogs.

	// keysToCheck has the hashes of keys whose first stored message may be waiting for a predecessor that
	// has left. The poller makes such a message ready with its next fetches.
	keysToCheck map[int64]bool
}

// newScheduler returns a scheduler without backlogs. The poller may hold one more message of a backlog than
// there are workers, so that the next one is available as soon as a worker is free.
func newScheduler(workers, workAhead int, wake chan<- struct{}) *scheduler {
	return &scheduler{
		maxPerBacklog: workers + 1, maxTotal: max(workAhead/2, 1), maxTrials: max(workers/2, 1), wake: wake, created: time.Now(),
		byName: make(map[string]*backlog), keysToCheck: make(map[int64]bool), changed: make(chan struct{}, 1),
	}
}

// Add notes backlogs that the poller has found in the table, such as those of other processes.
func (s *scheduler) Add(names ...string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, name := range names {
		if s.byName[name] == nil {
			s.named(name).isUntested = true
		}
	}
}

// Join records that a breaker has rejected a message, which is now stored at p.
func (s *scheduler) Join(p *stored.Place) {
	s.mu.Lock()
	defer s.mu.Unlock()
	bl := s.named(p.Backlog)
	bl.noteChange()
	// Breakers of the same name get numbered backlogs: see [scheduler.Name]. If this backlog belongs to another
	// breaker, the message moves to a higher number after its next fetch. All further breakers share the
	// last number.
	if bl.belongsToOther(p.Breaker) && !isLastName(bl.name) {
		return
	}
	bl.breaker, bl.lastJoin, bl.isOpen = p.Breaker, time.Now(), bl.isOpen || p.Breaker.State() != breaker.Closed
	bl.wasRateLimited, bl.isUntested = p.RetryIn <= 0 && p.Full == nil, false
	if p.Full != nil {
		bl.seats = p.Full
	}
	bl.quota = cmp.Or(p.Quota, bl.quota)
	s.noteChangeOf(bl)
	if p.RetryIn > 0 && bl.pausedUntil.IsZero() { // otherwise steady arrivals could postpone the fetch for ever
		bl.pausedUntil = time.Now().Add(p.RetryIn)
	}
}

// named returns the backlog of that name, or a new one. If maxKnown backlogs are known, it does not keep the new
// one. The caller holds mu.
func (s *scheduler) named(name string) *backlog {
	bl := s.byName[name]
	if bl == nil {
		bl = &backlog{name: name}
		if len(s.byName) < maxKnown {
			s.byName[name] = bl
		}
	}
	return bl
}

// BeginFetches returns the fetches that are due, for at most room messages, and the keys of
// [scheduler.CheckKeyLater]. Only one goroutine may call it and [scheduler.EndFetches].
func (s *scheduler) BeginFetches(room int) (fetches []stored.Fetch, keys []int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := time.Now()
	room = min(room, s.maxTotal-s.taken)
	due := s.due(now)
	due = due[:min(len(due), room)]
	for _, bl := range due {
		if limit := min(s.capacityOf(bl), room/len(due)); limit > 0 { // a request may just have taken the last seat
			fetches = append(fetches, bl.beginFetch(limit, now))
		}
	}
	keys = slices.Collect(maps.Keys(s.keysToCheck))
	clear(s.keysToCheck)
	return fetches, keys
}

// due returns the backlogs from which the poller may fetch now, least recently served first. The caller holds mu.
func (s *scheduler) due(now time.Time) (due []*backlog) {
	var unpaused []*backlog
	for _, bl := range s.byName {
		if bl.isOpen && bl.breaker.State() == breaker.Closed { // the dependency has recovered, so the pause ends
			bl.isOpen, bl.pausedUntil = false, time.Time{}
		}
		if s.capacityOf(bl) > 0 && bl.pauseLeft(now) <= 0 {
			unpaused = append(unpaused, bl)
		}
		s.noteChangeOf(bl) // a seat may have become free, or the pause may have ended
	}
	slices.SortFunc(unpaused, func(a, b *backlog) int { return a.lastFetch.Compare(b.lastFetch) })
	trials := s.trialsLeft()
	for _, bl := range unpaused {
		switch {
		case !bl.needsTrial():
			due = append(due, bl)
		case trials > 0:
			due, trials = append(due, bl), trials-1
		}
	}
	return due
}

// EndFetches records the results of fetches. The caller must call [scheduler.Release] for each message that
// they took.
func (s *scheduler) EndFetches(fetches []stored.Fetch) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, fetch := range fetches {
		bl, found := s.byName[fetch.Backlog], fetch.Result
		bl.hasOneRunnable = found.HasOneRunnable
		bl.taken += found.Taken
		s.taken += found.Taken
		s.noteChangeOf(bl)
		switch {
		case bl.changedDuringFetch, found.Taken > 0: // the backlog may have more messages, so its next fetch is due now
			bl.emptyUntil = time.Time{}
		case found.Exists, bl.taken > 0:
			bl.emptyUntil = time.Now().Add(found.NextDueIn)
		default:
			delete(s.byName, bl.name)
		}
	}
}

// Release notes that the poller no longer holds a message of a fetch. It reports whether a poll is useful now,
// which it is not if the backlog must first be invited.
func (s *scheduler) Release(name string) (needsPoll bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	bl := s.byName[name]
	bl.taken--
	s.taken--
	bl.isUntested = false
	bl.noteChange()
	s.noteChangeOf(bl)
	return !bl.awaitsInvitation() || s.taken == s.maxTotal-1 // other backlogs may have waited for that room
}

// CheckKeyLater adds a key to keysToCheck, after one of its messages has left a backlog or has begun to wait
// behind another.
func (s *scheduler) CheckKeyLater(hash int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.keysToCheck) < maxKnown {
		s.keysToCheck[hash] = true
	}
}

// NextFetchIn returns the time until the next fetch is due, but at most longest.
func (s *scheduler) NextFetchIn(longest time.Duration) time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	now, mayTry := time.Now(), s.trialsLeft() > 0
	for _, bl := range s.byName {
		if s.capacityOf(bl) > 0 && (mayTry || !bl.needsTrial()) {
			longest = min(longest, bl.pauseLeft(now))
		}
	}
	return longest
}

// IsHeld reports whether this process's breaker has paused the backlog, or throttles it.
func (s *scheduler) IsHeld(name string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	bl := s.byName[name]
	return bl != nil && (bl.isThrottled() || time.Now().Before(bl.pausedUntil))
}

// Throttled returns the names of the backlogs that this process's breakers throttle.
func (s *scheduler) Throttled() map[string]bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	names := make(map[string]bool)
	for name, bl := range s.byName {
		if bl.isThrottled() {
			names[name] = true
		}
	}
	return names
}

// MayHang reports whether the backlog's breaker is open after a timeout, so that its next trial may hang too.
func (s *scheduler) MayHang(name string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	bl := s.byName[name]
	return bl != nil && bl.isOpen && isTimeout(bl.breaker.Cause())
}

func isTimeout(err error) bool {
	const gatewayTimeout = 504
	var timeout interface{ Timeout() bool }
	return errors.As(err, &timeout) && timeout.Timeout() || request.Status(err) == gatewayTimeout
}

// IsLeftOver reports whether a message that joined its backlog at the given time predates this process, and
// is the backlog's only runnable message.
func (s *scheduler) IsLeftOver(name string, joined time.Time) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	bl := s.byName[name]
	return bl != nil && bl.hasOneRunnable && joined.Before(s.created)
}

// IsEmpty reports whether no backlog is known.
func (s *scheduler) IsEmpty() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.byName) == 0
}

// capacityOf returns how many more messages of bl may be taken. The caller holds mu.
func (s *scheduler) capacityOf(bl *backlog) int {
	if bl.quota != nil {
		return min(s.roomOf(bl), bl.invited)
	}
	return s.roomOf(bl)
}

// roomOf is capacityOf without regard to MaxRate.
func (s *scheduler) roomOf(bl *backlog) int {
	limit := s.maxPerBacklog
	if bl.needsTrial() {
		limit = 1
	}
	room := min(limit-bl.taken, s.maxTotal-s.taken)
	if bl.seats != nil { // a leased message may not have taken its seat yet
		room = min(room, bl.seats.Size()-bl.taken, bl.seats.Free(s.wake))
	}
	return room
}

// trialsLeft returns how many more open breakers may be tested now. The caller holds mu.
func (s *scheduler) trialsLeft() int {
	left := s.maxTrials
	for _, bl := range s.byName {
		if bl.needsTrial() && bl.taken > 0 {
			left--
		}
	}
	return left
}
