package kafka

import (
	"context"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/control"
)

// This file runs one member of a consumer group. A record passes four of its goroutines. The poll loop
// fetches it in [member.poll], and the [assignment] of its partition delivers it. Once the sink
// has settled the record, the [offsetWriter] writes its offset to the database. The [committer] then
// commits that offset to Kafka.

// shutdownTimeout bounds the last write of offsets to the database, the last commit and leaving the
// group, each separately. An unavailable broker or database must not block shutdown.
const shutdownTimeout = 5 * time.Second

// member holds the client and the assignments of one Run.
//
// The sink is the receiver of the deliveries, usually an inbox. It settles a record once that record may be
// acknowledged. An assignment is one period in which this member owns a partition.
type member struct {
	source *Source
	sink   handler.Sink
	client *kgo.Client
	report *report

	// window limits the fetched, uncommitted records. Each partition has a share
	// of it.
	window amount

	// fail ends the Run with an error.
	fail context.CancelCauseFunc

	logins logins

	// consumer is empty unless the sink is or wraps a [handler.NamedSink].
	consumer string

	// startRule says where a partition without a commit starts.
	startRule startRule

	// partitionCounts holds the highest number of partitions seen for each topic. Only [member.watch],
	// the periodic check of brokers and topics, uses it.
	partitionCounts map[string]int

	// down points to the error of watch's last check, which is nil if the member could read all its topics.
	// The pointer itself is nil before the first check.
	down atomic.Pointer[error]

	// steps holds the failures that may keep the member from reading: see [member.checkReading].
	steps steps

	// throttle tells the checks of watch whether a quota explains their timeout.
	throttle throttle

	// wasUnread is set if the last [member.checkReading] has found a failure. Only watch uses it.
	wasUnread bool

	// otherConsumers holds the consumers in the same group that were already
	// logged. Only watch uses it.
	otherConsumers map[string]bool

	// drain is how long the deliveries of a revoked partition may take.
	drain time.Duration

	// revokeCommit is the timeout of the commit after that drain. It is half of the time that the drain
	// leaves of the rebalance timeout, because the member must also rejoin the group.
	revokeCommit time.Duration

	// inFlight counts the deliveries that are neither settled nor returned.
	inFlight sync.WaitGroup

	deliverLoops sync.WaitGroup
	commits      *committer
	offsetWriter *offsetWriter
	polls        pollSync // keeps rebalances and restarts apart from the poll loop
	filter       filter   // finds the records of other databases, if the source has buckets

	// shares is the number of assignments, which share the window. Writers hold mu, but readers do not.
	shares atomic.Int64

	// mu guards the fields below.
	mu          sync.Mutex
	assignments map[partition]*assignment

	// firstCounts holds each topic's number of partitions when the Run first saw it.
	firstCounts map[string]int

	// ending is set when polling has ended. It prevents new assignments.
	ending bool
}

// newMember checks the options and returns a member that has not joined the
// group.
func newMember(ctx context.Context, s *Source, sink handler.Sink, fail context.CancelCauseFunc) (*member, error) {
	m := &member{
		source:          s,
		sink:            sink,
		logins:          logins{patience: s.loginPatience},
		filter:          filter{buckets: s.config.Buckets},
		assignments:     map[partition]*assignment{},
		partitionCounts: map[string]int{},
		firstCounts:     map[string]int{},
		otherConsumers:  map[string]bool{},
	}
	if named, ok := control.SinkAs[handler.NamedSink](ctx, sink); ok {
		m.consumer = named.Consumer()
	}
	m.fail = func(err error) {
		s.health.failed(err) // report it before the drain, which may be slow
		fail(err)
	}
	client, err := newClient(ctx, m, s.opts)
	if err != nil {
		return nil, err
	}
	rebalanceTimeout := client.OptValue(kgo.RebalanceTimeout).(time.Duration)
	config, err := s.config.withDefaults(rebalanceTimeout)
	if err != nil {
		client.Close()
		return nil, err
	}
	m.startRule, err = readStartRule(client)
	if err != nil {
		client.Close()
		return nil, err
	}
	m.report = newReport(config.Logger, config.Group, &s.health)
	if resetMaySkip(client) {
		m.report.logger.WarnContext(ctx, "kgo.ConsumeResetOffset is ignored, because it could skip records",
			slog.String("todo", "remove it; kgo.ConsumeStartOffset sets the start of a new group"))
		client.Close() // only a client reveals its options, and it cannot change them
		client, err = newClient(ctx, m, append(slices.Clone(s.opts), resetToStart()))
		if err != nil {
			return nil, err
		}
	}
	m.client = client
	m.window = amount{config.WindowRecords, config.WindowBytes}
	m.drain = config.DrainTimeout
	m.revokeCommit = (rebalanceTimeout - m.drain) / 2
	m.commits = newCommitter(m)
	m.offsetWriter = newOffsetWriter(ctx, m)
	return m, nil
}

// run joins the group and consumes until ctx ends.
func (m *member) run(ctx context.Context) {
	var helpers sync.WaitGroup
	watching, stopWatching := context.WithCancel(ctx)
	// The committer and the offset writer outlive ctx, because the last offsets are written after the drain.
	committing, stopCommitting := context.WithCancel(context.WithoutCancel(ctx))
	helpers.Go(func() { m.watch(watching) })
	helpers.Go(func() { m.commits.run(committing) })
	helpers.Go(func() { m.offsetWriter.run(committing, ctx) })
	defer helpers.Wait()
	defer stopCommitting()
	defer stopWatching()

	if err := m.admit(ctx); err != nil {
		m.fail(err)
	}
	if ctx.Err() == nil {
		control.EndStartCheck(ctx)
		m.client.AddConsumeTopics(m.source.config.Topics...) // joins the group, in the background
	}
	m.poll(ctx)

	// ctx has ended. Wait for the deliveries in flight, then write and commit their offsets.
	m.mu.Lock()
	m.ending = true
	m.mu.Unlock()
	m.deliverLoops.Wait()
	m.inFlight.Wait()
	m.polls.without(func() { // no poll or restart can replace an assignment while this function runs
		for _, a := range m.all() {
			a.end() // the last commit can then tell the next owner that no record is in flight
		}
	})
	m.offsetWriter.flush(shutdownTimeout)
	m.leave(ctx, stopCommitting)
}

// leave commits the settled offsets and leaves the group.
func (m *member) leave(ctx context.Context, stopCommitting func()) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), shutdownTimeout)
	defer cancel()
	m.commits.flush(ctx)
	stopCommitting() // leaving revokes the partitions, which must not wait for another commit

	ctx, cancel = context.WithTimeout(context.WithoutCancel(ctx), shutdownTimeout)
	defer cancel()
	if err := m.client.LeaveGroupContext(ctx); err != nil {
		m.report.warn("leaving the consumer group failed; membership ends with the session timeout", err)
	}
	m.client.Close()
}

// share returns each partition's part of the window. A rebalance changes that part, but resumes no paused
// partition itself. The partition's next commit compares its records with the new part.
func (m *member) share() amount {
	n := max(m.shares.Load(), 1)
	return amount{max(m.window.records/int(n), 1), max(m.window.bytes/n, 1)}
}

// all returns a snapshot of the assignments.
func (m *member) all() []*assignment {
	m.mu.Lock()
	defer m.mu.Unlock()
	all := make([]*assignment, 0, len(m.assignments))
	for _, a := range m.assignments {
		all = append(all, a)
	}
	return all
}

func (m *member) wakeAll() {
	for _, a := range m.all() {
		a.signal()
	}
}
