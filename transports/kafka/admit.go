package kafka

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/semel-go/semel/internal/control"
	"github.com/semel-go/semel/internal/jitter"
	"github.com/semel-go/semel/internal/pace"
	"github.com/semel-go/semel/internal/postgres/sqlstate"
	"github.com/semel-go/semel/internal/tables/lostcommits"
)

// slowCheck is the time after which the source logs that its checks are waiting. The client itself retries
// for much longer before it returns an error.
const slowCheck = 2 * time.Second

// errUnsafeStart marks a refusal, as opposed to a check that could not be made.
var errUnsafeStart = control.Refusal(errors.New("the source refuses to start"))

// admit returns an error if the source must not join its group. It runs before joining, because a member's
// first commit would make the next start look harmless.
//
// Only a start is refused, and never a running process. So a source that has passed once is not checked again.
func (m *member) admit(ctx context.Context) error {
	if m.source.isAdmitted.Load() {
		return nil
	}
	switch err := m.awaitChecks(ctx); {
	case ctx.Err() != nil:
		return nil
	case errors.Is(err, errUnsafeStart):
		return err
	case err != nil:
		m.report.logger.WarnContext(ctx, "could not run the startup checks of the consumer group: joining it anyway", slog.Any("error", err))
	}
	m.source.isAdmitted.Store(true)
	return nil
}

// awaitChecks repeats the checks until they have a result, or ctx ends. Each request has its own timeout, but
// the checks as a whole have none, so that they also finish on a slow broker.
//
// [errOtherDatabase] is a result only after one session timeout. Until then, the group's members may be killed
// processes, or replicas of this database that have not written their offsets yet.
func (m *member) awaitChecks(ctx context.Context) error {
	defer m.steps.admit.set(nil)
	seeds := slog.Any("seed_brokers", m.client.OptValue(kgo.SeedBrokers))
	slow := time.AfterFunc(slowCheck, func() {
		m.report.logger.WarnContext(ctx, "the startup checks of the consumer group are waiting for Kafka or the database", seeds)
	})
	defer slow.Stop()
	delays := jitter.New(100*time.Millisecond, time.Second)
	session, _ := m.client.OptValue(kgo.SessionTimeout).(time.Duration)
	var contestedAt time.Time
	for {
		began := time.Now()
		err := m.checkStart(ctx)
		slow.Stop()
		isContested := errors.Is(err, errOtherDatabase)
		switch {
		case ctx.Err() != nil:
			return nil
		case isContested && contestedAt.IsZero():
			contestedAt = time.Now()
			m.report.logger.WarnContext(ctx, "a consumer of another database may be running in this group: waiting for it to leave", slog.Duration("timeout", session))
		case isContested && began.Sub(contestedAt) <= session:
		case isTransient(err):
			m.report.log(slog.LevelWarn, "the startup checks of the consumer group have failed; retrying", err, seeds)
		default:
			return err
		}
		m.steps.admit.set(err)
		pace.Sleep(delays.NextBackOff(), ctx.Done())
	}
}

// isTransient reports whether a check has failed for a reason that can pass, such as an outage. It is false
// for a refusal, and if a server has declined the request for good, as for a missing permission.
func isTransient(err error) bool {
	if response, ok := errors.AsType[*kerr.Error](err); ok {
		// Brokers also refuse logins under load. If that lasts, [member.watch] ends the Run.
		return response.Retriable || errors.Is(err, kerr.SaslAuthenticationFailed)
	}
	return err != nil && !errors.Is(err, errUnsafeStart) && !sqlstate.IsMisinstalled(err)
}

func (m *member) checkStart(ctx context.Context) error {
	commits, err := m.fetchCommits(ctx, m.source.config.Group)
	if err != nil {
		return err
	}
	checkpoints := newCheckpoints(m) // those of the offset writer belong to its goroutine
	ids, err := checkpoints.topicIDs(ctx, m.source.config.Topics)
	if err != nil {
		return err
	}
	if err := m.claimTopics(ctx, checkpoints.cluster, ids); err != nil {
		return err
	}
	readers, err := m.readReaders(ctx, ids)
	if err != nil {
		return err
	}
	if readers.IsNewcomer {
		marks, err := m.fetchCommits(ctx, m.source.config.Group+lostcommits.CheckpointSuffix)
		if isTransient(err) { // access to this group is optional, and the offset writer reports its lack
			return err
		}
		if err := m.checkNewcomer(commits, marks, readers.Others); err != nil {
			return err
		}
		if err := m.checkOtherDatabase(ctx, marks); err != nil {
			return err
		}
	}
	return m.checkHistory(ctx, commits, readers)
}

// readReaders asks the sink's database about the group. It returns the zero value if the sink has none.
func (m *member) readReaders(ctx context.Context, topicIDs map[string]string) (control.Readers, error) {
	sink, ok := control.SinkAs[control.ReadersSink](ctx, m.sink)
	if !ok {
		return control.Readers{}, nil
	}
	return sink.Readers(ctx, m.source.config.Group, slices.Collect(maps.Values(topicIDs)))
}

// fetchCommits returns the commits of a group, and none if it does not exist.
func (m *member) fetchCommits(ctx context.Context, group string) (kadm.OffsetResponses, error) {
	commits, err := kadm.NewClient(m.client).FetchOffsets(ctx, group)
	if err == nil {
		err = commits.Error()
	}
	if err != nil && !errors.Is(err, kerr.GroupIDNotFound) {
		return nil, fmt.Errorf("fetch the offsets of group %q: %w", group, err)
	}
	return commits, nil
}
