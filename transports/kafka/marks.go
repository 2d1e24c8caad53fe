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
	// marksSuffix turns the name of a group into that of the group which holds its marks.
	marksSuffix = ".semel"

	// markFormat is the metadata of a mark: the database's identity, the topic id, and the
	// offset at which the row began. It repeats the offset, because a tool may move a commit
	// and keep its metadata.
	markFormat = "semel mark %s %s %d %d"
)

// marks keeps a copy of each partition's row in Kafka, where it survives a loss in the
// database. A mark is the commit of a second group, which has no members.
//
// The commits of the source's own group have no room for it. Older versions recognize a
// running owner only by its exact metadata, and take any addition for another consumer's name.
//
// Only the prover's goroutine uses marks.
type marks struct {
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

// load returns the ids of the available topics, and the marks that belong to them and to
// the database with the given identity.
func (k *marks) load(ctx context.Context, identity string, topics []string) (map[string]string, map[partition]lostcommits.Mark, error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	k.identity = identity
	topicIDs, err := k.topicIDs(ctx, topics)
	if err != nil || k.refused {
		return topicIDs, nil, err
	}
	commits, err := kadm.NewClient(k.client).FetchOffsets(ctx, k.group)
	if errors.Is(err, kerr.GroupIDNotFound) || k.isRefusal(ctx, err) {
		return topicIDs, nil, nil
	}
	if err != nil {
		return nil, nil, fmt.Errorf("fetch the offsets of group %q: %w", k.group, err)
	}
	found := make(map[partition]lostcommits.Mark)
	for topic, id := range topicIDs {
		for number, commit := range commits[topic] {
			if commit.Err != nil {
				return nil, nil, fmt.Errorf("fetch the offset of %s/%d in group %q: %w", topic, number, k.group, commit.Err)
			}
			found[partition{topic, number}] = k.parse(commit.Metadata, id)
		}
	}
	return topicIDs, found, nil
}

// parse returns the zero mark unless the metadata is a mark of this database and topic.
func (k *marks) parse(metadata, topicID string) lostcommits.Mark {
	var ofDatabase, ofTopic string
	var m lostcommits.Mark
	_, err := fmt.Sscanf(metadata, markFormat, &ofDatabase, &ofTopic, &m.First, &m.Offset)
	if err != nil || ofDatabase != k.identity || ofTopic != topicID {
		return lostcommits.Mark{}
	}
	return m
}

// topicIDs uses the cluster's id for brokers that have no topic ids.
func (k *marks) topicIDs(ctx context.Context, topics []string) (map[string]string, error) {
	metadata, err := requestMetadata(ctx, k.client, topics)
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

// save commits the marks of durable rows. A failure leaves older marks, which are still true.
func (k *marks) save(ctx context.Context, rows map[lostcommits.Partition]lostcommits.Mark) {
	if k.refused || len(rows) == 0 {
		return
	}
	offsets := kadm.Offsets{}
	for p, m := range rows {
		metadata := fmt.Sprintf(markFormat, k.identity, p.TopicID, m.First, m.Offset)
		offsets.Add(kadm.Offset{Topic: p.Topic, Partition: p.Number, At: m.Offset, LeaderEpoch: -1, Metadata: metadata})
	}
	timed, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	results, err := kadm.NewClient(k.client).CommitOffsets(timed, k.group, offsets)
	if err == nil {
		err = results.Error()
	}
	k.behind = err != nil
	if err != nil && ctx.Err() == nil && !k.isRefusal(ctx, err) {
		k.report.warn("offsets are not marked; retrying", err)
	}
}

// isRefusal reports whether err forbids the group. It then warns, and turns the marks off.
func (k *marks) isRefusal(ctx context.Context, err error) bool {
	if !errors.Is(err, kerr.GroupAuthorizationFailed) && !errors.Is(err, kerr.InvalidGroupID) {
		return false
	}
	k.refused = true
	k.report.logger.WarnContext(ctx, "lost commits will go unnoticed after a restart or a rebalance: Kafka refuses the group of marks",
		slog.String("marks_group", k.group), slog.String("todo", "grant the client Read on that group, and restart"), slog.Any("error", err))
	return true
}
