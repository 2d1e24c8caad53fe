package kafka

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/cenkalti/backoff/v4"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/jitter"
	"github.com/semel-go/semel/internal/postgres/durable"
	"github.com/semel-go/semel/internal/tables/lostcommits"
)

// This file delivers the fetched records of one partition to the sink, usually an inbox. The sink
// settles a delivery when its outcome is committed, or returns it for redelivery. Other files define
// these terms:
//
//   - The window limits the records that are fetched but not committed (see [member]).
//   - The owner state, in a commit's metadata, tells the next owner whether records may be in flight.
//   - Suspects are the records that a crashed owner may have been handling (see [suspectRange]).

// Bounds of the delay before a returned or refused record is redelivered.
const (
	redeliveryBase = 50 * time.Millisecond
	redeliveryMax  = time.Second
)

type partition struct {
	topic string
	id    int32
}

// assignment is one period in which this member owns a partition. If the
// partition is assigned again, it gets a new assignment, and deliveries of the
// old one end without effect.
//
// Each assignment has a goroutine, deliverLoop, that delivers its records sequentially. A
// blocked sink therefore delays only this partition, never the poll loop or a
// rebalance.
type assignment struct {
	partition partition
	member    *member

	// revoked is closed when the assignment ends.
	revoked chan struct{}

	// idle is closed when the assignment has ended and no delivery is in flight.
	idle chan struct{}

	// wake wakes deliverLoop. One pending signal is enough.
	wake chan struct{}

	// stop ends deliverLoop.
	stop context.CancelFunc

	// mu guards the fields below.
	mu       sync.Mutex
	tracker  tracker
	suspects suspectRange
	written  writtenOffset

	// ownerState is the owner state in the last commit, such as ownerRunning.
	ownerState string

	// pinnedAs is set if the start position must be committed even before the first record is fetched, and is
	// the owner state of that commit. The source has then chosen that position itself, as in [assignment.pin].
	pinnedAs string

	// topicID is the topic id of the latest fetch.
	topicID topicID

	// checkedAt is the next offset as [member.findUnread] last saw it, or nil.
	checkedAt *int64

	// queue holds the fetched records that are not delivered yet.
	queue []*entry

	// redeliveries holds the returned and refused records, sorted by offset. They
	// are delivered before queue.
	redeliveries []*entry

	// redeliverAt is the earliest time of the next redelivery, and backoff chooses that delay.
	redeliverAt time.Time
	backoff     *backoff.ExponentialBackOff

	// inFlight counts the deliveries that are neither settled nor returned.
	inFlight int

	// returning is set from the return of a delivery until inFlight reaches zero.
	returning bool

	// fetchPaused is set while the partition is not fetched, because its window is full or it waits for a
	// restart (see [assignment.interrupt]).
	fetchPaused bool

	ended bool
}

func newAssignment(m *member, p partition, stop context.CancelFunc) *assignment {
	return &assignment{
		partition: p,
		member:    m,
		revoked:   make(chan struct{}),
		idle:      make(chan struct{}),
		wake:      make(chan struct{}, 1),
		stop:      stop,
		tracker:   tracker{next: unknown},
		written:   writtenOffset{offset: unknown},
		backoff:   jitter.New(redeliveryBase, redeliveryMax),
	}
}

// deliverLoop delivers records until ctx ends.
func (a *assignment) deliverLoop(ctx context.Context) {
	timer := time.NewTimer(0)
	defer timer.Stop()
	for ctx.Err() == nil {
		d, wait := a.nextDelivery()
		if d != nil {
			checked := a.member.offsetWriter.withCheckedServer(ctx, d.server)
			if err := a.member.sink.Deliver(checked, d.forSink()); err != nil {
				d.refused(err)
			}
			continue
		}
		timer.Reset(wait)
		select {
		case <-ctx.Done():
		case <-a.wake:
		case <-timer.C:
		}
	}
}

// nextDelivery returns the next delivery, or how long deliverLoop may sleep.
//
// Newer records wait for a returned record, because they may have its key.
func (a *assignment) nextDelivery() (d *delivery, wait time.Duration) {
	a.mu.Lock()
	defer a.mu.Unlock()
	const untilWoken = time.Hour
	if !a.mayDeliver() {
		return nil, untilWoken
	}
	from := &a.queue
	if len(a.redeliveries) > 0 {
		if wait := time.Until(a.redeliverAt); wait > 0 {
			return nil, wait
		}
		from = &a.redeliveries
	}
	if len(*from) == 0 {
		return nil, untilWoken
	}
	e := (*from)[0]
	(*from)[0] = nil // release the entry for garbage collection
	*from = (*from)[1:]
	a.inFlight++
	a.member.inFlight.Add(1)
	return &delivery{assignment: a, entry: e, topicID: a.topicID, server: a.written.server}, 0
}

