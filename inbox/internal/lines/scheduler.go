package lines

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
	// maxKnown limits the lines and keys that are kept in memory. The poller's searches find the others
	// later.
	maxKnown = 10_000

	// retryDelay is the wait before a line's next turn, if the statement of its last turn has failed.
	retryDelay = time.Second
)

// scheduler decides from which lines the poller may take messages, and how many. It does no I/O, and is
// safe for concurrent use.
//
// A [line] is the queue of stored messages that wait for one breaker. It is paused while that breaker
// backs off. Afterwards it gets turns, in each of which the poller leases some of its messages. If the
// breaker rejects one of them again, that message returns to its place and the line is paused again.
//
// While the breaker is open, a turn is a trial: it takes one message, to test the dependency.
type scheduler struct {
	// maxPerLine and maxTotal limit the messages that the poller holds from one line, and from all lines
	// together. This leaves capacity for other stored messages.
	maxPerLine, maxTotal int

	// maxTrials bounds the open breakers that are tested at once, because each trial may hang until its timeout.
	maxTrials int

	// wake signals the poller when a breaker at its concurrency limit has a free seat again.
	wake chan<- struct{}

	// changed has capacity 1, and signals [Tracker.Invite].
	changed chan struct{}

	// created approximates the start of this process: see [scheduler.IsLeftOver].
	created time.Time

	mu     sync.Mutex // guards the fields below, and each line
	byName map[string]*line
	taken  int // taken counts the messages that the poller holds from all lines.

	// keysToCheck has the hashes of keys whose first stored message may be waiting for a predecessor that
	// has left. The poller makes such a message ready when it takes the next turns.
	keysToCheck map[int64]bool
}

// newScheduler returns a scheduler without lines. The poller may hold one more message of a line than
// there are workers, so that the next one is available as soon as a worker is free.
func newScheduler(workers, workAhead int, wake chan<- struct{}) *scheduler {
	return &scheduler{
		maxPerLine: workers + 1, maxTotal: max(workAhead/2, 1), maxTrials: max(workers/2, 1), wake: wake, created: time.Now(),
		byName: make(map[string]*line), keysToCheck: make(map[int64]bool), changed: make(chan struct{}, 1),
	}
}

// Add notes lines that the poller has found in the table, such as those of other processes.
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
	l := s.named(p.Line)
	l.noteChange()
	// Breakers of the same name get numbered lines: see [scheduler.Name]. If this line belongs to another
	// breaker, the message moves to a higher number after its next turn. All further breakers share the
	// last number.
	if l.belongsToOther(p.Breaker) && !isLastName(l.name) {
		return
	}
	l.breaker, l.lastJoin, l.isOpen = p.Breaker, time.Now(), l.isOpen || p.Breaker.State() != breaker.Closed
	l.wasRateLimited, l.isUntested = p.RetryIn <= 0 && p.Full == nil, false
	if p.Full != nil {
		l.seats = p.Full
	}
	l.quota = cmp.Or(p.Quota, l.quota)
	s.noteChangeOf(l)
	if p.RetryIn > 0 && l.pausedUntil.IsZero() { // otherwise steady arrivals could postpone the turn for ever
		l.pausedUntil = time.Now().Add(p.RetryIn)
	}
}

// named returns the line of that name, or a new one. If maxKnown lines are known, it does not keep the new
// one. The caller holds mu.
func (s *scheduler) named(name string) *line {
	l := s.byName[name]
	if l == nil {
		l = &line{name: name}
		if len(s.byName) < maxKnown {
			s.byName[name] = l
		}
	}
	return l
}

// BeginTurns returns the turns that are due, for at most room messages, and the keys of [scheduler.CheckKeyLater].
// Only one goroutine may call it and [scheduler.EndTurns].
func (s *scheduler) BeginTurns(room int) (turns []stored.Turn, keys []int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := time.Now()
	room = min(room, s.maxTotal-s.taken)
	due := s.due(now)
	due = due[:min(len(due), room)]
	for _, l := range due {
		if limit := min(s.capacityOf(l), room/len(due)); limit > 0 { // a request may just have taken the last seat
			turns = append(turns, l.beginTurn(limit, now))
		}
	}
	keys = slices.Collect(maps.Keys(s.keysToCheck))
	clear(s.keysToCheck)
	return turns, keys
}

