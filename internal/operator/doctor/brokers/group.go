package brokers

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/semel-go/semel/internal/brokers/kafkaowner"
	"github.com/semel-go/semel/internal/operator/doctor"
)

const groupCheck = "group"

// group is a consumer group that a consumer may use.
type group struct {
	name string

	// guessed is set if only the consumer's name suggests the group.
	guessed bool

	// optional is set if the consumer may well do without the group, so that its absence is no finding.
	optional bool
}

// groupsOf returns the group that the operator has given, or else the groups that c has recorded in the
// database. A recorded group is never forgotten, so all but the latest may be out of use.
//
// A consumer records no group in an older release, in shadow mode, or with a Kafka loop
// of its own. groupsOf then guesses that the group has the consumer's name.
func groupsOf(c doctor.Consumer, given string) []group {
	if given != "" {
		return []group{{name: given}}
	}
	if len(c.Groups) == 0 {
		return []group{{name: c.Name, guessed: true, optional: hasOtherIntake(c)}}
	}
	groups := make([]group, len(c.Groups))
	for i, name := range c.Groups {
		groups[i] = group{name: name, optional: i > 0}
	}
	return groups
}

// hasOtherIntake reports whether c is known to get messages without Kafka: from webhooks, from a queue, or
// only through its inbox, as with timers.
func hasOtherIntake(c doctor.Consumer) bool {
	return c.HasWebhooks || c.Settings.HasNoSource || slices.ContainsFunc(c.Reads, isQueue)
}

// GroupTopics runs [Topics] on the topics that each consumer's groups have read.
// If given is not empty, it replaces the groups of every consumer.
func GroupTopics(ctx context.Context, kafka Kafka, given string, consumers []doctor.Consumer) []doctor.Finding {
	var findings []doctor.Finding
	examined := make(map[string]bool)
	for _, c := range consumers {
		var topics []string
		for _, g := range groupsOf(c, given) {
			offsets, err := kafka.FetchOffsets(ctx, g.name)
			switch {
			case err != nil && !errors.Is(err, kerr.GroupIDNotFound):
				findings = append(findings, g.unreadable(err))
			case len(offsets) == 0 && !g.optional:
				findings = append(findings, g.absent(c.Name))
			case !examined[g.name]:
				examined[g.name] = true
				findings = append(findings, sharedGroup(g.name, offsets)...)
			}
			topics = slices.AppendSeq(topics, maps.Keys(offsets))
		}
		slices.Sort(topics)
		findings = append(findings, Topics(ctx, kafka, slices.Compact(topics), []doctor.Consumer{c})...)
	}
	return findings
}

// unreadable returns the finding for a group whose offsets Kafka did not return. The ACLs
// need not cover an optional group, so that is no failed check.
func (g group) unreadable(err error) doctor.Finding {
	f := doctor.CheckFailed(groupCheck, g.name, fmt.Errorf("ask which topics the group reads: %w", err),
		"check that the brokers are reachable, and grant DESCRIBE on the group; or name the topics with -topics")
	f.Failed = !g.optional
	return f
}

// absent returns the finding for a group without offsets.
func (g group) absent(consumer string) doctor.Finding {
	f := doctor.Finding{
		Check: groupCheck, Object: g.name, Consumer: consumer, Level: doctor.NotChecked,
		Found: "this cluster has no offsets of the group, so its topics are not known",
		Why:   "a topic may keep records for longer than the consumer keeps ids",
		Do:    "check that -kafka names the consumer's cluster, or name the topics with -topics",
	}
	if g.guessed {
		f.Object = ""
		f.Found = "no Kafka group of this consumer is known"
		f.Why = "if it reads Kafka, " + f.Why
		f.Do = "nothing if it does not read Kafka; otherwise give -consumer with -group or -topics"
	}
	return f
}

// sharedGroup reports each topic that several consumers read in one group. Each consumer writes its name into
// the offsets that it commits: see package kafkaowner.
func sharedGroup(name string, offsets kadm.OffsetResponses) []doctor.Finding {
	var findings []doctor.Finding
	for _, topic := range slices.Sorted(maps.Keys(offsets)) {
		if names := kafkaowner.Consumers(offsets[topic]); len(names) > 1 {
			findings = append(findings, doctor.Finding{
				Check: groupCheck, Object: name, Level: doctor.Problem,
				Found: fmt.Sprintf("the consumers %q read topic %s in the same group", names, topic),
				Why:   "each consumer gets only part of the messages",
				Do:    "give each consumer its own SourceConfig.Group, and let each read the topic again",
			})
		}
	}
	return findings
}
