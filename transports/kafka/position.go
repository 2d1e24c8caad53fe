package kafka

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/semel-go/semel/internal/jitter"
	"github.com/semel-go/semel/internal/tables/lostcommits"
)

// This file finds the start position of a partition without a commit.
//
// A start such as "the end" moves with the log. The client resolves it anew for each
// owner, which would skip the records that were written between two owners. So the
// source resolves it once, and commits the result without waiting for a record.
//
// Kafka deletes the commits of an unused group. Any start would then skip the group's backlog, or repeat
// records that other code has handled. So the group's position in the sink's database replaces its commit.
//
// The start of the log does not move, and the first fetch commits it. But a group that fetches nothing
// would leave no trace, so [member.admit] would take it for new at the next start.

// pinTimeout bounds the search for the start of the log, which delays all newly assigned partitions.
const pinTimeout = 2 * time.Second

// Kafka's names for the ends of a log, in a kgo.Offset and in a ListOffsets request.
const (
	logEnd   = -1
	logStart = -2
)

// startRule is the decoded option kgo.ConsumeStartOffset.
type startRule struct {
	// At is an offset, logEnd or logStart. If byTime is set, it is a time in Unix milliseconds.
	At int64

	// Relative is added to the offset that At names.
	Relative int64

	// Lookback is set for a kgo.LookbackOffset, which starts some time before the partition's newest record.
	Lookback string

	// byTime is set for an offset that was made by AfterMilli.
	byTime bool

	// isDefault reports that the user has not set the option.
	isDefault bool
}

// readStartRule decodes the client's option. The client reveals its parts only as JSON.
func readStartRule(client *kgo.Client) (rule startRule, err error) {
	offset, _ := client.OptValue(kgo.ConsumeStartOffset).(kgo.Offset)
	encoded, err := offset.MarshalJSON()
	if err == nil {
		err = json.Unmarshal(encoded, &rule)
	}
	if err != nil {
		return rule, fmt.Errorf("read kgo.ConsumeStartOffset: %w", err)
	}

	// The JSON does not say whether At is a time. If it is, applying AfterMilli again changes nothing.
	rule.byTime = rule.Lookback == "" && offset == offset.AfterMilli(rule.At)
	rule.isDefault = offset == defaultStart()
	return rule, nil
}

// moves reports whether new records can change the rule's result.
func (r startRule) moves() bool {
	return r.byTime || r.Lookback != "" || r.At == logEnd || r.At == logStart && r.Relative != 0
}

// logBounds has the offsets of one partition that a rule can refer to.
type logBounds struct {
	first, end int64

	// atTime is the first offset at the rule's time. It is negative if there is none.
	atTime int64
}

// position returns the offset at which the rule starts in a log. For a lookback in a log with records, ok
// is false, and the client must find the position. That position has a record, whose fetch causes a commit.
func (r startRule) position(b logBounds) (offset int64, ok bool) {
	switch {
	case b.first == b.end, r.byTime && b.atTime < 0:
		return b.end, true
	case r.Lookback != "":
		return 0, false
	case r.byTime:
		offset = b.atTime
	case r.At == logEnd:
		offset = b.end + r.Relative
	default:
		offset = b.first + r.Relative
	}
	return min(max(offset, b.first), b.end), true
}

// pinStarts gives each new partition without a commit a fixed position, and asks for a commit of that
// position. The client calls it after [member.offsetsFetched], and fetches from the returned offsets.
func (m *member) pinStarts(ctx context.Context, offsets map[string]map[int32]kgo.Offset) (map[string]map[int32]kgo.Offset, error) {
	var uncommitted []partition
	for topic, partitions := range offsets {
		for id := range partitions {
			if a := m.assignment(partition{topic, id}); a != nil && !a.hasPosition() {
				uncommitted = append(uncommitted, a.partition)
			}
		}
	}
	if len(uncommitted) == 0 {
		return offsets, nil
	}
	// The bounds come first, so that a new group's start does not move while the database is unavailable.
	bounds, err := awaitStart(ctx, m, uncommitted, m.movingBounds)
	if err != nil {
		return nil, err
	}
	stored, err := awaitStart(ctx, m, uncommitted, m.storedPositions)
	if err != nil {
		return nil, err
	}
	var unpinned []partition
	for _, p := range uncommitted {
		offset, ok := stored[p]
		if ok { // if the log lacks this offset, the client treats it like a commit that is out of range
			m.report.logger.WarnContext(ctx, "consumer group's committed offset is gone: resuming from the offset saved in the database",
				slog.String("topic", p.topic), slog.Int("partition", int(p.id)), slog.Int64("stored_offset", offset))
		} else if b, isListed := bounds[p]; isListed {
			offset, ok = m.startOf(p, b)
		}
		if a := m.assignment(p); a != nil && ok {
			a.pin(offset)
			offsets[p.topic][p.id] = kgo.NewOffset().At(offset)
		} else {
			unpinned = append(unpinned, p)
		}
	}
	m.pinIdle(ctx, unpinned)
	m.commits.commitSoon()
	m.offsetWriter.writeSoon()
	return offsets, nil
}

