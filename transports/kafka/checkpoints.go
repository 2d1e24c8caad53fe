package kafka

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"log/slog"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/semel-go/semel/internal/tables/lostcommits"
)

const (
	// checkpointSuffix turns the name of a group into that of the group which holds its checkpoints.
	checkpointSuffix = ".semel"

	// checkpointFormat is the metadata of a checkpoint: the database's identity, the topic id, and the
	// offset at which the row began. It repeats the offset, because a tool may move a commit
	// and keep its metadata.
	checkpointFormat = "semel mark %s %s %d %d"
)

// checkpoints keeps a copy of each partition's row in Kafka, where it survives a loss in the
// database. A checkpoint is the commit of a second group, which has no members.
// The metadata and the logs call it a mark.
//
// The commits of the source's own group have no room for it. Older versions recognize a
// running owner only by its exact metadata, and take any addition for another consumer's name.
//
// Only the prover's goroutine uses checkpoints.
type checkpoints struct {
	client *kgo.Client
	report *report
	group  string

	// identity is that of the database at the last load.
	identity string

	// refused is set once the brokers have refused the group for good.
	refused bool

	// behind is set if the last save has failed. The next one must then include idle partitions.
	behind bool
}

// load returns the ids of the available topics, and the checkpoints that belong to them and to
// the database with the given identity.
func (cs *checkpoints) load(ctx context.Context, identity string, topics []string) (map[string]string, map[partition]lostcommits.Checkpoint, error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	cs.identity = identity
	topicIDs, err := cs.topicIDs(ctx, topics)
	if err != nil || cs.refused {
		return topicIDs, nil, err
	}
	commits, err := kadm.NewClient(cs.client).FetchOffsets(ctx, cs.group)
	if errors.Is(err, kerr.GroupIDNotFound) || cs.isRefusal(ctx, err) {
		return topicIDs, nil, nil
	}
	if err != nil {
		return nil, nil, fmt.Errorf("fetch the offsets of group %q: %w", cs.group, err)
	}
	found := make(map[partition]lostcommits.Checkpoint)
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

// parse returns the zero checkpoint unless the metadata is a checkpoint of this database and topic.
func (cs *checkpoints) parse(metadata, topicID string) lostcommits.Checkpoint {
	var ofDatabase, ofTopic string
	var c lostcommits.Checkpoint
	_, err := fmt.Sscanf(metadata, checkpointFormat, &ofDatabase, &ofTopic, &c.First, &c.Offset)
	if err != nil || ofDatabase != cs.identity || ofTopic != topicID {
		return lostcommits.Checkpoint{}
	}
	return c
}

// topicIDs uses the cluster's id for brokers that have no topic ids.
func (cs *checkpoints) topicIDs(ctx context.Context, topics []string) (map[string]string, error) {
	metadata, err := requestMetadata(ctx, cs.client, topics)
	if err != nil {
		return nil, fmt.Errorf("fetch topic metadata: %w", err)
	}
	var cluster string
	if metadata.ClusterID != nil {
		cluster = *metadata.ClusterID
	}
	ids := make(map[string]string, len(topics))
	for i := range metadata.Topics {
		switch topic := &metadata.Topics[i]; {
		case topic.ErrorCode != 0 || topic.Topic == nil: // watch reports it
		case topic.TopicID == topicID{}:
			ids[*topic.Topic] = fmt.Sprintf("cluster-%x", cluster)
		default:
			ids[*topic.Topic] = base64.RawURLEncoding.EncodeToString(topic.TopicID[:])
		}
	}
	return ids, nil
}

// save commits the checkpoints of durable rows. A failure leaves older checkpoints, which are still true.
func (cs *checkpoints) save(ctx context.Context, rows map[lostcommits.Partition]lostcommits.Checkpoint) {
	if cs.refused || len(rows) == 0 {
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
	cs.behind = err != nil
	if err != nil && ctx.Err() == nil && !cs.isRefusal(ctx, err) {
		cs.report.warn("offsets are not marked; retrying", err)
	}
}

// isRefusal reports whether err forbids the group. It then warns, and turns the checkpoints off.
func (cs *checkpoints) isRefusal(ctx context.Context, err error) bool {
	if !errors.Is(err, kerr.GroupAuthorizationFailed) && !errors.Is(err, kerr.InvalidGroupID) {
		return false
	}
	cs.refused = true
	cs.report.logger.WarnContext(ctx, "lost commits will go unnoticed after a restart or a rebalance: Kafka refuses the group of marks",
		slog.String("marks_group", cs.group), slog.String("todo", "grant the client Read on that group, and restart"), slog.Any("error", err))
	return true
}
