package lostcommits

import (
	"slices"
	"time"

	"github.com/semel-go/semel/internal/postgres/durable"
)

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

	// Resumes is set while Offset is the unchecked commit of an earlier source. It is not set for
	// the commit of an operator or another client.
	Resumes bool

	// Known is the latest checkpoint of the row. Its offset is at most Offset.
	Known Checkpoint

	// Foreign is the offset of a checkpoint that the consumer wrote for a table with another
	// identity, or 0. It is at most Offset.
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

	// Unwatched means that the owner may commit the verdict's offset and deliver, although no
	// row was compared or written. Only a [Tracker] gives it.
	Unwatched
)

// Verdict is the answer to a [Progress].
type Verdict struct {
	Step Step
	Checkpoint
	Server durable.Server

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

type row struct {
	Checkpoint
	writtenAt time.Time

	// cluster is empty if only an older release has written the row.
	cluster string
}

// inherit lets each foreign checkpoint count for the row of its partition, if there is one.
// A move has copied that row, so a lower offset means that the copy ended too early.
func (s *state) inherit(partitions []Progress) []Progress {
	partitions = slices.Clone(partitions)
	for i, p := range partitions {
		if r, ok := s.rows[p.Partition]; ok && p.Foreign > p.Known.Offset {
			partitions[i].Known = Checkpoint{First: r.First, Offset: p.Foreign}
		}
	}
	return partitions
}

// judge decides on one partition. A loss of p must be noted already.
func (s *state) judge(p Progress) Verdict {
	r := s.rowOf(p)
	formerCluster, ofFormerTopic := s.resumesFormerTopic(p)
	isUnclear := ofFormerTopic && formerCluster == ""
	switch {
	case p.isChecked() && (s.isPaused() || s.hasLost(p) || !p.Server.Is(s.server)):
		return Verdict{Step: Restart, Checkpoint: p.Known} // nothing proves the later records
	case s.isPaused():
		return Verdict{Step: Wait}
	case !p.isChecked() && s.hasGap(p.Partition) && r.Offset < p.Offset:
		return Verdict{Step: Restart, Checkpoint: r.Checkpoint}
	case ofFormerTopic && !isUnclear && formerCluster == p.Cluster:
		return Verdict{Step: Restart, Checkpoint: s.rows[p.Partition].Checkpoint, Recreated: true} // offset 0 without a row
	}
	return Verdict{
		Step: Continue, Checkpoint: Checkpoint{First: r.First, Offset: p.Offset}, Server: s.server,
		Unproven: p.Foreign > p.Known.Offset, Recreated: isUnclear,
	}
}

// resumesFormerTopic reports whether p starts at a commit that was meant for an earlier topic of
// its name, and returns that topic's cluster. Older brokers take commits by name, so a late one
// can land on a recreated topic.
//
// A source writes each offset to its topic's row before it commits it. So a commit is misplaced
// if only the former topic's row covers it. A mirror in another cluster looks the same, but its
// commits are valid: reading it again would repeat the records whose position is their id.
// That cannot be undone, so a commit also stays if the former cluster is unknown.
func (s *state) resumesFormerTopic(p Progress) (cluster string, ok bool) {
	own := s.rows[p.Partition]
	hasAdvanced := own.Offset > own.First
	if !p.Resumes || hasAdvanced || p.Offset <= own.Offset {
		return "", false
	}
	former, ok := s.formerRow(p.Partition)
	return former.cluster, ok && former.First <= p.Offset && p.Offset <= former.Offset
}

// formerRow returns the latest row of p under another topic id. It returns false if there is none,
// or if the brokers have only begun or ceased to send topic ids.
func (s *state) formerRow(p Partition) (latest row, ok bool) {
	for other, r := range s.rows {
		isNamesake := other != p && other.Topic == p.Topic && other.Number == p.Number
		if isNamesake && r.writtenAt.After(latest.writtenAt) {
			latest, ok = r, other.hasTopicID() && p.hasTopicID()
		}
	}
	return latest, ok
}

// rowOf returns the row of p. It replaces a missing row with the one that was written first.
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

// hasNoted reports whether an open loss covers all that p has lost.
func (s *state) hasNoted(p Progress) bool {
	return slices.ContainsFunc(s.losses, func(l Loss) bool { return l.Gap.Partition == p.Partition && l.Gap.To >= p.Known.Offset })
}

func (s *state) hasGap(p Partition) bool {
	return slices.ContainsFunc(s.losses, func(l Loss) bool { return l.Gap.Partition == p })
}

func (s *state) isPaused() bool { return slices.ContainsFunc(s.losses, Loss.Pauses) }
