// Package lines decides when the messages that wait for a breaker run again. It does no I/O.
//
// A line is the stored messages that wait for one breaker. The table has the messages. This package
// has only this process's view of each line, because breakers and rate limits belong to a process.
// A lost view costs time, but no message and no order.
//
// A line rests while its breaker asks for a wait. Then it gets turns, in which the worker takes some
// of its messages. A message that is held again returns to its place, and the line rests again.
package lines

import (
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/semel-go/semel/breaker"
)

const (
	// maxKnown bounds the memory of lines and of keys. The worker's searches find the others later.
	maxKnown = 10_000

	// retryDelay follows a turn whose statement has failed.
	retryDelay = time.Second
)

// Lines is safe for concurrent use.
type Lines struct {
	// perLine and inAll bound the taken messages, so that other messages always have room.
	perLine, inAll int

	// maxRepeats is the number of messages that need a repeat at which a line is crowded.
	maxRepeats int

	mu     sync.Mutex // guards the fields below, and each line
	byName map[string]*line
	taken  int

	// keys holds the hashes of the keys whose next message may have lost its predecessor.
	keys map[int64]bool
}

type line struct {
	name string

	// open is the line's breaker, until it is seen closed.
	open *breaker.Breaker

	// heldUntil is the end of the wait that the breaker has asked for. Each turn resets it.
	heldUntil time.Time

	// emptyUntil is the time until which a turn would find no message. Each change resets it.
	emptyUntil time.Time

	// refused reports that a message has joined without a hold since the last turn.
	refused bool

	lastTurn      time.Time
	taken, trials int
	crowded       bool
}

// New returns the lines of a consumer with these settings.
func New(workers, workAhead int) *Lines {
	return &Lines{
		perLine: workers, inAll: max(workAhead/2, 1), maxRepeats: max(workAhead, 2),
		byName: make(map[string]*line), keys: make(map[int64]bool),
	}
}

// Turn asks the table for messages of one line, and receives its answer.
type Turn struct {
	Line string

	// Limit is the most messages to take. Those that have been tried go first.
	Limit int

	// MaxRepeats bounds the untried messages to take, together with the waiting ones that need a repeat.
	// A provider forgets an idempotency key some time after its first use. So a line must not begin
	// more calls while many are unfinished.
	MaxRepeats int

	// Running counts the messages of earlier turns, which may come to need a repeat.
	Running int

	// Trial lets untried messages go first, because the tried ones may cause the outage or the refusals.
	// FromEnd chooses the newest, because such messages often arrive together.
	Trial, FromEnd bool

	Found Found
}

// Found is the state of a line after a turn.
type Found struct {
	Exists bool

	// Taken counts the messages of the turn, and Repeats those of the line that need a repeat.
	Taken, Repeats int

	// Next is the time until another turn is useful, if this one took nothing.
	Next time.Duration
}

// Add notes lines that the table has.
func (ls *Lines) Add(names ...string) {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	for _, name := range names {
		ls.named(name)
	}
}

// Join notes that a message has joined the line of b, which lets no request through for hold.
func (ls *Lines) Join(name string, b *breaker.Breaker, hold time.Duration) {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	l := ls.named(name)
	l.emptyUntil, l.refused = time.Time{}, hold <= 0
	if b.State() != breaker.Closed {
		l.open = b
	}
	if hold > 0 && l.heldUntil.IsZero() { // otherwise steady arrivals could postpone the turn for ever
		l.heldUntil = time.Now().Add(hold)
	}
}

// named returns a line, which is forgotten at once if too many are known. The caller holds mu.
func (ls *Lines) named(name string) *line {
	l := ls.byName[name]
	if l == nil {
		l = &line{name: name}
		if len(ls.byName) < maxKnown {
			ls.byName[name] = l
		}
	}
	return l
}

// Begin returns the turns that are due, for at most room messages, and the keys of [Lines.NoteKey].
// Only one goroutine may call it and [Lines.End].
func (ls *Lines) Begin(room int) (turns []Turn, keys []int64) {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	now := time.Now()
	var due []*line
	for _, l := range ls.byName {
		if l.open != nil && l.open.State() == breaker.Closed {
			l.open, l.heldUntil = nil, time.Time{}
		}
		if ls.roomOf(l) > 0 && l.wait(now) <= 0 {
			due = append(due, l)
		}
	}
	slices.SortFunc(due, func(a, b *line) int { return a.lastTurn.Compare(b.lastTurn) })
	room = min(room, ls.inAll-ls.taken)
	due = due[:min(len(due), room)]
	for _, l := range due {
		turn := Turn{Line: l.name, Limit: min(ls.roomOf(l), room/len(due)), MaxRepeats: ls.maxRepeats, Running: l.taken}
		turn.Trial, l.refused = l.refused && l.heldUntil.IsZero(), false
		if l.open != nil {
			l.trials++
			turn.Trial, turn.FromEnd = true, l.trials%2 == 0
		}
		l.lastTurn, l.heldUntil, l.emptyUntil = now, time.Time{}, now.Add(retryDelay)
		turns = append(turns, turn)
	}
	keys = slices.Collect(maps.Keys(ls.keys))
	clear(ls.keys)
	return turns, keys
}

// End notes the answers to turns. [Lines.Done] must follow for each message that they took.
func (ls *Lines) End(turns []Turn) {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	for _, turn := range turns {
		l, found := ls.byName[turn.Line], turn.Found
		l.taken += found.Taken
		ls.taken += found.Taken
		l.crowded = found.Repeats >= ls.maxRepeats
		switch changedMeanwhile := l.emptyUntil.IsZero(); {
		case changedMeanwhile, found.Taken > 0:
			l.emptyUntil = time.Time{}
		case found.Exists, l.taken > 0:
			l.emptyUntil = time.Now().Add(found.Next)
		default:
			delete(ls.byName, l.name)
		}
	}
}

// Done notes that the worker no longer holds a message of a turn.
func (ls *Lines) Done(name string) {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	l := ls.byName[name]
	l.taken--
	ls.taken--
	l.emptyUntil = time.Time{}
}

// NoteKey notes that a message of this key has left a line, or has begun to wait behind another.
func (ls *Lines) NoteKey(hash int64) {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	if len(ls.keys) < maxKnown {
		ls.keys[hash] = true
	}
}

// Wait returns the time until the next turn is due, but at most longest.
func (ls *Lines) Wait(longest time.Duration) time.Duration {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	now := time.Now()
	for _, l := range ls.byName {
		if ls.roomOf(l) > 0 {
			longest = min(longest, l.wait(now))
		}
	}
	return longest
}

// IsEmpty reports whether no line is known.
func (ls *Lines) IsEmpty() bool {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	return len(ls.byName) == 0
}

// Has reports whether messages wait in this line.
func (ls *Lines) Has(name string) bool {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	return ls.byName[name] != nil
}

// IsCrowded reports whether only the messages of the line's turns may send requests. See [Turn.MaxRepeats].
func (ls *Lines) IsCrowded(name string) bool {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	l := ls.byName[name]
	return l != nil && l.crowded
}

// roomOf returns how many more messages of l may be taken. The caller holds mu.
func (ls *Lines) roomOf(l *line) int {
	limit := ls.perLine
	if l.open != nil {
		limit = 1
	}
	return min(limit-l.taken, ls.inAll-ls.taken)
}

func (l *line) wait(now time.Time) time.Duration {
	return max(l.heldUntil.Sub(now), l.emptyUntil.Sub(now), 0)
}
