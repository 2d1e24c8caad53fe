package lostcommits

// A topic gets a new id when it is recreated. On clusters with ZooKeeper, it can also get one and keep
// its records. The two cases need opposite actions. If the records were kept, reading them again would
// repeat the effect of each record that has no other id than its position. If the topic was recreated,
// continuing at the old offset would skip records. So the process that owns a partition looks for a
// known record in Kafka's log, the landmark. If that gives no evidence, an operator decides.
//
// The table partition_offsets has a row for each partition and topic id. The "former row" is that of
// the topic's previous id. A "commit" in this file is the group's committed offset in Kafka.

// Landmark identifies a record that the group has passed, by its offset and a hash of its time, key and
// value. The zero value means that no record is known.
type Landmark struct{ Offset, Hash int64 }

// Evidence is the result of comparing a partition's log with that of its former topic id.
type Evidence int8

// The results. The zero value means that the log was not examined.
const (
	// SameLog means that the log has the landmark. It is also the result if the log has no record before the
	// former row's offset, because continuing at that offset then skips nothing.
	SameLog Evidence = iota + 1

	// OtherLog means that the log has another record at the landmark's offset, or ends before the commit.
	// Without a landmark, it can also mean that the log's oldest record is much newer than the former row,
	// although by its offset the group had passed that record when the row was written.
	OtherLog

	// NoEvidence means that no landmark is known, or that its offset has no record any more.
	NoEvidence
)

// hasNewTopicID reports whether p starts at a commit for a former topic id in the same cluster. It is
// false once the partition has an open gap, which leaves the question to an operator.
func (s *state) hasNewTopicID(p Progress) bool {
	former, ok := s.resumesFormerTopic(p)
	return ok && former.cluster != "" && former.cluster == p.Cluster && !s.hasGap(p.Partition)
}

// resumesFormerTopic reports whether p starts at a commit that was meant for an earlier topic of
// its name, and returns that topic's row. Older brokers take commits by name, so a late one
// can land on a recreated topic.
//
// A Semel source writes each offset to its topic's row before it commits the offset to Kafka. Suppose that
// such a source has committed 500, that the row of the current topic id has never advanced from 0, and that
// the former row ranges from 0 to 600. Then the commit was probably meant for the former topic.
//
// A mirror of the topic in another cluster looks the same. But its commits are valid, and reading it again
// could repeat effects, which cannot be undone. So [state.hasNewTopicID] doubts a commit only if the former
// row is known to be of the same cluster.
func (s *state) resumesFormerTopic(p Progress) (former row, ok bool) {
	own := s.rows[p.Partition]
	hasAdvanced := own.Offset > own.First
	if !p.Resumes || hasAdvanced || p.Offset <= own.Offset {
		return row{}, false
	}
	former, ok = s.formerRow(p.Partition)
	return former, ok && former.First <= p.Offset && p.Offset <= former.Offset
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
