package inboxmodel_test

import (
	"slices"

	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
)

// Limits on quick attempts, total attempts and crashes per message.
const (
	modelQuick    = 2
	modelAttempts = 6
	modelDeaths   = 3
)

// model specifies the library's guarantees for delivery, retries, crashes,
// operator decisions and purges. It has no database, clock or concurrency.
type model struct {
	ordering inbox.Ordering
	messages []*modelled
	rows     []*modelled // stored messages, in order
	effects  []*modelled // since the last snapshot, in order
}

// modelled is a message of the model.
type modelled struct {
	name      string // also the payload
	key       string
	original  *modelled // for a mismatch, the message whose id it reuses
	behaviour behaviour

	outcome handler.Outcome // 0 if there is no record
	place   place           // in the inbox
	letter  dlq.State       // empty: it has no dead letter
	reason  dlq.Reason
	suspect bool // a process died while it held the message
	deaths  int  // crashes in its handler, according to the journal
}

// behaviour describes how the attempts of a message end.
type behaviour struct {
	failures   int         // number of attempts that will fail
	persistent failureMode // if set, all attempts fail until the message is fixed
}

type failureMode string

const (
	retryable failureMode = "retryable"
	permanent failureMode = "permanent"
)

// place is the state of a stored message. It is empty if the message has no
// row.
type place string

const (
	ready  place = "ready"
	behind place = "behind"
	parked place = "parked"
)

// deliver models Process; again marks a redelivery. If the message reaches the
// crash point, uncommitted changes are lost.
func (p *model) deliver(m *modelled, again bool, crash inbox.EventKind) (o handler.Outcome, died bool) {
	if m.outcome != 0 {
		return handler.Duplicate, false
	}
	suspect := again && p.ordering != inbox.ViaInbox
	if suspect {
		defer func() { m.ran(died, crash) }()
	}
	switch {
	case suspect && m.killed():
		return p.deadLetter(m, dlq.Crashed, crash)
	case p.ordering == inbox.ViaInbox || p.waits(m):
		return p.store(m, crash)
	default:
		return p.run(m, modelQuick, crash)
	}
}

// differ models the delivery of a different payload under a known id.
func (p *model) differ(m *modelled) handler.Outcome {
	undecided := m.letter == dlq.Open || m.letter == dlq.Replaying
	if m.outcome != 0 && !undecided {
		return handler.Duplicate
	}
	if m.letter == "" {
		m.letter, m.reason = dlq.Open, dlq.Mismatch
	}
	return handler.Mismatch
}

// accept models Store.
func (p *model) accept(m *modelled) handler.Outcome {
	if m.outcome != 0 {
		return handler.Duplicate
	}
	o, _ := p.store(m, 0)
	return o
}

// acceptTx models StoreTx. Its row is ready even if it has a predecessor, until a worker puts it behind.
func (p *model) acceptTx(m *modelled) handler.Outcome {
	o := p.accept(m)
	if o == handler.Stored {
		m.place = ready
	}
	return o
}

// store puts a message into the inbox.
func (p *model) store(m *modelled, crash inbox.EventKind) (o handler.Outcome, died bool) {
	return handler.Stored, commits(crash, func() {
		m.outcome, m.place = handler.Stored, ready
		if p.waits(m) {
			m.place = behind
		}
		p.rows = append(p.rows, m)
	}, inbox.Storing)
}

// run handles a message with at most the given number of attempts.
func (p *model) run(m *modelled, attempts int, crash inbox.EventKind) (o handler.Outcome, died bool) {
	if crash == inbox.Claimed {
		return 0, true
	}
	fails := m.behaviour.failures >= attempts || m.behaviour.persistent == retryable
	m.behaviour.failures = max(m.behaviour.failures-attempts, 0)
	switch {
	case m.behaviour.persistent == permanent:
		return p.deadLetter(m, dlq.Permanent, crash)
	case !fails:
		return p.takeEffect(m, crash)
	case attempts == modelAttempts:
		return p.deadLetter(m, dlq.Exhausted, crash)
	case m.place != "":
		return handler.Stored, false
	default:
		return p.store(m, crash)
	}
}

