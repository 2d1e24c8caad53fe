// Package lostcommits keeps the record of commits that a failover or a restore has lost.
//
// A consumer notes a [Loss], an operator decides on it, and the consumers of a Kafka group follow that
// decision. The consumers read the decision from the table losses, so the decision also holds for a
// process that starts later.
//
// The same table reports the records that Kafka has deleted before a consumer read them.
package lostcommits

import (
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgtype"
)

// Loss is a stretch of acknowledged messages whose commits the database no longer has.
type Loss struct {
	ID       pgtype.UUID
	Consumer string

	// Source is the Kafka group. It is empty for other sources, which cannot go back to read acknowledged
	// messages again.
	Source string

	// Gap is nil if the source cannot go back.
	Gap *Gap

	// Deleted is set if no commit is lost, but Kafka has deleted the gap's records before the consumer
	// read them. Such a loss pauses nothing, and can only be accepted. Since and Until are the time of
	// its discovery.
	Deleted bool

	// NewTopicID is set if no commit is lost, but the topic has another [Partition.TopicID] than before. If the
	// topic was recreated, the gap is unread. Otherwise the consumer has handled the gap's records under the
	// former TopicID. Since and Until are the time of the discovery.
	NewTopicID bool

	// The lost commits were made after Since and before Until. Both are bounds, so the
	// span may also hold commits that have survived.
	Since, Until time.Time

	NoticedAt time.Time

	// DecidedBy and DecidedAt are zero while Decision is [Undecided].
	Decision  Decision
	DecidedBy string
	DecidedAt time.Time
}

// Partition names a Kafka partition.
type Partition struct {
	Topic string

	// TopicID distinguishes a topic from a recreated one, and from one of the same name in another cluster.
	TopicID string

	Number int32
}

// NoTopicID begins the TopicID on brokers that have no topic ids. The cluster's id follows it.
const NoTopicID = "cluster-"

func (p Partition) hasTopicID() bool { return !strings.HasPrefix(p.TopicID, NoTopicID) }

// Gap holds the offsets of a partition that must be read again.
type Gap struct {
	Partition

	// From is the first offset of the gap, and To the first one after it.
	From, To int64

	// Reached is the partition's offset in the database. It rises from From while the
	// consumers read the gap again.
	Reached int64
}

// Decision is an operator's answer to a loss.
type Decision string

// The decisions.
const (
	Undecided Decision = ""

	// GoBack makes the consumers read the gap again, before any later record.
	GoBack Decision = "go_back"

	// Accept closes a loss without reading anything again.
	Accept Decision = "accept"
)

// IsOpen reports whether l waits for a decision, or for the consumers to read its gap again.
func (l Loss) IsOpen() bool {
	if l.Gap == nil || l.Deleted {
		return l.Decision == Undecided
	}
	return l.Gap.Reached < l.Gap.To // Accept closes the loss by moving the offset to the end of the gap.
}

// Pauses reports whether l keeps the consumers of its Kafka group paused.
func (l Loss) Pauses() bool { return l.IsOpen() && (l.State() == Paused || l.State() == TopicInDoubt) }
