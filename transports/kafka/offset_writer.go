package kafka

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"time"

	"github.com/semel-go/semel/internal/control"
	"github.com/semel-go/semel/internal/postgres/durable"
	"github.com/semel-go/semel/internal/tables/buckets"
	"github.com/semel-go/semel/internal/tables/lostcommits"
)

// This file notices commits that the sink's database has lost (ADR 20). The terms sink, settled and
// assignment are defined at [member].
//
// The offset writer writes each settled offset to the partition's row in the table partition_offsets. If
// the row survives a failover, so do the effects of all earlier records. The writer then copies the offset
// to Kafka, as one of the [checkpoints], and only then lets the [committer] commit it. So a row that is below
// its checkpoint reveals a loss.
//
// An assignment delivers only after its row has been compared with that checkpoint, and only to the
// database server that answered. If the server changes, the offset writer replaces the assignment. The new
// one starts at the last written offset, or at the first lost record after a decision to go back.

// idleCheckInterval is the longest time between two checks of the database.
const idleCheckInterval = 2 * time.Second

// offsetWriter writes settled offsets to the sink's database. Each write returns a [lostcommits.Verdict] for
// each partition, such as to continue or to restart. The offset writer has its own goroutine, so an
// unavailable database delays no commit of earlier offsets.
type offsetWriter struct {
	member *member

	// offsets reads and writes the rows in the sink's database. It is nil if the sink keeps no offsets.
	offsets lostcommits.Tracker

	checkpoints checkpoints

	// soon requests an early round. One pending signal is enough.
	soon chan struct{}

	// flushes requests a round. The offset writer closes the received channel after it.
	flushes chan chan struct{}

	// done is closed when run has returned.
	done chan struct{}

	// syncedAt is the time of the last check of the database.
	syncedAt time.Time

	// renewedAt is when the checkpoints of idle partitions were last saved.
	renewedAt time.Time
}

// writtenOffset is the offset writer's state of an assignment. The assignment's mutex guards it.
type writtenOffset struct {
	// topicID is empty until the partition's checkpoint is loaded.
	topicID string

	// inheritedID is the topicID of the interrupted assignment whose offset this one has taken over.
	inheritedID string

	// resumes is set if the assignment has started at an offset that a Semel source committed, and not an
	// operator or another client.
	resumes bool

	// known is the latest content of the partition's row.
	known lostcommits.Checkpoint

	// foreign is the offset of a checkpoint that this consumer wrote for a database with another identity.
	foreign int64

	// deleted holds the offsets that Kafka has deleted unread, until the database has recorded them.
	deleted deletions

	// landmarks and evidence tell a recreated topic from one that only has a new id: see [examine].
	landmarks landmarks
	evidence  lostcommits.Evidence

	// unwatched is set if the assignment delivers without a check; see [lostcommits.Unwatched].
	unwatched bool

	// server is the database server on which the partition's row was compared with its checkpoint. It is
	// zero until then.
	server durable.Server

	// offset is the assignment's start, and later its last written offset. If the server changes, the
	// partition is read again from there.
	offset int64

	// committable is the highest position that may be committed without a further write.
	committable commitPoint

	// interrupted is set if the assignment has ended, and a new one must start at offset.
	interrupted bool

	// rewound is set once a verdict has moved offset back, and keeps the offset writer from writing this
	// assignment's position. Unlike interrupted, it stays set if a shutdown or a rebalance cancels the
	// restart. A write would then mark the lost records as read again, although they were not.
	rewound bool
}

// admits reports whether a verdict has allowed the assignment to deliver.
func (o *writtenOffset) admits() bool { return !o.server.Started.IsZero() || o.unwatched }

func newOffsetWriter(ctx context.Context, m *member) *offsetWriter {
	w := &offsetWriter{
		member:      m,
		checkpoints: newCheckpoints(m),
		soon:        make(chan struct{}, 1),
		flushes:     make(chan chan struct{}),
		done:        make(chan struct{}),
	}
	if sink, ok := control.SinkAs[lostcommits.Sink](ctx, m.sink); ok {
		w.offsets = sink.Track(lostcommits.Group{Name: m.source.config.Group, AutoRecover: m.source.config.AutoRecover, Buckets: m.source.config.Buckets.owned()})
	}
	return w
}

// isOff reports whether the sink keeps no offsets. That never changes during a run.
func (w *offsetWriter) isOff() bool { return w.offsets == nil }

// withCheckedServer returns the context of a delivery. It tells the sink which database server the
// assignment has checked. If the sink meets another one, it returns the delivery with
// [lostcommits.ErrUnchecked]. Unlike the rounds of the offset writer, it runs in the assignment's
// goroutine.
func (w *offsetWriter) withCheckedServer(ctx context.Context, server durable.Server) context.Context {
	if w.isOff() {
		return ctx
	}
	return w.offsets.Bind(ctx, server)
}

