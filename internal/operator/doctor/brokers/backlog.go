package brokers

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/semel-go/semel/internal/display"
	"github.com/semel-go/semel/internal/operator/doctor"
)

// Lags is the subset of [kadm.Client] that [GroupBacklogs] uses.
type Lags interface {
	Lag(ctx context.Context, groups ...string) (kadm.DescribedGroupLags, error)
}

// GroupBacklogs examines the unread records of each Kafka group that has members. It warns of those in a topic
// that the group no longer reads. If the other topics have many, it warns of the settings that slow the
// consumer down. If given is not empty, it names the group of every consumer, as in [GroupTopics].
func GroupBacklogs(ctx context.Context, kafka Lags, given string, consumers []doctor.Consumer) []doctor.Finding {
	var findings []doctor.Finding
	examined := make(map[string]bool)
	for _, c := range consumers {
		for _, g := range groupsOf(c, given) {
			lags, err := kafka.Lag(ctx, g.name)
			if err != nil && !g.optional {
				findings = append(findings, doctor.BacklogUnknown(g.name, err, "grant DESCRIBE on the group and its topics"))
			}
			lag := lags[g.name]
			if err != nil || len(lag.Members) == 0 {
				continue
			}
			var backlog int64
			for _, topic := range slices.Sorted(maps.Keys(lag.Lag)) {
				switch n := unread(lag.Lag[topic]); {
				case !hasDropped(lag, topic):
					backlog += n
				case n > 0 && !examined[g.name]:
					findings = append(findings, stranded(g.name, topic, n))
				}
			}
			examined[g.name] = true
			if c.CouldBeFaster() {
				findings = append(findings, c.AdviseOnBacklog(backlog, "the topics of group "+g.name)...)
			}
		}
	}
	return findings
}

// unread counts the records after the group's offsets. It omits those that Kafka has deleted.
func unread(partitions map[int32]kadm.GroupMemberLag) (n int64) {
	for _, p := range partitions {
		lag := p.Lag
		if p.Start.Err == nil && p.Start.Offset > p.Commit.At {
			lag = min(lag, p.End.Offset-p.Start.Offset)
		}
		n += max(lag, 0)
	}
	return n
}

// hasDropped reports whether no member of the group subscribes to the topic. During a rebalance,
// Kafka does not return the subscriptions.
func hasDropped(group kadm.DescribedGroupLag, topic string) bool {
	mayRead := func(m kadm.DescribedGroupMember) bool {
		joined, ok := m.Join.AsConsumer()
		return !ok || slices.Contains(joined.Topics, topic)
	}
	return group.State == "Stable" && !slices.ContainsFunc(group.Members, mayRead)
}

// stranded returns the finding for n unread records of a dropped topic. It names no consumer, because
// consumers of different topics may share a group.
func stranded(group, topic string, n int64) doctor.Finding {
	return doctor.Finding{
		Check: topicCheck, Object: topic, Level: doctor.Warning,
		Found: fmt.Sprintf("group %s no longer reads the topic, which has %s", group, display.Count(n, "unread record")),
		Why:   "a producer may still write there, and those records are never handled in this group",
		Do: "add the topic to SourceConfig.Topics until they are handled; if the consumer does not need them, run: " +
			fmt.Sprintf("kafka-consumer-groups.sh --delete-offsets --group %s --topic %s", group, topic),
	}
}
