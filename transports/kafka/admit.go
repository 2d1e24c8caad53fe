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

	"github.com/semel-go/semel/internal/control"
)

// admitTimeout bounds the checks before joining, and so the delay of a start during an outage.
const admitTimeout = 10 * time.Second

// errUnsafeStart marks a refusal, as opposed to a check that could not be made.
var errUnsafeStart = control.Refusal(errors.New("the source refuses to start"))

// admit returns an error if the source must not join its group. It runs before joining, because a member's
// first commit would make the next start look harmless.
//
// Only a start is refused, and never a running process. So admit passes if Kafka or the database cannot
// answer in time, and a source that has passed once is not checked again.
func (m *member) admit(ctx context.Context) error {
	if m.source.isAdmitted.Load() {
		return nil
	}
	checking, cancel := context.WithTimeout(ctx, admitTimeout)
	defer cancel()
	switch err := m.checkStart(checking); {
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
	if err := m.checkNewcomer(ctx, commits, readers); err != nil {
		return err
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
