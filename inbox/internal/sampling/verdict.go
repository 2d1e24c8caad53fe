package sampling

import (
	"slices"
	"time"

	"github.com/semel-go/semel/dedup"
)

// clockSlack is how much the clocks of process and database may differ. A purge keeps each record for at
// least twice that time.
const clockSlack = dedup.MinRetention / 2

// evidence holds the facts that a server has about the samples, which are acknowledged messages that this
// process remembers. If the record of a sample is missing and was not purged, the server has lost commits.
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

	// missing is the first sample after that time whose record is gone, or nil.
	missing *Sample

	// sent is the earliest [Sample.Sent] of the samples after that time. That is the time of the message
	// itself, such as that of its event, and so tells a sender from when to send again.
	sent time.Time
}

// judge compares samples of other servers with the evidence. They are in the order of their ends.
func judge(samples []Sample, e evidence) verdict {
	v := verdict{proven: provenBy(samples, e)}
	for i, w := range slices.Backward(samples) {
		if w.Ended.Before(v.proven) {
			break
		}
		_, exists := e.records[w.ID]
		mayBePurged := w.Began.Before(e.purgedBefore.Add(clockSlack))
		if mayBePurged {
			continue
		}
		if !exists {
			v.missing = &samples[i]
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
// A record that is newer than the last sample proves nothing. A redelivery may have
// written it on the new server, after the first one was lost.
func provenBy(samples []Sample, e evidence) (proven time.Time) {
	last := samples[len(samples)-1].Ended
	for _, w := range samples {
		written, exists := e.records[w.ID]
		if exists && !written.After(last) && w.Began.After(proven) {
			proven = w.Began
		}
	}
	return proven
}
