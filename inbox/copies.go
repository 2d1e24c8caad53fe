package inbox

import (
	"context"
	"slices"
	"strings"
	"sync"

	"github.com/jackc/pgx/v5/pgtype"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox/internal/policy"
	"github.com/semel-go/semel/inbox/internal/result"
)

// Copies are deliveries with the same id. If two ran at once, the second would wait for the claim of the
// first, and occupy a worker and a connection meanwhile. So within a process, copies wait for a lock in
// memory. Correctness does not depend on that lock: the claim ensures one effect.

// copies coordinates the copies of a message within this process. The zero value is ready to use.
type copies struct {
	// handling and storing let one copy of a message run at a time. Store has its own
	// locks, so that it waits for no handler.
	handling, storing idLocks

	// alone lets the messages with a recorded crash run one at a time: see [suspicion]. It uses only the zero
	// id.
	alone idLocks

	// histories carries a message's failures from one of its deliveries to the next.
	histories histories
}

// idLocks lets one message at a time have an id. The zero value is ready to use.
type idLocks struct {
	mu   sync.Mutex // guards byID
	byID map[dedup.ID]idLock
}

// idLock is the lock of one id, while a message holds it.
type idLock struct {
	holder *inflight
	end    *unlocking // end is nil while no other message waits.
}

// unlocking tells the waiting copies how the holder ended. They may read it after done is closed.
type unlocking struct {
	done chan struct{}

	// outcome is 0 unless the holder was settled under this id. fingerprint and variant describe its content:
	// the hash, and the shape of the payload ([handler.Message.Variant]).
	outcome     handler.Outcome
	fingerprint pgtype.Int8
	variant     pgtype.Text
}

// take gives m the lock and returns nil. It never blocks. If another message holds the lock, take returns an
// [unlocking]. The caller can wait for its done, and must then call take again.
func (ls *idLocks) take(id dedup.ID, m *inflight) *unlocking {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	if ls.byID == nil {
		ls.byID = make(map[dedup.ID]idLock)
	}
	current := ls.byID[id]
	switch {
	case current.holder == nil:
		current.holder = m
	case current.end == nil:
		current.end = &unlocking{done: make(chan struct{})}
	}
	ls.byID[id] = current
	return current.end
}

// leave releases the lock. Only its holder may call it.
func (ls *idLocks) leave(id dedup.ID, outcome handler.Outcome) {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	if current := ls.byID[id]; current.end != nil {
		// The holder's ID can change after it has taken the lock, for example in shadow mode. An outcome under
		// that other id proves nothing about the waiting copies.
		if current.holder.ID != id {
			outcome = 0
		}
		current.end.outcome, current.end.fingerprint = outcome, current.holder.Fingerprint
		variant := current.holder.Variant // the holder's caller may reuse this memory before a copy reads it
		current.end.variant = pgtype.Text{String: strings.Clone(variant.String), Valid: variant.Valid}
		close(current.end.done)
	}
	delete(ls.byID, id)
}

// copies returns the locks for the message's id. Store has its own, so that it waits for no handler.
func (m *inflight) copies() *idLocks {
	switch {
	case m.CallersTx != nil:
		// StoreTx gets a lock that nothing else uses. A copy may be waiting for a database lock of the caller's
		// transaction, so waiting for that copy could deadlock.
		return &idLocks{}
	case m.caller == policy.Store:
		return &m.in.copies.storing
	}
	return &m.in.copies.handling
}

// awaitCopies waits for the lock of the message's id, without a worker or a connection.
// If a copy with the same content commits meanwhile, the message is a duplicate.
func (m *inflight) awaitCopies(ctx context.Context) result.Result {
	for end := m.copies().take(m.ID, m); end != nil; end = m.copies().take(m.ID, m) {
		if err := m.rest(ctx, nil, end.done); err != nil { // frees the worker, and waits without a timer
			return stopped(err)
		}
		if m.duplicates(end) {
			return result.Result{Kind: result.Committed, Outcome: handler.Duplicate}
		}
	}
	return result.Result{}
}

// duplicates reports whether the copy that has released the lock proves that m is a duplicate.
// The message then needs no transaction of its own.
func (m *inflight) duplicates(end *unlocking) bool {
	// A row must still be removed, a message without an id may be no copy, and shadow
	// mode runs duplicates.
	needsTransaction := m.Row != nil || m.Surrogate || m.in.cfg.Shadow
	if needsTransaction || end.fingerprint != m.Fingerprint || end.variant != m.Variant {
		return false
	}
	switch end.outcome {
	case handler.Processed, handler.Superseded, handler.Skipped, handler.Duplicate:
		return true
	case handler.Stored:
		return m.caller == policy.Store
	}
	return false
}

// releaseCopies releases the message's lock. Outcome is 0 if the message is not settled.
func (m *inflight) releaseCopies(outcome handler.Outcome) {
	if m.admitted { // set while the message holds the lock of its id
		m.admitted = false
		m.in.copies.histories.keep(m, outcome)
		m.copies().leave(m.lockedID, outcome)
	}
}

// stopped is the result of an attempt whose wait was interrupted by cause, such as a shutdown.
func stopped(cause error) result.Result {
	return result.Result{Kind: result.EngineFailed, Err: cause, Stopped: cause}
}

// maxHistories bounds the memory of histories. Beyond it an arbitrary one is dropped.
const maxHistories = 100_000

// histories keeps, for a message's next delivery to this process, the parts of its history
// that the database does not have. Only the message that has the lock of an id uses its entry.
type histories struct {
	mu   sync.Mutex // guards byID
	byID map[dedup.ID]policy.Carried
}

// keep saves the history of a message that ends, if its next delivery needs it.
func (hs *histories) keep(m *inflight, outcome handler.Outcome) {
	kept, ok := policy.Carry(&m.history, outcome, m.keepsPlace())
	if !ok || m.caller == policy.Store {
		return
	}
	id := m.ID
	if outcome == 0 {
		id = m.lockedID
	}
	hs.mu.Lock()
	defer hs.mu.Unlock()
	if hs.byID == nil {
		hs.byID = make(map[dedup.ID]policy.Carried)
	}
	for other := range hs.byID { // makes room, if the map is full
		if len(hs.byID) < maxHistories {
			break
		}
		delete(hs.byID, other)
	}
	hs.byID[id] = kept
}

// recall moves a kept history into the message that now has the lock of its id.
func (hs *histories) recall(m *inflight) {
	hs.mu.Lock()
	defer hs.mu.Unlock()
	kept, ok := hs.byID[m.ID]
	if !ok || m.caller == policy.Store || kept.AwaitsRow() && m.Row == nil {
		return
	}
	delete(hs.byID, m.ID)
	m.history = kept.Resume(m.history)
}

// stalledSet holds the messages that stalled since the last handled one, up to [policy.ManyStalled]. A
// message stalls if it fails without using an attempt, although the database is available.
type stalledSet struct {
	mu      sync.Mutex // guards the fields below
	handled int64
	ids     []dedup.ID
}

// count adds ids and returns the size of the set. Handled is the consumer's total of handled messages.
// If that has changed, count empties the set first.
func (s *stalledSet) count(handled int64, ids ...dedup.ID) int {
	s.mu.Lock()
	defer s.mu.Unlock()
	if handled != s.handled {
		s.handled, s.ids = handled, s.ids[:0]
	}
	for _, id := range ids {
		if len(s.ids) < policy.ManyStalled && !slices.Contains(s.ids, id) {
			s.ids = append(s.ids, id)
		}
	}
	return len(s.ids)
}
