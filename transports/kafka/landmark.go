package kafka

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/semel-go/semel/internal/tables/lostcommits"
)

// This file tells a recreated topic from one that only has a new id. The row of each partition in the
// table partition_offsets keeps the hash of a recent record, its landmark. A recreated topic has
// another record at that offset.

// landmarks chooses the landmarks of an assignment, which is one period in which this process owns a
// partition. It hashes at most one record for each write of the row.
type landmarks struct {
	// passed is the landmark that the row gets. next is the candidate to replace it: a fetched record, which
	// becomes passed once the partition's settled offset is beyond it. A zero Hash means none.
	passed, next lostcommits.Landmark
}

// offer makes r the candidate for the next landmark, unless there is one already.
func (l *landmarks) offer(r *kgo.Record) {
	if l.next.Hash == 0 {
		l.next = landmarkOf(r)
	}
}

// before returns the landmark to store with offset, or the zero value. It also changes l: if the candidate
// lies before offset, it becomes that landmark, and offer can then take a new candidate.
func (l *landmarks) before(offset int64) lostcommits.Landmark {
	if l.next.Hash != 0 && l.next.Offset < offset {
		l.passed, l.next = l.next, lostcommits.Landmark{}
	}
	return l.passed
}

// landmarkOf hashes a record's time, key and value. The result is stored, so its form must not change.
func landmarkOf(r *kgo.Record) lostcommits.Landmark {
	hash := sha256.New()
	fmt.Fprintf(hash, "%d %q", r.Timestamp.UnixMilli(), r.Key)
	hash.Write(r.Value)
	return lostcommits.Landmark{Offset: r.Offset, Hash: int64(binary.BigEndian.Uint64(hash.Sum(nil)))}
}

// examine finds out whether a partition with a new topic id still has its former log. committed is the
// group's offset in Kafka. The verdict v describes the row of the former topic id: its offset, its landmark
// and the time of its last write.
func examine(ctx context.Context, client *kgo.Client, p partition, committed int64, v lostcommits.Verdict) (lostcommits.Evidence, error) {
	former := v.Landmark
	first, firstErr := listOffsets(ctx, client, []partition{p}, logStart)
	end, endErr := listOffsets(ctx, client, []partition{p}, logEnd)
	switch err := errors.Join(firstErr, endErr); {
	case err != nil:
		return 0, err
	case former.Hash != 0 && first[p] <= former.Offset && former.Offset < end[p]: // the log covers the landmark
		return compareRecord(ctx, client, p, former)
	case end[p] < committed: // the former log has reached the committed offset, and this one has not
		return lostcommits.OtherLog, nil
	case first[p] >= v.Offset:
		// The log has no record before the stored offset. Even if the topic was recreated, continuing at that
		// offset skips nothing, so the log may count as the same.
		return lostcommits.SameLog, nil
	case former.Hash == 0:
		return compareAge(ctx, client, p, first[p], v)
	}
	return lostcommits.NoEvidence, nil
}

// compareAge judges a row without a landmark. The records before the row's offset existed when the row
// was written. So if the oldest of them is newer than that write, the topic was recreated. A time in
// the future proves only a wrong clock.
func compareAge(ctx context.Context, client *kgo.Client, p partition, first int64, v lostcommits.Verdict) (lostcommits.Evidence, error) {
	const clockTolerance = time.Hour
	records, err := fetchBatch(ctx, client, p, first)
	if err != nil {
		return 0, fmt.Errorf("fetch offset %d of %s/%d: %w", first, p.topic, p.id, err)
	}
	if len(records) == 0 || records[0].Offset >= v.Offset {
		return lostcommits.NoEvidence, nil
	}
	if oldest := records[0].Timestamp; oldest.Sub(v.WrittenAt) > clockTolerance && oldest.Before(time.Now()) {
		return lostcommits.OtherLog, nil
	}
	return lostcommits.NoEvidence, nil
}

// compareRecord fetches the record at the offset of the former landmark, and compares their hashes.
func compareRecord(ctx context.Context, client *kgo.Client, p partition, former lostcommits.Landmark) (lostcommits.Evidence, error) {
	records, err := fetchBatch(ctx, client, p, former.Offset)
	switch {
	case err != nil:
		return 0, fmt.Errorf("fetch offset %d of %s/%d: %w", former.Offset, p.topic, p.id, err)
	case len(records) == 0 || records[0].Offset != former.Offset: // compaction has removed it
		return lostcommits.NoEvidence, nil
	case landmarkOf(records[0]) == former:
		return lostcommits.SameLog, nil
	}
	return lostcommits.OtherLog, nil
}

// fetchBatch returns a few records from offset on. It does not move the client's position.
func fetchBatch(ctx context.Context, client *kgo.Client, p partition, offset int64) ([]*kgo.Record, error) {
	id, leader, err := findLeader(ctx, client, p)
	if err != nil {
		return nil, err
	}
	asked := kmsg.NewFetchRequestTopicPartition()
	asked.Partition, asked.FetchOffset, asked.PartitionMaxBytes = p.id, offset, partitionBytes
	req := kmsg.NewPtrFetchRequest()
	req.Topics = []kmsg.FetchRequestTopic{{Topic: p.topic, TopicID: id, Partitions: []kmsg.FetchRequestTopicPartition{asked}}}
	resp, err := req.RequestWith(ctx, leader)
	if err != nil {
		return nil, err
	}
	if len(resp.Topics) == 0 || len(resp.Topics[0].Partitions) == 0 { // for example, if a quota throttles the client
		return nil, errors.Join(errors.New("the broker's response lacks the partition"), kerr.ErrorForCode(resp.ErrorCode))
	}
	opts := kgo.ProcessFetchPartitionOpts{Topic: p.topic, Partition: p.id, Offset: offset, KeepControlRecords: true}
	fetched, _ := kgo.ProcessFetchPartition(opts, &resp.Topics[0].Partitions[0], kgo.DefaultDecompressor(), nil)
	return fetched.Records, fetched.Err
}

func findLeader(ctx context.Context, client *kgo.Client, p partition) (topicID, *kgo.Broker, error) {
	metadata, err := requestMetadata(ctx, client, []string{p.topic})
	if err != nil {
		return topicID{}, nil, err
	}
	for _, topic := range metadata.Topics {
		for _, known := range topic.Partitions {
			if known.Partition == p.id && known.Leader >= 0 {
				return topic.TopicID, client.Broker(int(known.Leader)), nil
			}
		}
	}
	return topicID{}, nil, kerr.LeaderNotAvailable
}

// examineAll examines each partition for which the database has found a new topic id
// ([lostcommits.Examine]). The next write of the offsets passes the evidence to the database. After a
// failure, that write gives the same verdict again. The three slices have matching indexes.
func (w *offsetWriter) examineAll(ctx context.Context, assignments []*assignment, partitions []lostcommits.Progress, verdicts []lostcommits.Verdict) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	for i, a := range assignments {
		if verdicts[i].Step != lostcommits.Examine {
			continue
		}
		evidence, err := examine(ctx, w.member.client, a.partition, partitions[i].Offset, verdicts[i])
		if err != nil {
			w.member.report.warn("could not check whether a topic with a new ID was recreated; retrying", err)
			continue
		}
		a.mu.Lock()
		a.written.evidence = evidence
		if evidence == lostcommits.SameLog { // keep the landmark, because an idle partition fetches no record for a new one
			a.written.landmarks.passed = verdicts[i].Landmark
		}
		a.mu.Unlock()
		w.writeSoon()
	}
}
