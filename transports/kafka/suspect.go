package kafka

import (
	"math"

	"github.com/semel-go/semel/internal/brokers/kafkaowner"
)

// This file finds the suspects of a partition: the records that its previous owner may have been
// handling when it crashed. One of them may have caused the crash. Kafka does not flag redeliveries,
// so the source sets Origin.Redelivered on all suspects.

// Owner states. A partition's owner, the process that reads it, stores one in the metadata of each commit.
//
// Only ownerRunning makes records suspect. Missing or unknown metadata is not
// evidence of a crash: a group also has it after it migrates to Semel, or after a tool sets its offsets. If
// such metadata made records suspect, the inbox would then run a whole window of them serially. The window
// limits the records that are fetched but not committed.
//
// So a crash that left such metadata goes unnoticed. The next crash is detected, because the new owner commits
// ownerRunning before its first delivery.
const (
	// ownerRunning means that records from the offset on may be in flight.
	ownerRunning = kafkaowner.Running

	// ownerDrained means that no record is in flight, and no suspect remains.
	ownerDrained = "semel drained"
)

// suspectRange identifies the records after a commit that a crashed owner may
// have had in flight. It counts records because offsets have gaps. The zero
// value is empty.
type suspectRange struct {
	// left is the maximum number of further suspects.
	left int

	// end is the first offset that is not suspect.
	end int64
}

// notRead is the end of a suspectRange before the first fetch.
const notRead = math.MaxInt64

func suspect(records int) suspectRange { return suspectRange{left: records, end: notRead} }

// logEnds limits the range to the end of the log at the first fetch. The
// crashed owner cannot have received later records.
func (s *suspectRange) logEnds(offset int64) {
	if s.end == notRead {
		s.end = offset
	}
}

// covers reports whether the record at offset is suspect. It must be called
// once for each record, in order.
func (s *suspectRange) covers(offset int64) bool {
	if offset >= s.end {
		return false
	}
	s.left--
	if s.left == 0 {
		s.end = offset + 1
	}
	return true
}

// over reports whether no suspect is at offset or after it.
func (s *suspectRange) over(offset int64) bool { return offset >= s.end }

// maxSuspects returns how many records an owner may have delivered past its
// commit: its whole window plus one poll's overshoot. It assumes that the
// previous owner had the same window. If that window was larger, detecting the
// remaining suspects takes one more crash.
func (m *member) maxSuspects() int { return m.window.records + pollRecords - 1 }