func (p *model) takeEffect(m *modelled, crash inbox.EventKind) (o handler.Outcome, died bool) {
	points := []inbox.EventKind{inbox.Handled}
	if m.place != "" && (p.ordered(m) || m.letter == dlq.Replaying) {
		points = append(points, inbox.Leaving)
	}
	return handler.Processed, commits(crash, func() {
		m.outcome = handler.Processed
		p.effects = append(p.effects, m)
		if m.letter == dlq.Replaying {
			m.letter = dlq.Resolved
		}
		p.leave(m)
	}, points...)
}

// deadLetter writes a dead letter. An ordered message is parked and blocks its
// key.
func (p *model) deadLetter(m *modelled, reason dlq.Reason, crash inbox.EventKind) (o handler.Outcome, died bool) {
	var points []inbox.EventKind
	if p.ordered(m) {
		points = append(points, inbox.Parking)
	}
	return handler.Dead, commits(crash, func() {
		m.outcome, m.letter = handler.Dead, dlq.Open
		if m.original == nil {
			m.reason = reason
		}
		switch {
		case !p.ordered(m):
			p.leave(m)
		case m.place == "":
			p.rows = append(p.rows, m)
			fallthrough
		default:
			m.place = parked
		}
	}, points...)
}

// commits models a transaction. It applies change unless the process crashes at
// a point before the commit.
func commits(crash inbox.EventKind, change func(), points ...inbox.EventKind) (died bool) {
	died = slices.Contains(append(points, inbox.Committing, inbox.Committed), crash)
	if !died || crash == inbox.Committed {
		change()
	}
	return died
}

// leave removes a message from the inbox and readies the next of its key.
func (p *model) leave(m *modelled) {
	p.rows = slices.DeleteFunc(p.rows, func(row *modelled) bool { return row == m })
	m.place, m.suspect = "", false
	for _, row := range p.rows {
		if p.ordered(m) && row.key == m.key {
			if row.place == behind {
				row.place = ready
			}
			return
		}
	}
}

// waits reports whether the message has a predecessor in its key.
func (p *model) waits(m *modelled) bool {
	for _, row := range p.rows {
		if row == m {
			break
		}
		if p.ordered(m) && row.key == m.key {
			return true
		}
	}
	return false
}

func (p *model) ordered(m *modelled) bool { return p.ordering != inbox.BestEffort && m.key != "" }

// killed reports whether a suspect has reached the crash limit. The crash that
// made it a suspect counts, although it is not in the journal.
func (m *modelled) killed() bool { return m.deaths+1 >= modelDeaths }

// ran updates the journal after a suspect ran. Only a crash in its handler
// counts.
func (m *modelled) ran(died bool, crash inbox.EventKind) {
	switch {
	case !died:
		m.deaths = 0
	case crash == inbox.Claimed:
		m.deaths++
	}
}

// work handles stored messages until none is ready.
func (p *model) work() {
	for {
		next := slices.IndexFunc(p.rows, func(row *modelled) bool { return row.place == ready })
		if next < 0 {
			return
		}
		p.step(p.rows[next])
	}
}

// step models a worker that handles one message.
func (p *model) step(m *modelled) {
	suspect := m.suspect
	m.suspect = false
	if m.outcome == handler.Processed || m.outcome == handler.Skipped {
		p.settledBefore(m)
		return
	}
	if suspect {
		defer m.ran(false, 0)
	}
	switch {
	case suspect && m.killed():
		p.deadLetter(m, dlq.Crashed, 0)
	case p.waits(m):
		m.place = behind
	default:
		p.run(m, modelAttempts, 0)
	}
}

// settledBefore ends the replay of a message that is already processed or
// skipped. This happens if a new letter was written after its earlier letter
// was purged.
func (p *model) settledBefore(m *modelled) {
	m.letter = dlq.Resolved
	if m.outcome == handler.Skipped {
		m.letter = dlq.Discarded
	}
	p.leave(m)
}
