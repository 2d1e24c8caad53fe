package lostcommits

import (
	"slices"
	"time"

	"github.com/semel-go/semel/internal/postgres/durable"
)

// This file decides whether the owner of a Kafka partition may continue. The owner reports its
// [Progress], which includes the last known content of the partition's row in partition_offsets. If
// the row is now below that checkpoint, the database has lost commits. The answer is a [Verdict].
//
// An owner is unchecked until its first verdict [Continue]. docs/contributing/design.md has a table of
// the cases, under "Lost commits".
//
// A second question arises if a topic has a new id: was it recreated, or has it kept its records? The row of
// the previous id is the former row. It names one record, the [Landmark]. The owner looks for that record in
// Kafka's log, and reports the result as [Evidence]. [state.resumesFormerTopic] has the details.

// Checkpoint is the content that a partition's row once had. The zero value proves nothing.
type Checkpoint struct {
	// First is the offset at which the row began. A gap begins there if the row is gone.
	First int64

	Offset int64
}

// Progress is the state of a partition in the process that owns it.
type Progress struct {
	Partition

	// Cluster is the id of the topic's Kafka cluster.
	Cluster string

	// Resumes is set while Offset is an offset that an earlier Semel source has committed to Kafka, and
	// that is still unchecked. It is not set for the commit of an operator or another client.
	Resumes bool

	// Evidence answers the verdict [Examine].
	Evidence Evidence

	// Landmark, if set, replaces that of the row.
	Landmark Landmark

	// Known is the latest checkpoint of the row. Its offset is at most Offset.
	Known Checkpoint

	// Foreign is the offset of a checkpoint that the consumer wrote for a table with another
	// identity (see [Offsets.Identity]), or 0. It is at most Offset.
	Foreign int64

	// Server is the only server on which the owner has settled records. It is zero until the
	// first [Continue], and the owner delivers nothing before that.
	Server durable.Server

	// Offset is the first unsettled offset.
	Offset int64

	// Deleted holds the offsets that Kafka has deleted unread, in order. No range begins after
	// Offset. The verdict [Continue] means that they are recorded.
	Deleted []Range
}

// Range holds the offsets from From up to, but without, To.
type Range struct{ From, To int64 }

func (p Progress) isChecked() bool { return !p.Server.Started.IsZero() }

// IsNew reports whether p has an offset that its row may lack.
func (p Progress) IsNew() bool {
	return !p.isChecked() || p.Offset > p.Known.Offset || len(p.Deleted) > 0
}

// Step is the next action of a partition's owner.
type Step int8

// The steps.
const (
	// Wait means that the group is paused.
	Wait Step = iota

	// Continue means that the owner may commit the verdict's offset, and deliver on its server.
	Continue

	// Restart means that the owner must drop its records, and start unchecked at the verdict's offset.
	Restart

	// Examine means that the owner must look for the verdict's landmark, and report the [Evidence].
	// The verdict's offset is that of the former topic id.
	Examine

	// Unwatched means that the owner may commit the verdict's offset and deliver, although no
	// row was compared or written. Only a [Tracker] gives it.
	Unwatched
)

// Verdict is the answer to a [Progress].
type Verdict struct {
	Step Step
	Checkpoint
	Server durable.Server

	// With [Examine], these are the landmark of the former row, and the time of its last write.
	Landmark  Landmark
	WrittenAt time.Time

	// Unproven is set with [Continue] if there was no row to compare with [Progress.Foreign].
	// The database may be new on purpose, so that is no proof of a loss.
	Unproven bool

	// Recreated is set with [Restart] if the owner's offset belongs to a deleted topic of the same name.
	// With [Continue] it may belong to one, but the topic may also be a mirror.
	Recreated bool
}

// state is a group's part of the database, as one transaction has read it.
type state struct {
	server durable.Server

	// isPermitted reports whether the role may read and write offsets and losses.
	isPermitted bool

	// created is when the table of offsets was made.
	created, now time.Time

	rows map[Partition]row

	// losses holds the open losses, which all have a gap.
	losses []Loss
}

// row is a partition's row in partition_offsets.
type row struct {
	Checkpoint
	writtenAt time.Time
	landmark  Landmark

	// cluster is empty if only an older release has written the row.
	cluster string
}