// run makes a round at each interval and on request, until ctx ends. A round loads missing checkpoints
// and writes the settled offsets. The context consuming ends earlier than ctx, when the shutdown begins.
// From then on, run restarts no interrupted assignment.
func (w *offsetWriter) run(ctx, consuming context.Context) {
	defer close(w.done)
	if w.isOff() {
		return
	}
	defer w.offsets.Close()
	ticker := time.NewTicker(w.member.source.commitEvery)
	defer ticker.Stop()
	for {
		var flushed chan struct{}
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
		case <-w.soon:
		case flushed = <-w.flushes:
			w.syncedAt = time.Time{} // idle partitions get a last check too
		}
		w.member.restartInterrupted(consuming)
		w.round(ctx)
		if flushed != nil {
			close(flushed)
		}
	}
}

// flush tries once to write all settled offsets, and waits at most for timeout.
// After a failure, the next owner reads again from the last written offset.
func (w *offsetWriter) flush(timeout time.Duration) {
	expired, flushed := time.After(timeout), make(chan struct{})
	select {
	case w.flushes <- flushed:
	case <-w.done:
		return
	case <-expired:
		return
	}
	select {
	case <-flushed:
	case <-expired:
	}
}

// writeSoon asks for a round, and so for a commit, before the interval is over.
func (w *offsetWriter) writeSoon() {
	if w.isOff() {
		w.member.commits.commitSoon()
	}
	select {
	case w.soon <- struct{}{}:
	default:
	}
}

// round writes once, and logs its failure.
func (w *offsetWriter) round(ctx context.Context) {
	m := w.member
	if err := w.load(ctx); err != nil && ctx.Err() == nil {
		m.report.warn("could not check newly assigned partitions for lost database commits; retrying", err)
	}
	err := w.writeOffsets(ctx)
	switch {
	case errors.Is(err, buckets.ErrRefused):
		m.fail(err)
	case err != nil && ctx.Err() == nil:
		m.report.warn("could not save offsets in the database; delaying the Kafka offset commit", err)
	}
	var failure error
	// A member without partitions reports no failure, because it saves no checkpoint whose success could end
	// that report.
	if m.shares.Load() > 0 {
		failure = w.checkpoints.brokersError()
	}
	w.offsets.ReportCheckpoints(failure)
}

// load gives new assignments their topic id and their checkpoint.
func (w *offsetWriter) load(ctx context.Context) error {
	var assignments []*assignment
	for _, a := range w.member.all() {
		if progress, _, ok := a.progress(); ok && progress.TopicID == "" {
			assignments = append(assignments, a)
		}
	}
	if len(assignments) == 0 {
		w.member.steps.loadMarks.set(nil)
		return nil
	}
	identity, err := w.offsets.Identity(ctx)
	if err != nil {
		return err
	}
	topicIDs, found, err := w.checkpoints.load(ctx, identity, w.member.source.config.Topics)
	w.member.steps.loadMarks.set(err)
	if err != nil {
		return err
	}
	for _, a := range assignments {
		a.loaded(topicIDs[a.partition.topic], found[a.partition])
	}
	return nil
}

// writeOffsets writes the settled offsets and their checkpoints, and applies the verdicts.
func (w *offsetWriter) writeOffsets(ctx context.Context) error {
	var assignments []*assignment
	var partitions []lostcommits.Progress
	var positions []commitPoint
	isDue := time.Since(w.syncedAt) >= idleCheckInterval
	for _, a := range w.member.all() {
		if progress, position, ok := a.progress(); ok && progress.TopicID != "" {
			progress.Cluster = w.checkpoints.cluster
			assignments, partitions, positions = append(assignments, a), append(partitions, progress), append(positions, position)
			isDue = isDue || progress.IsNew()
		}
	}
	if !isDue {
		return nil
	}
	verdicts, err := w.offsets.Sync(ctx, partitions)
	if err != nil {
		return err
	}
	w.syncedAt = time.Now()

	// The checkpoints of idle partitions are saved too, before they expire. After a failed request they may also
	// be outdated.
	renews := time.Since(w.renewedAt) >= w.member.source.renewEvery || w.checkpoints.failure != nil
	if renews {
		w.renewedAt = time.Now()
	}
	written := make(map[lostcommits.Partition]lostcommits.Checkpoint)
	for i, v := range verdicts {
		if v.Step == lostcommits.Continue && (partitions[i].IsNew() || renews) {
			written[partitions[i].Partition] = v.Checkpoint
		}
	}
	w.checkpoints.save(ctx, written)
	for i, a := range assignments {
		if verdicts[i].Recreated {
			w.reportRecreated(a.partition, partitions[i].Offset, verdicts[i].Step)
		}
		a.applyVerdict(verdicts[i], positions[i], partitions[i].Deleted)
	}
	w.member.commits.commitSoon()
	w.examineAll(ctx, assignments, partitions, verdicts)
	return nil
}

