package kafka

import "github.com/twmb/franz-go/pkg/kgo"

// tracker computes how far one partition is settled, which means that the sink has committed the
// records' outcomes. The position is the lowest unsettled offset, whether its record is queued or in
// flight. If all records are settled, it is the highest offset plus one. The window is the records that
// are fetched but not committed. The source stops fetching a partition whose window is full.
//
// It does not assume consecutive offsets, because compaction and transactions
// leave gaps. It is not safe for concurrent use.
type tracker struct {
	// entries holds the records from the lowest unsettled one on, in offset order.
	entries []*entry

	// next is the highest offset taken plus one. Before the first record, it is
	// the committed offset, the start position, or unknown.
	next int64

	// epoch is the leader epoch of the last record that the position has passed. A commit carries that
	// epoch, by which the client detects a truncated log.
	epoch int32

	// skipped is the size of the records that [tracker.skip] has passed since the last entry, and
	// takenEpoch is the leader epoch of that entry.
	skipped    int64
	takenEpoch int32

	// These are running totals. taken counts all entries so far. passed counts the entries before the lowest
	// unsettled one. committed counts the entries before the committed offset.
	taken     amount
	passed    amount
	committed amount
}

// unknown is the next offset before any fetch or known commit.
const unknown int64 = -1

// entry is the state of one fetched record.
type entry struct {
	// record is nil once the entry is settled, to free the payload early.
	record *kgo.Record

	offset  int64
	epoch   int32
	bytes   int64
	settled bool

	// delivered is set if the record was delivered before, or if a crashed owner
	// may have delivered it.
	delivered bool
}

// amount is a number of records and their size.
type amount struct {
	records int
	bytes   int64
}

func (a amount) minus(b amount) amount { return amount{a.records - b.records, a.bytes - b.bytes} }

// commitPoint is the content of one partition's commit.
type commitPoint struct {
	offset kgo.EpochOffset

	// passed counts the entries before offset. The commit frees their room in the window.
	passed amount

	// owner is the state for the commit's metadata, ownerRunning or ownerDrained: see [suspectRange].
	owner string
}

// follows reports whether offset is after all tracked records. If not, the log
// was rewound and the tracker is invalid.
func (t *tracker) follows(offset int64) bool { return offset >= t.next }

// take adds a record. Its offset must satisfy follows.
func (t *tracker) take(r *kgo.Record) *entry {
	e := &entry{record: r, offset: r.Offset, epoch: r.LeaderEpoch, bytes: recordBytes(r) + t.skipped}
	t.entries = append(t.entries, e)
	t.next, t.skipped, t.takenEpoch = r.Offset+1, 0, r.LeaderEpoch
	t.taken.records++
	t.taken.bytes += e.bytes
	return e
}

// skip passes a record that belongs to another database (see [Buckets]). Most such records are only a
// gap in the offsets, so they use no entry and cause no commit. Their bytes count, because they share
// the memory of a fetch.
//
// The last record of a fetch gets an entry, which moves the position. The first record of a leader epoch
// gets one too: after a commit with an earlier epoch, the client would report a truncated log.
func (t *tracker) skip(r *kgo.Record, isLast bool) {
	if isLast || t.taken.records == 0 || r.LeaderEpoch != t.takenEpoch { // takenEpoch is not set before the first entry
		t.settle(t.take(r))
		return
	}
	t.skipped += recordBytes(r)
}

// settle marks e as settled. Entries may be settled in any order.
func (t *tracker) settle(e *entry) {
	e.settled, e.record = true, nil
	for len(t.entries) > 0 && t.entries[0].settled {
		t.passFirst()
	}
}

// passFirst advances the position past the first entry.
func (t *tracker) passFirst() {
	first := t.entries[0]
	t.entries[0] = nil // release the entry for garbage collection
	t.entries = t.entries[1:]
	t.epoch = first.epoch
	t.passed.records++
	t.passed.bytes += first.bytes
}

// position returns the point to commit. Before the first record, ok is false,
// because the position has not moved.
func (t *tracker) position() (point commitPoint, ok bool) {
	if t.taken.records == 0 {
		return commitPoint{}, false
	}
	at := kgo.EpochOffset{Epoch: t.epoch, Offset: t.next}
	if len(t.entries) > 0 {
		at.Offset = t.entries[0].offset
	}
	if t.passed.records == 0 { // t.epoch is not set yet
		at.Epoch = t.entries[0].epoch
	}
	return commitPoint{offset: at, passed: t.passed}, true
}

// commit records a successful commit of point.
func (t *tracker) commit(point commitPoint) {
	if point.passed.records > t.committed.records {
		t.committed = point.passed
	}
}

// readyToCommit returns the amount that is ready to commit.
func (t *tracker) readyToCommit() amount { return t.passed.minus(t.committed) }

// window returns the amount fetched past the committed offset.
func (t *tracker) window() amount { return t.taken.minus(t.committed) }

func recordBytes(r *kgo.Record) int64 {
	n := len(r.Key) + len(r.Value)
	for i := range r.Headers {
		n += len(r.Headers[i].Key) + len(r.Headers[i].Value)
	}
	return int64(n)
}