// inherit handles a consumer that was moved to another database. Its checkpoints still name the former
// table: see [Progress.Foreign]. If a partition has a row here, the move has copied it, so the
// checkpoint applies to that row. A lower offset in the row then means that the copy ended too early.
func (s *state) inherit(partitions []Progress) []Progress {
	partitions = slices.Clone(partitions)
	for i, p := range partitions {
		if r, ok := s.rows[p.Partition]; ok && p.Foreign > p.Known.Offset {
			partitions[i].Known = Checkpoint{First: r.First, Offset: p.Foreign}
		}
	}
	return partitions
}

// judge decides on one partition. If p has a loss, the caller must have noted it already.
func (s *state) judge(p Progress) Verdict {
	r := s.rowOf(p)
	former, ofFormerTopic := s.resumesFormerTopic(p)
	hasNewID := s.hasNewTopicID(p)
	switch {
	// Evidence 0 means that the owner has not examined Kafka's log yet, and it must do that first. It does so
	// even during a pause, so that one decision of an operator covers all partitions.
	case hasNewID && p.Evidence == 0:
		return Verdict{Step: Examine, Checkpoint: former.Checkpoint, Landmark: former.landmark, WrittenAt: former.writtenAt}
	// An owner that already delivers must stop if its group waits for a decision on a loss, if its own row has
	// gone back, or if another database server answers.
	case p.isChecked() && (s.isPaused() || s.hasLost(p) || !p.Server.Is(s.server)):
		return Verdict{Step: Restart, Checkpoint: p.Known} // the effects of records after the checkpoint may be lost
	case s.isPaused():
		return Verdict{Step: Wait}
	case !p.isChecked() && s.hasGap(p.Partition) && r.Offset < p.Offset: // the decision was to read the lost records again
		return Verdict{Step: Restart, Checkpoint: r.Checkpoint}
	case hasNewID && p.Evidence == SameLog && p.Offset < former.Offset:
		return Verdict{Step: Restart, Checkpoint: former.Checkpoint} // only the commit of these records is missing
	case hasNewID && p.Evidence == OtherLog:
		return Verdict{Step: Restart, Checkpoint: s.rows[p.Partition].Checkpoint, Recreated: true} // offset 0 without a row
	}
	return Verdict{
		Step: Continue, Checkpoint: Checkpoint{First: r.First, Offset: p.Offset}, Server: s.server,
		Unproven: p.Foreign > p.Known.Offset, Recreated: ofFormerTopic && former.cluster == "",
	}
}

// rowOf returns the row of p. If that is missing, it returns a row at the partition's first known
// offset, so that all progress since then counts as lost.
func (s *state) rowOf(p Progress) row {
	if r, ok := s.rows[p.Partition]; ok {
		return r
	}
	first := p.Known.First
	if p.Known == (Checkpoint{}) {
		first = p.Offset
	}
	return row{Checkpoint: Checkpoint{First: first, Offset: first}, writtenAt: s.created}
}

func (s *state) hasLost(p Progress) bool { return s.rowOf(p).Offset < p.Known.Offset }

// unnotedLoss returns the loss of p if no process has noted it yet, and the row at which its gap begins.
func (s *state) unnotedLoss(p Progress) (l Loss, r row, ok bool) {
	switch {
	case s.hasLost(p) && !s.hasNoted(p):
		r = s.rowOf(p)
		return Loss{Gap: &Gap{Partition: p.Partition, From: r.Offset, To: p.Known.Offset}}, r, true
	case p.Evidence == NoEvidence && s.hasNewTopicID(p): // the log was examined in vain, so an operator must decide
		r = row{Checkpoint: s.rows[p.Partition].Checkpoint, writtenAt: s.now} // offset 0 without a row
		return Loss{Gap: &Gap{Partition: p.Partition, From: r.Offset, To: p.Offset}, NewTopicID: true}, r, true
	}
	return Loss{}, row{}, false
}

// hasNoted reports whether an open loss covers all that p has lost.
func (s *state) hasNoted(p Progress) bool {
	return slices.ContainsFunc(s.losses, func(l Loss) bool { return l.Gap.Partition == p.Partition && l.Gap.To >= p.Known.Offset })
}

func (s *state) hasGap(p Partition) bool {
	return slices.ContainsFunc(s.losses, func(l Loss) bool { return l.Gap.Partition == p })
}

func (s *state) isPaused() bool { return slices.ContainsFunc(s.losses, Loss.Pauses) }