// due returns the lines that may have a turn now, least recently served first. The caller holds mu.
func (s *scheduler) due(now time.Time) (due []*line) {
	var unpaused []*line
	for _, l := range s.byName {
		if l.isOpen && l.breaker.State() == breaker.Closed { // the dependency has recovered, so the pause ends
			l.isOpen, l.pausedUntil = false, time.Time{}
		}
		if s.capacityOf(l) > 0 && l.pauseLeft(now) <= 0 {
			unpaused = append(unpaused, l)
		}
		s.noteChangeOf(l) // a seat may have become free, or the pause may have ended
	}
	slices.SortFunc(unpaused, func(a, b *line) int { return a.lastTurn.Compare(b.lastTurn) })
	trials := s.trialsLeft()
	for _, l := range unpaused {
		switch {
		case !l.needsTrial():
			due = append(due, l)
		case trials > 0:
			due, trials = append(due, l), trials-1
		}
	}
	return due
}

// EndTurns records the results of turns. The caller must call [scheduler.Release] for each message that
// they took.
func (s *scheduler) EndTurns(turns []stored.Turn) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, turn := range turns {
		l, found := s.byName[turn.Line], turn.Result
		l.hasOneRunnable = found.HasOneRunnable
		l.taken += found.Taken
		s.taken += found.Taken
		s.noteChangeOf(l)
		switch {
		case l.changedDuringTurn, found.Taken > 0: // the line may have more messages, so its next turn is due now
			l.emptyUntil = time.Time{}
		case found.Exists, l.taken > 0:
			l.emptyUntil = time.Now().Add(found.NextDueIn)
		default:
			delete(s.byName, l.name)
		}
	}
}

// Release notes that the poller no longer holds a message of a turn. It reports whether a poll is useful now,
// which it is not if the line must first be invited.
func (s *scheduler) Release(name string) (needsPoll bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	l := s.byName[name]
	l.taken--
	s.taken--
	l.isUntested = false
	l.noteChange()
	s.noteChangeOf(l)
	return !l.awaitsInvitation() || s.taken == s.maxTotal-1 // other lines may have waited for that room
}

// CheckKeyLater adds a key to keysToCheck, after one of its messages has left a line or has begun to wait
// behind another.
func (s *scheduler) CheckKeyLater(hash int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.keysToCheck) < maxKnown {
		s.keysToCheck[hash] = true
	}
}

// NextTurnIn returns the time until the next turn is due, but at most longest.
func (s *scheduler) NextTurnIn(longest time.Duration) time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	now, mayTry := time.Now(), s.trialsLeft() > 0
	for _, l := range s.byName {
		if s.capacityOf(l) > 0 && (mayTry || !l.needsTrial()) {
			longest = min(longest, l.pauseLeft(now))
		}
	}
	return longest
}

// IsHeld reports whether this process's breaker has paused the line, or throttles it.
func (s *scheduler) IsHeld(name string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	l := s.byName[name]
	return l != nil && (l.isThrottled() || time.Now().Before(l.pausedUntil))
}

// Throttled returns the names of the lines that this process's breakers throttle.
func (s *scheduler) Throttled() map[string]bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	names := make(map[string]bool)
	for name, l := range s.byName {
		if l.isThrottled() {
			names[name] = true
		}
	}
	return names
}

// MayHang reports whether the line's breaker is open after a timeout, so that its next trial may hang too.
func (s *scheduler) MayHang(name string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	l := s.byName[name]
	return l != nil && l.isOpen && isTimeout(l.breaker.Cause())
}

func isTimeout(err error) bool {
	const gatewayTimeout = 504
	var timeout interface{ Timeout() bool }
	return errors.As(err, &timeout) && timeout.Timeout() || request.Status(err) == gatewayTimeout
}

// IsLeftOver reports whether a message that joined its line at the given time predates this process, and
// is the line's only runnable message.
func (s *scheduler) IsLeftOver(name string, joined time.Time) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	l := s.byName[name]
	return l != nil && l.hasOneRunnable && joined.Before(s.created)
}

// IsEmpty reports whether no line is known.
func (s *scheduler) IsEmpty() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.byName) == 0
}

// capacityOf returns how many more messages of l may be taken. The caller holds mu.
func (s *scheduler) capacityOf(l *line) int {
	if l.quota != nil {
		return min(s.roomOf(l), l.invited)
	}
	return s.roomOf(l)
}

// roomOf is capacityOf without regard to MaxRate.
func (s *scheduler) roomOf(l *line) int {
	limit := s.maxPerLine
	if l.needsTrial() {
		limit = 1
	}
	room := min(limit-l.taken, s.maxTotal-s.taken)
	if l.seats != nil { // a leased message may not have taken its seat yet
		room = min(room, l.seats.Size()-l.taken, l.seats.Free(s.wake))
	}
	return room
}

// trialsLeft returns how many more open breakers may be tested now. The caller holds mu.
func (s *scheduler) trialsLeft() int {
	left := s.maxTrials
	for _, l := range s.byName {
		if l.needsTrial() && l.taken > 0 {
			left--
		}
	}
	return left
}
