package kafka

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/semel-go/semel/internal/tables/lostcommits"
)

// The source stores each partition's offset in a row of the table partition_offsets (see [offsetWriter]). A
// failover or a restore can set that row back, and only a copy outside the database can reveal this.
// This file keeps that copy, the checkpoint, in Kafka.

const (
	// checkpointFormat is the metadata of a checkpoint: the database's identity, the topic id, the offset
	// at which the row began, and the row's present offset. The last repeats the commit's own offset,
	// because a tool may move a commit and keep its metadata.
	checkpointFormat = "semel mark %s %s %d %d"

	// refusedDelay is the least time between two saves while the brokers refuse access to the group. They
	// log each refusal.
	refusedDelay = 2 * time.Second

	// renewInterval is the time after which the checkpoints of idle partitions are saved again. Their group has no
	// members, so Kafka deletes each one after offsets.retention.minutes. That is a week by default, and
	// a day before Kafka 2.0.
	renewInterval = time.Hour
)

// checkpoints loads and saves the checkpoints. A checkpoint is the commit of a second group, which has
// no members. The metadata and the logs call it a mark.
//
// The commits of the source's own group have no room for a checkpoint. A source recognizes a
// running owner only by its exact metadata, and takes any addition for another consumer's name.
//
// It is not safe for concurrent use. Only the [offsetWriter], which writes the rows of partition_offsets, saves
// checkpoints.
type checkpoints struct {
	client *kgo.Client
	report *report
	group  string

	// identity names the consumer and its database, as of the last load: see [lostcommits.Offsets.Identity].
	identity string

	// cluster is the id of the Kafka cluster at the last load.
	cluster string

	// hasLoaded is set once the brokers have answered a load. Until then, if they refuse access to the
	// group, the source runs without checkpoints. A later refusal makes new partitions wait, because
	// checkpoints may exist.
	hasLoaded bool

	// failure is the last error of a request, until a save succeeds. While it is set, the offset writer also saves
	// the checkpoints of idle partitions, because their last save may have failed.
	failure  error
	failedAt time.Time
}

func newCheckpoints(m *member) checkpoints {
	return checkpoints{client: m.client, report: m.report, group: m.source.config.Group + lostcommits.CheckpointSuffix}
}

// mark is the content of a partition's commit in the group of checkpoints. At most one field is set.
type mark struct {
	// own is a checkpoint that this consumer wrote for the present database.
	own lostcommits.Checkpoint

	// foreign is the offset of a checkpoint that this consumer wrote for a database with another identity.
	foreign int64
}

// load returns the ids of the available topics, and their marks for the database with the given identity.
func (cs *checkpoints) load(ctx context.Context, identity string, topics []string) (map[string]string, map[partition]mark, error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	cs.identity = identity
	topicIDs, err := cs.topicIDs(ctx, topics)
	if err != nil {
		return topicIDs, nil, err
	}
	commits, err := kadm.NewClient(cs.client).FetchOffsets(ctx, cs.group)
	if err != nil && !errors.Is(err, kerr.GroupIDNotFound) {
		err = fmt.Errorf("fetch the offsets of group %q: %w", cs.group, err)
		cs.fail(ctx, err)
		if isGroupRefused(err) && !cs.hasLoaded {
			return topicIDs, nil, nil
		}
		return nil, nil, err
	}
	cs.hasLoaded = true
	found := make(map[partition]mark)
	for topic, id := range topicIDs {
		for number, commit := range commits[topic] {
			if commit.Err != nil {
				return nil, nil, fmt.Errorf("fetch the offset of %s/%d in group %q: %w", topic, number, cs.group, commit.Err)
			}
			found[partition{topic, number}] = cs.parse(commit.Metadata, id)
		}
	}
	return topicIDs, found, nil
}

