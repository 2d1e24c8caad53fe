package kafka

import (
	"context"
	"slices"

	"github.com/semel-go/semel/internal/tables/lostcommits"
)

// This file finds the records that Kafka has deleted before they were fetched. The [offsetWriter]
// stores each partition's offset in the consumer's database. It reports deleted records in the transaction
// that moves the stored offset past them, and so before the commit to Kafka passes them. If the consumer
// stores no offsets, the offset writer is off, and this file notes nothing.

// deletions holds the deleted offsets of a partition that are not reported yet, in order.
type deletions []lostcommits.Range

// add appends a range, or extends the last one if both begin at the same offset. That happens if Kafka goes on
// deleting while the source fetches nothing: for example, one check finds 100 to 200, and the next 100 to 300.
func (d *deletions) add(from, to int64) {
	if last := len(*d) - 1; last >= 0 && (*d)[last].From == from {
		(*d)[last].To = to
		return
	}
	*d = append(*d, lostcommits.Range{From: from, To: to})
}

// reached returns a copy of the ranges that begin at or before offset. The caller passes the partition's
// first unsettled offset.
func (d *deletions) reached(offset int64) []lostcommits.Range {
	return slices.DeleteFunc(slices.Clone(*d), func(r lostcommits.Range) bool { return r.From > offset })
}

// remove forgets the ranges that have not grown since they were reported.
func (d *deletions) remove(reported []lostcommits.Range) {
	*d = slices.DeleteFunc(*d, func(r lostcommits.Range) bool { return slices.Contains(reported, r) })
}

// logStartsAt takes the first offset that is still in the partition's log. It notes as deleted all earlier
// offsets that the assignment has not fetched. If the group has no commit, it notes all offsets from 0,
// because a commit may have expired. The report later leaves out the offsets that the partition's row in
// the database has passed. The caller holds mu.
func (a *assignment) logStartsAt(start int64) {
	from := max(a.tracker.next, 0)
	if from < start && !a.member.offsetWriter.isOff() {
		a.written.deleted.add(from, start)
	}
}

// checkLogStarts finds the deletions that no fetch reveals, because the source is paused or no
// record is left. [member.watch] calls it periodically.
func (m *member) checkLogStarts(ctx context.Context) {
	assignments := slices.DeleteFunc(m.all(), func(a *assignment) bool { return !a.hasPosition() })
	if len(assignments) == 0 || m.offsetWriter.isOff() {
		return
	}
	partitions := make([]partition, len(assignments))
	for i, a := range assignments {
		partitions[i] = a.partition
	}
	ctx, cancel := context.WithTimeout(ctx, watchTimeout)
	defer cancel()
	starts, err := listOffsets(ctx, m.client, partitions, logStart)
	if err != nil {
		return // the next check or fetch finds the same deletions
	}
	for _, a := range assignments {
		a.mu.Lock()
		a.logStartsAt(starts[a.partition])
		a.mu.Unlock()
	}
}
