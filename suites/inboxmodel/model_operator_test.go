package inboxmodel_test

import (
	"slices"

	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
)

// replay models Store.Replay.
func (p *model) replay(m *modelled) (decided bool) {
	if m.letter == dlq.Open {
		kept := m.place == parked
		p.enqueue(m)
		if kept && p.waits(m) {
			m.place = behind
		}
	}
	return m.letter == dlq.Replaying
}

// replayHere models Inbox.Replay, which handles the message immediately if
// possible.
func (p *model) replayHere(m *modelled, crash inbox.EventKind) (o handler.Outcome, died bool) {
	if m.letter != dlq.Open && m.letter != dlq.Replaying {
		return 0, false
	}
	p.enqueue(m)
	switch {
	case m.outcome == handler.Processed || m.outcome == handler.Skipped:
		p.settledBefore(m)
		return handler.Duplicate, false
	case p.waits(m):
		p.putBehind(m)
		return handler.Stored, false
	default:
		o, died = p.run(m, modelQuick, crash)
		m.suspect = died && m.place == ready
		return o, died
	}
}

// putBehind returns a replay that came before its turn. The later ready rows of its key go behind too,
// except those that a dead process has leased.
func (p *model) putBehind(m *modelled) {
	for _, row := range p.rows[slices.Index(p.rows, m):] {
		if row.key == m.key && row.place == ready && !row.suspect {
			row.place = behind
		}
	}
}

// enqueue readies a dead message for replay, and adds its row if it has none.
func (p *model) enqueue(m *modelled) {
	if m.place == "" {
		p.rows = append(p.rows, m)
	}
	m.place, m.letter, m.suspect, m.deaths = ready, dlq.Replaying, false, 0
}

// discard models Store.Discard.
func (p *model) discard(m *modelled) (decided bool) {
	open := m.letter == dlq.Open || m.letter == dlq.Replaying
	if !open || m.outcome == handler.Processed || m.outcome == handler.Skipped {
		return false
	}
	m.outcome, m.letter, m.deaths = handler.Skipped, dlq.Discarded, 0
	p.leave(m)
	return true
}

// reopen models Store.Reopen. The message goes to the end of its key.
func (p *model) reopen(m *modelled) (decided bool) {
	if m.letter != dlq.Discarded || m.outcome != 0 && m.outcome != handler.Skipped {
		return false
	}
	m.outcome = handler.Stored
	p.enqueue(m)
	return true
}

// forget purges the records that no stored message or open dead letter needs.
func (p *model) forget() (forgotten []*modelled) {
	needed := make(map[*modelled]bool)
	for _, m := range p.messages {
		switch open := m.letter == dlq.Open || m.letter == dlq.Replaying; {
		case open && m.original == nil:
			needed[m] = true
		case open: // a mismatch uses the original's id
			needed[m.original], needed[m] = true, m.outcome == handler.Dead
		}
	}
	for _, m := range p.messages {
		if m.outcome != 0 && m.outcome != handler.Stored && !needed[m] {
			m.outcome = 0
			forgotten = append(forgotten, m)
		}
	}
	return forgotten
}

// forgetLetters purges resolved and discarded dead letters.
func (p *model) forgetLetters() {
	for _, m := range p.messages {
		if m.letter == dlq.Resolved || m.letter == dlq.Discarded {
			m.letter, m.reason = "", ""
		}
	}
}
