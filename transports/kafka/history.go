package kafka

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// This file warns if a new consumer group starts with old records. A service that moves to Semel may have
// read its topic without a group before, or with a group of another name. The new group then starts at the
// oldest record, and the topic's history takes effect a second time. But a new service starts there on
// purpose, so the source only warns.

// historyAge is the age from which a record may have had an earlier consumer. It leaves time
// to deploy a new topic's producer before its consumer.
const historyAge = time.Hour

// defaultStart returns the default of kgo.ConsumeStartOffset, which is the start of the log. The lookback of
// one nanosecond has no effect after AtStart. It only makes this value differ from a user's own AtStart,
// because the client does not say which options were set. A user who has chosen the start gets no warning.
func defaultStart() kgo.Offset { return kgo.LookbackOffset(time.Nanosecond).AtStart() }

// knownTopics holds the topics for which the group has a commit, or the source has warned.
// It is safe for concurrent use.
type knownTopics struct{ names sync.Map }

func (k *knownTopics) add(topic string) (isNew bool) {
	_, wasKnown := k.names.LoadOrStore(topic, nil)
	return !wasKnown
}

// warnOfHistory warns if a new group starts at old records. The poll loop calls it after the first
// fetch of a partition without a commit, and only if that fetch has records.
func (m *member) warnOfHistory(ctx context.Context, p partition, f *kgo.FetchPartition) {
	first := f.Records[0]
	isOld := hasPlausibleTime(first) && time.Since(first.Timestamp) > historyAge
	if !isOld || !m.startRule.isDefault {
		return
	}
	if m.source.known.add(p.topic) {
		m.report.logger.WarnContext(ctx, "the group has no committed offset: handling the topic's history from its oldest record",
			slog.String("topic", p.topic), slog.Int("partition", int(p.id)),
			slog.Int64("records", f.HighWatermark-first.Offset), slog.Time("oldest", first.Timestamp),
			slog.String("todo", "if other code has handled these records, stop now, and set the group's offsets to where that code stopped"))
	}
}
