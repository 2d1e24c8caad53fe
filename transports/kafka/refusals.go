package kafka

import (
	"sync"
	"time"
)

// refusalMemory bounds how long one refused batch slows down the busy keys of its topic.
const refusalMemory = 10 * time.Minute

// refusals remembers the topics that have refused a batch. It is safe for concurrent use.
//
// After a refusal the client drops the partition's records, but accepts new ones at once. So a message
// that the client gets at that moment overtakes the dropped messages of its key. To rule that out, each
// message must wait for the confirmation of its key's previous one. That is slow, so the publisher does it
// only for a topic with a recent refusal: see [publishing.splitByPredecessors].
type refusals struct {
	// byTopic maps the name of a topic to the time.Time of its last refusal.
	byTopic sync.Map
}

func (r *refusals) note(topic string) { r.byTopic.Store(topic, time.Now()) }

func (r *refusals) isRecent(topic string) bool {
	value, _ := r.byTopic.Load(topic)
	at, found := value.(time.Time)
	return found && time.Since(at) < refusalMemory
}