// mayDeliver reports whether deliverLoop may start a delivery. The caller holds mu.
//
// A returned record waits for all deliveries in flight, because an earlier one may be returned too.
// All records wait for a commit with ownerRunning, so that the next owner can detect a crash. All
// records also wait for the check for lost commits.
func (a *assignment) mayDeliver() bool {
	isAdmitted := a.written.admits() || a.member.offsetWriter.isOff()
	return isAdmitted && !a.ended && !a.returning && a.ownerState == ownerRunning && !a.member.source.paused.Load()
}

// startAt records the group's committed offset and its owner state, unless the assignment has a position
// already. It reports whether the previous owner may have crashed.
func (a *assignment) startAt(committed int64, ownerState string) (suspected bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.tracker.next != unknown {
		return false
	}
	a.tracker.next, a.written.offset, a.ownerState = committed, committed, ownerState

	// Only a Semel source writes these two states. Any other commit comes from an operator or another client.
	a.written.resumes = ownerState == ownerRunning || ownerState == ownerDrained
	if ownerState != ownerRunning {
		return false
	}
	a.suspects = suspect(a.member.maxSuspects())
	return true
}

// hasPosition reports whether the next offset is known.
func (a *assignment) hasPosition() bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.tracker.next != unknown
}

// pin sets the position of a partition without a commit. The next commit stores it.
func (a *assignment) pin(offset int64) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.tracker.next, a.written.offset, a.pinnedAs = offset, offset, ownerDrained
}

// pinFirst is like pin for the first offset of the log. Only the state ownerRunning has room for the
// consumer's name, which keeps other consumers out of the group.
func (a *assignment) pinFirst(offset int64) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.logStartsAt(offset) // the group's commit may have expired, and unread records with it
	a.tracker.next, a.written.offset, a.pinnedAs = offset, offset, ownerRunning
}

// enqueue queues the records of a non-empty fetch without blocking. It returns the expected offset and
// the number of records that were deleted before the fetch. If the log was rewound, enqueue queues
// nothing and returns false. The caller must then replace the assignment. The slice foreign marks the
// records that belong to other databases: see [filter.findForeign].
func (a *assignment) enqueue(f *kgo.FetchPartition, id topicID, foreign []bool) (expected, lost int64, ok bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	first, expected := f.Records[0].Offset, a.tracker.next
	if a.ended {
		return expected, 0, true // revoked: the new owner fetches these records
	}
	if !a.tracker.follows(first) {
		return expected, 0, false
	}
	if expected != unknown && expected < f.LogStartOffset {
		lost = min(first, f.LogStartOffset) - expected
	}
	a.logStartsAt(min(first, f.LogStartOffset))

	// The first fetch allows a commit of the start position. That commit passes no record, so it needs no
	// write to the database.
	if a.tracker.taken.records == 0 {
		a.written.committable = commitPoint{offset: kgo.EpochOffset{Epoch: f.Records[0].LeaderEpoch, Offset: first}}
		// If records before the first one are missing, the commit stays before that gap. The next owner must
		// see the same gap until the database has recorded it.
		if expected != unknown && expected < first {
			a.written.committable.offset = kgo.EpochOffset{Epoch: -1, Offset: expected} // -1: the epoch is unknown
		}
	}
	if expected == unknown { // the group has no commit, so the first record is the start
		a.written.offset = first
		a.member.offsetWriter.writeSoon()
	}
	a.topicID = id
	a.written.landmarks.offer(f.Records[0]) // its hash may later reveal a recreated topic: see [landmarks]
	a.suspects.logEnds(f.HighWatermark)     // a crashed owner cannot have had records beyond the log's end
	for i, r := range f.Records {
		if foreign != nil && foreign[i] {
			a.tracker.skip(r, i == len(f.Records)-1)
			continue
		}
		e := a.tracker.take(r)
		e.delivered = a.suspects.covers(r.Offset) // a suspect goes to the sink as a redelivery
		if r.Attrs.IsControl() {
			a.tracker.settle(e) // lets the commit pass the end of a transaction
			continue
		}
		a.queue = append(a.queue, e)
	}

	w, limit := a.tracker.window(), a.member.share()
	if w.records >= limit.records || w.bytes >= limit.bytes {
		a.pauseFetching()
	}
	if a.ownerState != ownerRunning { // deliveries wait for a commit with that state
		a.member.commits.commitSoon()
	}
	if foreign != nil {
		a.writeAtHalfWindow() // skipped records settle without a delivery, and may fill the window alone
	}
	a.signal()
	return expected, lost, true
}

// writeAtHalfWindow asks for an early write and commit of the offset, if settled records fill half of
// the partition's window. Otherwise a fast partition would wait for the next interval. The caller
// holds mu.
func (a *assignment) writeAtHalfWindow() {
	u, limit := a.tracker.readyToCommit(), a.member.share()
	if 2*u.records >= limit.records || 2*u.bytes >= limit.bytes {
		a.member.offsetWriter.writeSoon()
	}
}

