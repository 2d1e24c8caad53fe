package kafka

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/semel-go/semel/internal/brokers/kafkaowner"
	"github.com/semel-go/semel/internal/control"
	"github.com/semel-go/semel/internal/tables/lostcommits"
)

// A newcomer is a consumer that has never read in its group. If another consumer has read one of its topics
// there, the newcomer has copied the group's name, and would take that consumer's records. Or it is that
// consumer under a new name, and would not recognise the handled messages.
//
// A consumer leaves three traces: its offsets in its own database, its name in the commits while it
// runs, and a hash of its name in the checkpoints. Only the last reveals a stopped or idle service that
// has another database.
//
// A newcomer may also be a copy of the running consumer, with the same name and a database of its own.

// errOtherDatabase is the refusal of such a copy.
var errOtherDatabase = fmt.Errorf("%w, because its database is new to the group", errUnsafeStart)

// checkNewcomer refuses a newcomer on the topic of another consumer, unless that one is retired. A consumer
// that finds any trace of itself passes, because it may be the victim: see [member.checkGroup].
func (m *member) checkNewcomer(commits, marks kadm.OffsetResponses, others []control.Reader) error {
	var refusal error
	for _, topic := range m.source.config.Topics {
		found := traces{names: kafkaowner.Consumers(commits[topic]), identities: markIdentities(marks[topic])}
		if found.remove(m.consumer) {
			return nil
		}
		if other := found.otherReader(topic, others); other != "" && refusal == nil {
			refusal = fmt.Errorf("%w: %s has read topic %q in this group: give consumer %q a SourceConfig.Group of its own, "+
				"or its old name if it was renamed; if it replaces the other consumer entirely, stop that one and run `semel consumer retire` for it; "+
				"see docs/operating/changing.md if only the topic moves to it, or if the other has another database", errUnsafeStart, other, topic, m.consumer)
		}
	}
	return refusal
}

// checkOtherDatabase refuses a newcomer if the checkpoints of a topic name this consumer only in other
// databases, and a member of the group reads that topic. Without a member, the database may have been replaced.
func (m *member) checkOtherDatabase(ctx context.Context, marks kadm.OffsetResponses) (err error) {
	own := "" // a sink that keeps no offsets has written no checkpoint
	if !m.offsetWriter.isOff() {
		if own, err = m.offsetWriter.offsets.Identity(ctx); err != nil {
			return err
		}
	}
	isNamesake := func(identity string) bool { return lostcommits.IsOf(identity, m.consumer) }
	for _, topic := range m.source.config.Topics {
		identities := markIdentities(marks[topic])
		if slices.Contains(identities, own) || !slices.ContainsFunc(identities, isNamesake) {
			continue
		}
		isRead, err := m.hasMemberOn(ctx, topic)
		switch {
		case err == nil:
		case isTransient(err) && !m.lacksRequest(ctx, kmsg.DescribeGroups):
			return fmt.Errorf("list the members of group %q: %w", m.source.config.Group, err)
		default: // no retry would get the list, and the remaining checks do not need it
			m.report.log(slog.LevelWarn, "could not list the members of the consumer group: a running consumer of another database would go unnoticed", err)
			return nil
		}
		if isRead {
			return fmt.Errorf("%w: consumer %q of another database is reading topic %q there, and each would get only a part of the records: "+
				"give this one a SourceConfig.Group of its own, or the other's database; if it replaces the other, stop that one first", errOtherDatabase, m.consumer, topic)
		}
	}
	return nil
}

// hasMemberOn reports whether a member of the group may be reading topic.
func (m *member) hasMemberOn(ctx context.Context, topic string) (bool, error) {
	name := m.source.config.Group
	req := kmsg.NewPtrDescribeGroupsRequest()
	req.Groups = []string{name}
	resp, err := req.RequestWith(ctx, m.client)
	if err != nil {
		return false, err
	}
	for _, group := range resp.Groups {
		if err := kerr.ErrorForCode(group.ErrorCode); err != nil && !errors.Is(err, kerr.GroupIDNotFound) {
			return false, err
		}
		if len(group.Members) > 0 {
			return slices.ContainsFunc(group.Members, func(member kmsg.DescribeGroupsResponseGroupMember) bool {
				var joined kmsg.ConsumerMemberMetadata
				isUnknown := joined.ReadFrom(member.ProtocolMetadata) != nil // as during a rebalance
				return isUnknown || slices.Contains(joined.Topics, topic)
			}), nil
		}
	}

	// A group of KIP-848 (kgo.ServerSideBalancer) needs another request. Older brokers refuse that, and
	// have no such groups.
	groups, _ := kadm.NewClient(m.client).DescribeConsumerGroups(ctx, name)
	return slices.ContainsFunc(groups[name].Members, func(member kadm.ConsumerGroupMember) bool {
		return slices.Contains(member.SubscribedTopics, topic)
	}), nil
}

// lacksRequest reports whether the brokers, or the client's kgo.MaxVersions, certainly do not support a kind of
// request. The client has no exported error for that, so its failure looks like an outage.
func (m *member) lacksRequest(ctx context.Context, key kmsg.Key) bool {
	if allowed, _ := m.client.OptValue(kgo.MaxVersions).(*kversion.Versions); allowed != nil && !allowed.HasKey(key.Int16()) {
		return true
	}
	resp, err := kmsg.NewPtrApiVersionsRequest().RequestWith(ctx, m.client)
	return err == nil && resp.ErrorCode == 0 && !kversion.FromApiVersionsResponse(resp).HasKey(key.Int16())
}

// traces are the signs that the readers of one topic have left in Kafka.
type traces struct {
	names      []string // from the commits
	identities []string // from the checkpoints
}

// remove removes the traces of a consumer, and reports whether it had any.
func (t *traces) remove(consumer string) bool {
	before := len(t.names) + len(t.identities)
	t.names = slices.DeleteFunc(t.names, func(name string) bool { return name == consumer })
	t.identities = slices.DeleteFunc(t.identities, func(identity string) bool { return lostcommits.IsOf(identity, consumer) })
	return len(t.names)+len(t.identities) < before
}

// otherReader describes a reader of the topic that is not retired, or returns "". The argument known has the
// other consumers of the sink's database.
func (t *traces) otherReader(topic string, known []control.Reader) string {
	for _, reader := range known {
		hasRead := t.remove(reader.Name) || slices.Contains(reader.Topics, topic)
		if hasRead && !reader.IsRetired {
			return fmt.Sprintf("consumer %q", reader.Name)
		}
	}
	switch {
	case len(t.names) > 0:
		return fmt.Sprintf("consumer %q", t.names[0])
	case len(t.identities) > 0:
		return "a consumer of another name"
	default:
		return ""
	}
}

// markIdentities returns the identity in each checkpoint of a topic: see [checkpointFormat].
func markIdentities(marks map[int32]kadm.OffsetResponse) (identities []string) {
	for _, commit := range marks {
		var identity, topicID string
		var c lostcommits.Checkpoint
		if _, err := fmt.Sscanf(commit.Metadata, checkpointFormat, &identity, &topicID, &c.First, &c.Offset); err == nil {
			identities = append(identities, identity)
		}
	}
	return identities
}
