package kafka

import (
	"context"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"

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

// checkNewcomer refuses a newcomer on the topic of another consumer, unless that one is retired. A consumer
// that finds any trace of itself passes, because it may be the victim: see [member.checkGroup].
func (m *member) checkNewcomer(ctx context.Context, commits kadm.OffsetResponses, readers control.Readers) error {
	if !readers.IsNewcomer {
		return nil
	}
	marks, err := m.fetchCommits(ctx, m.source.config.Group+lostcommits.CheckpointSuffix)
	if isTransient(err) { // access to this group is optional, and the offset writer reports its lack
		return err
	}
	var refusal error
	for _, topic := range m.source.config.Topics {
		found := traces{names: kafkaowner.Consumers(commits[topic]), identities: markIdentities(marks[topic])}
		if found.remove(m.consumer) {
			return nil
		}
		if other := found.otherReader(topic, readers.Others); other != "" && refusal == nil {
			refusal = fmt.Errorf("%w: %s has read topic %q in this group: give consumer %q a SourceConfig.Group of its own, "+
				"or its old name if it was renamed; if it replaces the other consumer entirely, stop that one and run `semel consumer retire` for it; "+
				"see docs/operating/changing.md if only the topic moves to it, or if the other has another database", errUnsafeStart, other, topic, m.consumer)
		}
	}
	return refusal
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