// requeue queues e for redelivery, unless the assignment has ended. The caller holds mu.
func (a *assignment) requeue(e *entry) {
	if a.ended {
		return
	}
	e.delivered, a.returning = true, true
	i, _ := slices.BinarySearchFunc(a.redeliveries, e, func(a, b *entry) int { return cmp.Compare(a.offset, b.offset) })
	a.redeliveries = slices.Insert(a.redeliveries, i, e)
	// The fixed part of the delay lets records that are returned together arrive
	// and be sorted.
	a.redeliverAt = time.Now().Add(redeliveryBase/2 + a.backoff.NextBackOff())
	a.signal()
}

// end stops the assignment for good. Deliveries in flight may finish.
func (a *assignment) end() {
	a.mu.Lock()
	defer a.mu.Unlock()
	if !a.ended {
		a.close()
	}
	a.written.interrupted = false // cancels a pending restart: see [assignment.interrupt]
	a.resumeFetching()            // the client would keep the pause for the next assignment
}

// close stops deliverLoop and revokes the deliveries. The caller holds mu.
func (a *assignment) close() {
	a.stop()
	a.ended = true
	a.queue, a.redeliveries = nil, nil
	close(a.revoked)
	if a.inFlight == 0 {
		close(a.idle)
	}
}

// position returns the point to commit. If the sink keeps offsets, that is the last point that the
// offset writer has allowed, which may be behind the tracker's. If the broker already has that point, ok is
// false unless all is true.
func (a *assignment) position(all bool) (point commitPoint, ok bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	point, ok = a.tracker.position()
	if ok && !a.member.offsetWriter.isOff() {
		point = a.written.committable
	}
	point.owner = ownerRunning
	if !ok && a.pinnedAs != "" {
		point, ok = commitPoint{offset: kgo.EpochOffset{Epoch: -1, Offset: a.tracker.next}, owner: a.pinnedAs}, true
	}
	if a.ended && a.inFlight == 0 && a.suspects.over(point.offset.Offset) {
		// This is a clean handover. If suspects of an earlier crash lay ahead, the state would stay
		// ownerRunning, so that the next owner suspects them too.
		point.owner = ownerDrained
	}
	changed := point.owner != a.ownerState || point.passed.records > a.tracker.committed.records
	return point, ok && (all || changed)
}

// committed records a successful commit of point. The first commit starts
// deliveries. Fetching resumes when half of the partition's window is free.
func (a *assignment) committed(point commitPoint) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.tracker.commit(point)
	if a.ownerState != point.owner {
		a.ownerState = point.owner
		a.signal()
	}
	w, limit := a.tracker.window(), a.member.share()
	halfFree := w.records <= limit.records/2 && w.bytes <= limit.bytes/2
	if halfFree && !a.written.interrupted {
		a.resumeFetching()
	}
}

func (a *assignment) pauseFetching() {
	if !a.fetchPaused {
		a.fetchPaused = true
		a.member.client.PauseFetchPartitions(a.partition.set())
	}
}

func (a *assignment) resumeFetching() {
	if a.fetchPaused {
		a.fetchPaused = false
		a.member.client.ResumeFetchPartitions(a.partition.set())
	}
}

// signal wakes deliverLoop.
func (a *assignment) signal() {
	select {
	case a.wake <- struct{}{}:
	default:
	}
}

func (p partition) set() map[string][]int32 { return map[string][]int32{p.topic: {p.id}} }

// delivery tracks one call of the sink for an entry.
type delivery struct {
	assignment *assignment
	entry      *entry
	topicID    topicID

	// server is the database server that the offset writer has checked for this assignment: see [offsetWriter.withCheckedServer].
	server durable.Server

	// ended is guarded by the assignment's mutex.
	ended bool
}

func (d *delivery) forSink() *handler.Delivery {
	a := d.assignment
	return &handler.Delivery{
		Message:  message(d.entry.record, d.topicID, d.entry.delivered),
		Settled:  d.settled,
		Returned: d.returned,
		Revoked:  a.revoked,
	}
}

func (d *delivery) settled() {
	d.finish(func(a *assignment) {
		a.tracker.settle(d.entry)
		a.backoff.Reset()
		a.writeAtHalfWindow()
	})
}

func (d *delivery) returned(cause error) {
	d.finish(func(a *assignment) {
		if errors.Is(cause, lostcommits.ErrUnchecked) { // the database server has changed, and may lack earlier commits
			a.interrupt()
		}
		a.requeue(d.entry)
	})
}

// refused ends a delivery that the sink did not take.
func (d *delivery) refused(error) {
	d.finish(func(a *assignment) {
		delivered := d.entry.delivered
		a.requeue(d.entry)
		d.entry.delivered = delivered // requeue has set it, but a refusal is no delivery
	})
}

// finish ends d and applies its result. Only the first call has an effect.
func (d *delivery) finish(apply func(*assignment)) {
	a := d.assignment
	a.mu.Lock()
	defer a.mu.Unlock()
	if d.ended {
		return
	}
	d.ended = true
	apply(a)
	a.inFlight--
	if a.inFlight == 0 {
		a.returning = false
		a.signal()
		if a.ended {
			close(a.idle)
		}
		if a.written.interrupted {
			a.member.offsetWriter.writeSoon()
		}
	}
	a.member.inFlight.Done()
}
