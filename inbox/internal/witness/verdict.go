package witness

import (
	"slices"
	"time"

	"github.com/semel-go/semel/dedup"
)

// clockSlack is how much the clocks of process and database may differ. A purge keeps each record for at
// least twice that time.
const clockSlack = dedup.MinRetention / 2

// evidence holds the facts that a server has about the witnesses, which are acknowledged messages that this
// process remembers. If the record of a witness is missing and was not purged, the server has lost commits.
type evidence struct {
	// records maps the id of each record that exists to its time.
	records map[dedup.ID]time.Time

	// purgedBefore is the time of the consumer's newest purged record, or zero.
	purgedBefore time.Time
}

// verdict is the conclusion from the evidence.
type verdict struct {
	// proven is the time before which all commits have survived. It is zero without a proof.
	proven time.Time

	// missing is the first witness after that time whose record is gone, or nil.
	missing *Witness

	// sent is the earliest [Witness.Sent] of the witnesses after that time. That is the time of the message
	// itself, such as that of its event, and so tells a sender from when to send again.
	sent time.Time
}

// judge compares witnesses of other servers with the evidence. They are in the order of their ends.
func judge(witnesses []Witness, e evidence) verdict {
	v := verdict{proven: provenBy(witnesses, e)}
	for i, w := range slices.Backward(witnesses) {
		if w.Ended.Before(v.proven) {
			break
		}
		_, exists := e.records[w.ID]
		mayBePurged := w.Began.Before(e.purgedBefore.Add(clockSlack))
		if mayBePurged {
			continue
		}
		if !exists {
			v.missing = &witnesses[i]
		}
		if v.sent.IsZero() || w.Sent.Before(v.sent) {
			v.sent = w.Sent
		}
	}
	return v
}

// provenBy returns the time before which all commits have survived, or zero if no record proves that. The
// package comment explains the proof.
//
// A record that is newer than the last witness proves nothing. A redelivery may have
// written it on the new server, after the first one was lost.
func provenBy(witnesses []Witness, e evidence) (proven time.Time) {
	last := witnesses[len(witnesses)-1].Ended
	for _, w := range witnesses {
		written, exists := e.records[w.ID]
		if exists && !written.After(last) && w.Began.After(proven) {
			proven = w.Began
		}
	}
	return proven
}