// movingBounds lists the bounds of partitions if the start depends on them, and returns none otherwise.
func (m *member) movingBounds(ctx context.Context, partitions []partition) (map[partition]logBounds, error) {
	if !m.startRule.moves() {
		return nil, nil
	}
	return m.listBounds(ctx, partitions)
}

// startOf is [startRule.position] for one partition. A partition that was created during this Run has only
// new records, so it is read from its first one. The exception is a start at a fixed time.
func (m *member) startOf(p partition, b logBounds) (offset int64, ok bool) {
	if m.wasAdded(p) && !m.startRule.byTime {
		return b.first, true
	}
	return m.startRule.position(b)
}

// pinIdle pins the start of the log in those of partitions that expect no fetch. It leaves the others to their
// first fetch, because retention may be deleting their oldest records, which is no loss for a new group. The
// default start is also pinned during a pause, because [member.checkHistory] has found its records young.
func (m *member) pinIdle(ctx context.Context, partitions []partition) {
	if len(partitions) == 0 || m.startRule.moves() || m.startRule.At != logStart {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, pinTimeout)
	defer cancel()
	bounds, err := m.listBounds(ctx, partitions)
	if err != nil {
		return // the client finds the start itself, and the next owner tries again
	}
	for p, b := range bounds {
		isIdle := b.first == b.end || m.startRule.isDefault && m.source.paused.Load()
		if a := m.assignment(p); a != nil && isIdle {
			a.pinFirst(b.first)
		}
	}
}

// storedPositions returns the positions that the group had in those of partitions that it has read before.
// It returns none unless the sink keeps offsets.
func (m *member) storedPositions(ctx context.Context, partitions []partition) (map[partition]int64, error) {
	if m.offsetWriter.isOff() {
		return nil, nil
	}
	rows, err := m.offsetWriter.offsets.Stored(ctx)
	if err != nil || len(rows) == 0 {
		return nil, err
	}
	identity, err := m.offsetWriter.offsets.Identity(ctx)
	if err != nil {
		return nil, err
	}
	checkpoints := newCheckpoints(m) // those of the offset writer belong to its goroutine
	topicIDs, marks, err := checkpoints.load(ctx, identity, m.source.config.Topics)
	if err != nil {
		return nil, err
	}
	positions := make(map[partition]int64)
	for _, p := range partitions {
		id, ok := topicIDs[p.topic]
		if !ok {
			return nil, fmt.Errorf("fetch the id of topic %q: the topic is not available", p.topic)
		}
		// A checkpoint beyond the row means that the database has lost commits. A start at the row would hide
		// that loss from the offset writer, and repeat events and calls without an operator's decision.
		if offset, ok := rows[lostcommits.Partition{Topic: p.topic, TopicID: id, Number: p.id}]; ok {
			positions[p] = max(offset, marks[p].own.Offset, marks[p].foreign)
		}
	}
	return positions, nil
}

// awaitStart retries find, which looks up a fact about the start of partitions, until it succeeds, its
// error is fatal, or ctx ends. The next rebalance ends ctx.
func awaitStart[T any](ctx context.Context, m *member, partitions []partition,
	find func(context.Context, []partition) (map[partition]T, error),
) (map[partition]T, error) {
	defer m.steps.findStart.set(nil)
	delays := jitter.New(100*time.Millisecond, time.Second)
	for {
		found, err := find(ctx, partitions)
		_, isFatal := m.classify(err)
		switch {
		case ctx.Err() != nil:
			return nil, ctx.Err()
		case err == nil || isFatal:
			return found, err
		}
		m.steps.findStart.set(err)
		m.report.warn("the start position is unknown; retrying", err)
		select {
		case <-ctx.Done():
		case <-time.After(delays.NextBackOff()):
		}
	}
}

