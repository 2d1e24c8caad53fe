package brokers

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/semel-go/semel/internal/operator/doctor"
)

// Kafka is the subset of [kadm.Client] that the topic checks use.
type Kafka interface {
	DescribeTopicConfigs(ctx context.Context, topics ...string) (kadm.ResourceConfigs, error)
	FetchOffsets(ctx context.Context, group string) (kadm.OffsetResponses, error)
}

const topicCheck = "topic"

// Topics compares the retention of each topic with that of each consumer.
func Topics(ctx context.Context, kafka Kafka, topics []string, consumers []doctor.Consumer) []doctor.Finding {
	var findings []doctor.Finding
	for _, name := range topics {
		t, err := readTopic(ctx, kafka, name)
		if errors.Is(err, kerr.UnknownTopicOrPartition) {
			findings = append(findings, doctor.Finding{
				Check: topicCheck, Object: name, Level: doctor.Problem,
				Found: "the topic does not exist", Why: "its consumers receive nothing from it until it exists", Do: "create it, or correct its name",
			})
			continue
		}
		if err != nil {
			findings = append(findings, doctor.CheckFailed(topicCheck, name, err, "check that the brokers are reachable, and grant DESCRIBE_CONFIGS on the topic"))
			continue
		}
		for _, c := range consumers {
			findings = append(findings, t.compare(c))
		}
	}
	return findings
}

// topic holds the retention settings of a topic.
type topic struct {
	name string

	// retention is retention.ms. It may be [forever], which is negative.
	retention time.Duration

	// bytes is retention.bytes, the limit of each partition. A negative value
	// means no limit.
	bytes int64

	// segment is segment.ms. Kafka deletes a segment only when its newest record
	// expires. This field may be forever too.
	segment time.Duration

	// compacts is set if the cleanup policy compacts and never deletes.
	compacts bool
}

func readTopic(ctx context.Context, kafka Kafka, name string) (topic, error) {
	t := topic{name: name}
	configs, err := kafka.DescribeTopicConfigs(ctx, name)
	var config kadm.ResourceConfig
	if err == nil {
		config, err = configs.On(name, nil)
	}
	if err == nil {
		err = config.Err
	}
	if err != nil {
		return t, fmt.Errorf("ask for the configuration of the topic: %w", err)
	}
	value := func(key string) string {
		for _, c := range config.Configs {
			if c.Key == key && c.Value != nil {
				return *c.Value
			}
		}
		return ""
	}
	policies := strings.Split(strings.ReplaceAll(value("cleanup.policy"), " ", ""), ",")
	t.compacts = slices.Contains(policies, "compact") && !slices.Contains(policies, "delete")
	t.retention, err = milliseconds(value("retention.ms"))
	if err != nil {
		return t, fmt.Errorf("read retention.ms of the topic: %w", err)
	}
	t.segment, err = milliseconds(value("segment.ms"))
	if err != nil {
		return t, fmt.Errorf("read segment.ms of the topic: %w", err)
	}
	t.bytes, err = strconv.ParseInt(value("retention.bytes"), 10, 64)
	if err != nil {
		return t, fmt.Errorf("read retention.bytes of the topic: %w", err)
	}
	return t, nil
}

func milliseconds(text string) (time.Duration, error) {
	n, err := strconv.ParseInt(text, 10, 64)
	return ofMilliseconds(n), err
}

// ofMilliseconds converts a broker setting. Negative values mean forever. So do
// values above half the range of Duration, so that a sum of two cannot
// overflow.
func ofMilliseconds(n int64) time.Duration {
	if n < 0 || n > math.MaxInt64/int64(time.Millisecond)/2 {
		return forever
	}
	return time.Duration(n) * time.Millisecond
}

// compare checks that the consumer keeps ids for longer than the topic keeps records.
func (t topic) compare(c doctor.Consumer) doctor.Finding {
	// h.unlimited is the finding's level if the topic keeps records forever.
	h := history{
		check: topicCheck, name: t.name,
		holds: t.retention, what: "the topic keeps records", lower: "lower retention.ms of the topic",
		unlimited: doctor.Problem, redeliveryEffect: redeliveryEffect(c),
	}
	switch {
	case t.compacts:
		h.holds, h.what, h.lower = forever, "the topic is compacted and keeps records", "add delete to its cleanup.policy and set retention.ms"
	case t.retention < 0 && t.bytes >= 0:
		h.what = fmt.Sprintf("the topic keeps %d bytes per partition, so a quiet partition keeps records", t.bytes)
		h.lower, h.unlimited = "set retention.ms of the topic", doctor.Warning
	case t.retention < 0:
		h.lower = "set retention.ms of the topic"
	}
	f := h.compare(c)

	// Kafka deletes whole segments, so a record can outlive retention.ms by up to segment.ms. If only that
	// extra time exceeds the consumer's retention, the finding is a warning.
	oldest := t.retention + t.segment
	bothExpire := c.Retention > 0 && h.holds >= 0
	segmentOutlastsIDs := t.segment < 0 || c.Retention < oldest
	if f.Level == doctor.OK && bothExpire && segmentOutlastsIDs {
		if t.segment < 0 {
			oldest = forever
		}
		f.Level = doctor.Warning
		f.Found = fmt.Sprintf("the topic keeps records for %s, and those of a quiet partition for %s: a segment, which takes up to %s, is deleted as a whole; the consumer keeps ids for %s",
			doctor.Span(t.retention), doctor.Span(oldest), doctor.Span(t.segment), doctor.Span(c.Retention))
		f.Why = h.redeliveryEffect
		f.Do = "lower segment.ms of the topic"
		if oldest >= 0 {
			f.Do = fmt.Sprintf("raise Config.Retention to %s or more, or lower segment.ms of the topic", doctor.Span(oldest+margin))
		}
	}
	return f
}

// redeliveryEffect describes the effect of reading a record again after its id
// was purged.
func redeliveryEffect(c doctor.Consumer) string {
	const again = "a group whose offsets are reset or lost rereads records whose ids were purged: "
	switch c.Settings.TooOld {
	case "run":
		return again + "they are processed again (Config.TooOld is TooOldRun)"
	case "dead_letter":
		return again + "they become too_old dead letters, and an operator must determine which were handled"
	}
	return again + "at best they become too_old dead letters"
}
