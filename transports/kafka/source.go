package kafka

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/control"
)

var (
	_ handler.Source = (*Source)(nil)
	_ handler.Pauser = (*Source)(nil)
)

// errAlreadyRunning is returned by [Source.Run] when another Run has not ended.
var errAlreadyRunning = errors.New("source is already running: create one source for each Run")

// description holds the source's facts for an inbox and a semel.Service. The alias keeps the field unexported.
type description = control.Description

// Source consumes Kafka topics as one member of a consumer group. Create one
// with [NewSource]. It is safe for concurrent use.
type Source struct {
	description

	config SourceConfig
	opts   []kgo.Opt
	paused atomic.Bool
	health health // the counters for Stats

	// isAdmitted is set once a Run has passed [member.admit].
	isAdmitted atomic.Bool

	// recommitAfter, commitEvery, renewEvery and watchEvery are recommitDelay, commitInterval,
	// renewInterval and watchInterval, except in tests.
	recommitAfter time.Duration
	commitEvery   time.Duration
	renewEvery    time.Duration
	watchEvery    time.Duration

	// loginPatience is the constant of that name, except in tests.
	loginPatience time.Duration

	// mu guards member.
	mu sync.Mutex

	// member is nil unless Run is in progress.
	member *member
}

// NewSource returns a source. It does no I/O. [Source.Run] reports errors in
// config and opts.
//
// The source builds its own client from opts: seed brokers, TLS, SASL,
// timeouts, balancers, a static member id. The options may override these
// defaults:
//
//   - the cooperative-sticky balancer
//   - records of committed transactions only
//   - a new group starts at the oldest record, and Run refuses that if the record is over an hour old
//   - fetches of at most 16 MB
//   - a connection timeout of 10 seconds
//
// The session timeout is the client's, 45 seconds. The partitions of a killed member wait that long.
// With a shorter one, a single unresponsive connection can remove a healthy member from its group.
//
// The source overrides options for the group, topics, commits and rebalance
// callbacks. It rejects automatic commits, BlockRebalanceOnPoll, ConsumeRegex, resetting to the end,
// and a seed broker with white space or a login. It ignores any other kgo.ConsumeResetOffset that could
// skip records, such as a time, and warns. It obeys kgo.NoResetOffset and kgo.RewindOffset.
func NewSource(config SourceConfig, opts ...kgo.Opt) *Source {
	config.Topics = slices.Clone(config.Topics)
	if config.Buckets != nil && config.Group != "" {
		config.Buckets = new(*config.Buckets)
		config.Group = config.Buckets.owned().Group(config.Group)
	}
	opts = slices.Clone(opts)

	s := &Source{
		config:        config,
		opts:          opts,
		recommitAfter: recommitDelay,
		commitEvery:   commitInterval,
		renewEvery:    renewInterval,
		watchEvery:    watchInterval,
		loginPatience: loginPatience,
	}
	s.description = control.Describe(s, control.Facts{
		Places:      placesOf(config, opts),
		Topics:      len(config.Topics),
		Buckets:     new(control.BucketRange(config.Buckets.owned())), // nil Buckets give the zero range
		Invalid:     config.validate(),
		ChecksStart: true, // see member.admit
	})
	return s
}

// Run joins the group and delivers messages to sink until ctx ends. It then
// waits until all deliveries are settled or returned, commits, leaves the
// group, and returns nil. Run may be called again after it returns, but not
// concurrently.
//
// If a broker is unavailable or a topic is missing, Run logs the problem and
// waits. It returns an error when waiting cannot help; see the package comment.
func (s *Source) Run(ctx context.Context, sink handler.Sink) error {
	if err := s.config.validate(); err != nil {
		return fmt.Errorf("consume from Kafka: %w", err)
	}
	if err := control.CheckWrapper(ctx, s); err != nil {
		return fmt.Errorf("consume from Kafka: %w", err)
	}
	err := s.run(ctx, sink)
	if err != nil {
		return fmt.Errorf("consume topics %q as group %q: %w", s.config.Topics, s.config.Group, err)
	}
	return nil
}

func (s *Source) run(ctx context.Context, sink handler.Sink) error {
	// If the database refuses the source's range of buckets, the source must not join the group. Each range
	// has a group of its own, in which the commits of this source would remain.
	if err := s.config.Buckets.admit(ctx, sink); err != nil {
		s.health.failed(err)
		return err
	}
	run, stop := context.WithCancelCause(control.WithGroup(ctx, s.config.Group))
	defer stop(nil)
	m, err := s.start(run, stop, sink)
	if err != nil {
		return err
	}
	defer s.stop()
	m.run(run)

	// The member ends its run by cancelling it with an error. The end of the caller's ctx is no error.
	if cause := context.Cause(run); cause != context.Cause(ctx) { //nolint:errorlint // identity distinguishes the source's cause from the caller's
		return cause
	}
	return nil
}

// Pause stops fetching and delivering until Resume. The source keeps its
// partitions. A message that a blocked sink was about to take may still be
// delivered.
func (s *Source) Pause() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.paused.Store(true)
	if s.member != nil {
		s.member.client.PauseFetchTopics(s.config.Topics...)
	}
}

// Resume ends a [Source.Pause]. A partition that has used up its share of
// [SourceConfig.WindowRecords] or WindowBytes is fetched only when that share has room again.
func (s *Source) Resume() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.paused.Store(false)
	if s.member != nil {
		s.member.client.ResumeFetchTopics(s.config.Topics...)
		s.member.wakeAll()
	}
}

func (s *Source) start(ctx context.Context, stop context.CancelCauseFunc, sink handler.Sink) (*member, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.member != nil {
		return nil, errAlreadyRunning
	}
	m, err := newMember(ctx, s, sink, stop)
	if err != nil {
		return nil, err
	}
	if s.paused.Load() {
		m.client.PauseFetchTopics(s.config.Topics...)
	}
	s.member = m
	return m, nil
}

func (s *Source) stop() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.member = nil
}