func (m *member) listBounds(ctx context.Context, partitions []partition) (map[partition]logBounds, error) {
	// [member.wasAdded] needs each topic's first number of partitions, and [member.watch] may not have
	// counted them yet. A partition that is added before that count would pass for an old one.
	metadata, err := requestMetadata(ctx, m.client, m.source.config.Topics)
	if err != nil {
		return nil, fmt.Errorf("fetch topic metadata: %w", err)
	}
	for _, topic := range metadata.Topics {
		if topic.ErrorCode == 0 && topic.Topic != nil {
			m.noteFirstCount(*topic.Topic, len(topic.Partitions))
		}
	}
	first, err := listOffsets(ctx, m.client, partitions, logStart)
	if err != nil {
		return nil, err
	}
	end, err := listOffsets(ctx, m.client, partitions, logEnd)
	if err != nil {
		return nil, err
	}
	var atTime map[partition]int64
	if m.startRule.byTime {
		// The time is listed after the end, so a record that arrives in between is not skipped.
		atTime, err = listOffsets(ctx, m.client, partitions, max(m.startRule.At, 1))
		if err != nil {
			return nil, err
		}
	}
	bounds := make(map[partition]logBounds, len(partitions))
	for _, p := range partitions {
		bounds[p] = logBounds{first: first[p], end: end[p], atTime: atTime[p]}
	}
	return bounds, nil
}

// listOffsets returns the offset of each partition at a time or at an end of its log. It
// uses the client's isolation level, so the end does not pass an open transaction.
func listOffsets(ctx context.Context, client *kgo.Client, partitions []partition, at int64) (map[partition]int64, error) {
	listed, err := requestOffsets(ctx, client, partitions, at)
	if err != nil {
		return nil, err
	}
	offsets := make(map[partition]int64, len(listed))
	for p, l := range listed {
		offsets[p] = l.Offset
	}
	return offsets, nil
}

// requestOffsets makes the request of [listOffsets]. After an error, it also returns the partitions that
// have succeeded.
func requestOffsets(ctx context.Context, client *kgo.Client, partitions []partition, at int64) (map[partition]kmsg.ListOffsetsResponseTopicPartition, error) {
	byTopic := map[string][]kmsg.ListOffsetsRequestTopicPartition{}
	for _, p := range partitions {
		asked := kmsg.NewListOffsetsRequestTopicPartition()
		asked.Partition, asked.Timestamp = p.id, at
		byTopic[p.topic] = append(byTopic[p.topic], asked)
	}
	req := kmsg.NewPtrListOffsetsRequest()
	req.IsolationLevel, _ = client.OptValue(kgo.FetchIsolationLevel).(int8)
	for topic, asked := range byTopic {
		req.Topics = append(req.Topics, kmsg.ListOffsetsRequestTopic{Topic: topic, Partitions: asked})
	}
	listed := make(map[partition]kmsg.ListOffsetsResponseTopicPartition, len(partitions))
	var failure error
	for _, shard := range client.RequestSharded(ctx, req) {
		resp, ok := shard.Resp.(*kmsg.ListOffsetsResponse)
		if shard.Err != nil || !ok {
			failure = cmp.Or(failure, fmt.Errorf("list offsets: %w", shard.Err))
			continue
		}
		for _, topic := range resp.Topics {
			for _, p := range topic.Partitions {
				if err := kerr.ErrorForCode(p.ErrorCode); err != nil {
					failure = cmp.Or(failure, fmt.Errorf("list offsets of %s/%d: %w", topic.Topic, p.Partition, err))
					continue
				}
				listed[partition{topic.Topic, p.Partition}] = p
			}
		}
	}
	if failure == nil && len(listed) < len(partitions) {
		failure = fmt.Errorf("list offsets: the brokers responded for %d of %d partitions", len(listed), len(partitions))
	}
	return listed, failure
}
