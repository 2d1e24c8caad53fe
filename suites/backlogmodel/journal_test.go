package backlogmodel_test

import (
	"context"
	"strconv"
	"sync"
	"time"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
)

// quickAttempts is the default. A message whose last quick attempt fails is stored for a retry.
const quickAttempts = 3

// journal observes all replicas of a side, and records the fate of each message.
// It is safe for concurrent use.
type journal struct {
	mu      sync.Mutex // guards entries
	entries map[string]*entry
}

// entry describes one message.
type entry struct {
	key int

	// number is the message's place in the order of publishing.
	number int

	// isHealthy means that the episode does not concern its account.
	isHealthy bool

	// isLate means that it was published after its replica had seen its account recover.
	isLate bool

	// hasFailed means that it was stored for a retry, so later messages may overtake it.
	hasFailed bool

	// wasHeld means that it went into the inbox before any such failure, and so into a backlog.
	wasHeld bool

	wasStored, hasEnded bool

	// storedAt is the time at which it first went into the inbox.
	storedAt time.Time
}

func newJournal() *journal { return &journal{entries: map[string]*entry{}} }

// add records a new message, and returns its id.
func (j *journal) add(e entry) string {
	j.mu.Lock()
	defer j.mu.Unlock()
	e.number = len(j.entries)
	id := strconv.Itoa(e.number)
	j.entries[id] = &e
	return id
}

// Observe implements inbox.Observer.
func (j *journal) Observe(_ context.Context, event inbox.Event) {
	if event.Message == nil {
		return
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	switch e := j.entries[event.Message.ID]; {
	case event.Kind == inbox.AttemptFailed && event.Attempt >= quickAttempts:
		e.hasFailed = true
	case event.Kind == inbox.Settled && event.Outcome == handler.Stored:
		if !e.wasStored {
			e.storedAt = time.Now()
		}
		e.wasStored, e.wasHeld = true, e.wasHeld || !e.hasFailed
	case event.Kind == inbox.Settled:
		e.hasEnded = true
	}
}

func (j *journal) entry(id string) entry {
	j.mu.Lock()
	defer j.mu.Unlock()
	return *j.entries[id]
}

func (j *journal) count(matches func(entry) bool) (n int) {
	j.mu.Lock()
	defer j.mu.Unlock()
	for _, e := range j.entries {
		if matches(*e) {
			n++
		}
	}
	return n
}