// parse returns the zero mark unless the metadata is a checkpoint of this consumer and topic.
func (cs *checkpoints) parse(metadata, topicID string) mark {
	var ofDatabase, ofTopic string
	var c lostcommits.Checkpoint
	_, err := fmt.Sscanf(metadata, checkpointFormat, &ofDatabase, &ofTopic, &c.First, &c.Offset)
	switch {
	case err != nil || ofTopic != topicID:
	case ofDatabase == cs.identity:
		return mark{own: c}
	case lostcommits.SameConsumer(ofDatabase, cs.identity) && c.Offset > c.First:
		// The checkpoint is of another database. It counts only if its row has advanced there, because otherwise
		// it covers no record that the present database could lack.
		return mark{foreign: c.Offset}
	}
	return mark{}
}

// topicIDs returns the id of each available topic, by its name, and updates cs.cluster. If the brokers have
// no topic ids, it derives a substitute from the cluster's id.
func (cs *checkpoints) topicIDs(ctx context.Context, topics []string) (map[string]string, error) {
	metadata, err := requestMetadata(ctx, cs.client, topics)
	if err != nil {
		return nil, fmt.Errorf("fetch topic metadata: %w", err)
	}
	if metadata.ClusterID != nil {
		cs.cluster = *metadata.ClusterID
	}
	ids := make(map[string]string, len(topics))
	for i := range metadata.Topics {
		switch topic := &metadata.Topics[i]; {
		case topic.ErrorCode != 0 || topic.Topic == nil: // the topic is unavailable, which member.watch logs
		case topic.TopicID == topicID{}:
			ids[*topic.Topic] = fmt.Sprintf("%s%x", lostcommits.NoTopicID, cs.cluster)
		default:
			ids[*topic.Topic] = topicID(topic.TopicID).String()
		}
	}
	return ids, nil
}

// save commits a checkpoint for each of rows, which the database must have committed already. If it fails,
// Kafka keeps the older checkpoints, which are still true.
func (cs *checkpoints) save(ctx context.Context, rows map[lostcommits.Partition]lostcommits.Checkpoint) {
	if len(rows) == 0 || isGroupRefused(cs.failure) && time.Since(cs.failedAt) < refusedDelay {
		return
	}
	offsets := kadm.Offsets{}
	for p, c := range rows {
		metadata := fmt.Sprintf(checkpointFormat, cs.identity, p.TopicID, c.First, c.Offset)
		offsets.Add(kadm.Offset{Topic: p.Topic, Partition: p.Number, At: c.Offset, LeaderEpoch: -1, Metadata: metadata})
	}
	timed, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	results, err := kadm.NewClient(cs.client).CommitOffsets(timed, cs.group, offsets)
	if err == nil {
		err = results.Error()
	}
	if err == nil {
		cs.failure = nil
		return
	}
	cs.fail(ctx, fmt.Errorf("commit to group %q: %w", cs.group, err))
	if ctx.Err() == nil && !isGroupRefused(err) {
		cs.report.warn("could not commit to the checkpoint group that detects lost database commits; retrying", err)
	}
}

// fail notes the error of a request, and warns of the first refusal in a row.
func (cs *checkpoints) fail(ctx context.Context, err error) {
	if isGroupRefused(err) && !isGroupRefused(cs.failure) {
		cs.report.logger.WarnContext(ctx, "Kafka denied access to the checkpoint group: lost database commits will go undetected after a restart or rebalance",
			slog.String("marks_group", cs.group), slog.String("todo", "grant the client Read on that group"), slog.Any("error", err))
	}
	cs.failure, cs.failedAt = err, time.Now()
}

// brokersError returns the failure if a broker has answered with it. An outage has its own report.
func (cs *checkpoints) brokersError() error {
	if errors.As(cs.failure, new(*kerr.Error)) {
		return cs.failure
	}
	return nil
}

func isGroupRefused(err error) bool {
	return errors.Is(err, kerr.GroupAuthorizationFailed) || errors.Is(err, kerr.InvalidGroupID)
}
