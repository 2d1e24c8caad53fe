package kafka

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// leadersFor is how long the leaders of a topic count as known, and how long the request for them may take.
const leadersFor = time.Second

// leaders lets the publisher fail a record at once if its partition has no leader. The client would
// keep such a record until its timeout, and so delay the whole call of Publish. The publisher reads
// the leaders only for a topic in doubt, which is one whose records have met an outage. It is safe for
// concurrent use.
type leaders struct {
	client *kgo.Client

	mu      sync.Mutex // guards byTopic and its partitioners
	byTopic map[string]topicLeaders
}

// topicLeaders describes a topic in doubt. With its zero value, no record fails early.
type topicLeaders struct {
	readAt     time.Time
	partitions int
	leaderless []int

	// partitioner is made by the client's own partitioner, to predict the partition of a record.
	partitioner kgo.TopicPartitioner
}

// doubt notes that a record of the topic has met an outage.
func (l *leaders) doubt(topic string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if _, known := l.byTopic[topic]; !known {
		l.byTopic[topic] = topicLeaders{}
	}
}

// refresh reads the leaders of those topics that are in doubt. Without an answer, their records go to
// the client as usual.
func (l *leaders) refresh(ctx context.Context, topics []string) {
	for _, topic := range l.outdated(topics) {
		found := l.read(ctx, topic)
		l.mu.Lock()
		if n := len(found.leaderless); n == 0 || n == found.partitions { // failing early helps only if just some partitions lack a leader
			delete(l.byTopic, topic)
		} else {
			l.byTopic[topic] = found
		}
		l.mu.Unlock()
	}
}

// outdated returns those of topics that are in doubt, and whose leaders were not read within leadersFor.
func (l *leaders) outdated(topics []string) (found []string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for topic, known := range l.byTopic {
		if time.Since(known.readAt) > leadersFor && slices.Contains(topics, topic) {
			found = append(found, topic)
		}
	}
	return found
}

// read asks the brokers which partitions of topic have no leader. It returns the zero value after a failure.
func (l *leaders) read(ctx context.Context, topic string) topicLeaders {
	timeout := leadersFor
	if deadline, ok := ctx.Deadline(); ok { // leave most of the caller's time for sending the records
		timeout = min(timeout, time.Until(deadline)/10)
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	request := kmsg.NewPtrMetadataRequest()
	request.Topics = []kmsg.MetadataRequestTopic{{Topic: &topic}}
	response, err := request.RequestWith(ctx, l.client)
	partitioner, ok := l.client.OptValue(kgo.RecordPartitioner).(kgo.Partitioner)
	if err != nil || len(response.Topics) != 1 || !ok {
		return topicLeaders{}
	}
	partitions := response.Topics[0].Partitions
	found := topicLeaders{readAt: time.Now(), partitions: len(partitions), partitioner: partitioner.ForTopic(topic)}
	for _, p := range partitions {
		if p.Leader < 0 {
			found.leaderless = append(found.leaderless, int(p.Partition))
		}
	}
	return found
}

// lacks reports whether the key of r leads to a partition without a leader. It returns false if the key
// does not determine the partition, because the client may then choose any.
func (l *leaders) lacks(r *kgo.Record) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	t := l.byTopic[r.Topic]
	if len(t.leaderless) == 0 || r.Key == nil || !t.partitioner.RequiresConsistency(r) {
		return false
	}
	// The client's default partitioner works only through PartitionByBackup, and not through Partition.
	if byBackup, ok := t.partitioner.(kgo.TopicBackupPartitioner); ok {
		return slices.Contains(t.leaderless, byBackup.PartitionByBackup(r, t.partitions, &noBackup{t.partitions}))
	}
	return slices.Contains(t.leaderless, t.partitioner.Partition(r, t.partitions))
}

// noBackup is the argument that PartitionByBackup needs. The client calls the number of a partition's
// buffered records its backup. This [kgo.TopicBackupIter] reports 0 for each partition.
type noBackup struct{ left int }

func (b *noBackup) Rem() int { return b.left }

func (b *noBackup) Next() (partition int, buffered int64) {
	b.left--
	return b.left, 0
}