// reportRecreated logs that the group's commit belongs, or may belong, to a deleted topic of the same name:
// see [lostcommits.Verdict.Recreated].
func (w *offsetWriter) reportRecreated(at partition, committed int64, step lostcommits.Step) {
	m, offset := w.member, slog.Int64("committed_offset", committed)
	if step != lostcommits.Restart {
		m.report.partition(at, "the topic is a mirror or was recreated; continuing at the committed offset", offset,
			slog.String("todo", "if it was recreated, stop the group and move it to the start of this partition"))
		return
	}
	m.source.health.rewound()
	m.report.partition(at, "the committed offset belongs to a deleted topic; reading the new topic from its start", offset)
}

// progress returns the assignment's state for the database. The result position may be committed once that
// state is written. ok is false if the assignment has no start yet, or needs a restart.
func (a *assignment) progress() (p lostcommits.Progress, position commitPoint, ok bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	p = lostcommits.Progress{
		Partition: lostcommits.Partition{Topic: a.partition.topic, TopicID: a.written.topicID, Number: a.partition.id},
		Resumes:   a.written.resumes && !a.written.admits(),
		Evidence:  a.written.evidence,
		Known:     a.written.known,
		Foreign:   a.written.foreign,
		Server:    a.written.server,
		Offset:    a.written.offset,
	}
	// In a recreated topic, the group's commit may belong to the former topic. Records of other databases
	// (see [Buckets]) settle without a delivery, but must not advance the row until the source has
	// replaced that commit. So the row advances only once a verdict has allowed deliveries, and the last
	// commit has an owner state: the note in its metadata that says whether the owner is still running.
	hasBegun := a.written.admits() && a.ownerState != ""
	if settled, moved := a.tracker.position(); moved && hasBegun {
		p.Offset, position = settled.offset.Offset, settled
	}
	p.Deleted = a.written.deleted.reached(p.Offset)
	p.Landmark = a.written.landmarks.before(p.Offset)
	return p, position, a.written.offset != unknown && !a.written.interrupted && !a.written.rewound
}

// loaded records the partition's checkpoint. A checkpoint counts only up to the assignment's start,
// because the later records are read again in any case.
func (a *assignment) loaded(topicID string, found mark) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if topicID == "" {
		return
	}
	// The argument topicID is the topic's present id. If the topic was recreated a moment ago, the
	// assignment's offsets belong to the former id. So the id of its latest fetch, or else that of the
	// assignment that it has replaced, takes precedence. A checkpoint under another id does not count.
	a.written.topicID = cmp.Or(a.topicID.String(), a.written.inheritedID, topicID)
	if a.written.topicID != topicID {
		found = mark{}
	}
	a.written.foreign = min(found.foreign, a.written.offset)
	if found.own.Offset > a.written.known.Offset {
		a.written.known = found.own
	}
	a.written.known.Offset = min(a.written.known.Offset, a.written.offset)
	a.written.known.First = min(a.written.known.First, a.written.offset)
}

// applyVerdict lets the assignment continue, wait or restart, as the database has decided. The arguments
// position and deleted are those that [assignment.progress] returned before that decision.
func (a *assignment) applyVerdict(v lostcommits.Verdict, position commitPoint, deleted []lostcommits.Range) {
	a.mu.Lock()
	defer a.mu.Unlock()
	switch v.Step {
	case lostcommits.Unwatched:
		a.written.unwatched = true
		a.written.deleted.remove(deleted)
		a.advance(v.Offset, position)
		return
	case lostcommits.Continue:
		a.written.known, a.written.server = v.Checkpoint, v.Server
		a.written.deleted.remove(deleted)
		a.advance(v.Offset, position)
	case lostcommits.Restart:
		a.written.offset, a.written.rewound = v.Offset, true
		a.interrupt()
	case lostcommits.Wait, lostcommits.Examine:
	}
	if a.written.unwatched { // checks have become possible, but the deliveries in flight began without one
		a.interrupt()
	}
}

// advance lets the assignment commit position, and deliver. The caller holds mu.
func (a *assignment) advance(offset int64, position commitPoint) {
	a.written.offset = offset
	if position.passed.records > 0 { // otherwise no record is settled, and the start remains the point to commit
		a.written.committable = position
	}
	a.signal()
}
