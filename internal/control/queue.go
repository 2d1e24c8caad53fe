package control

import (
	"cmp"
	"fmt"

	"github.com/semel-go/semel/schema"
)

// Queue holds the settings with which a queue of package jobs adds its jobs. Its consumer must have the same
// ones. Otherwise jobs would wait in a place that no worker reads, or would be stored without encryption.
type Queue struct {
	Name     string
	Schema   string
	HasCodec bool
}

// QueueLink leads from a semel.Consumer to the queue that has built it, if there is one. The consumer embeds it under
// an unexported alias, so its public API does not grow.
type QueueLink struct{ queue *Queue }

func (l *QueueLink) link() *QueueLink { return l }

// linked is a pointer to a semel.Consumer.
type linked interface{ link() *QueueLink }

// LinkQueue records that a consumer handles the jobs of q.
func LinkQueue(consumer linked, q Queue) { consumer.link().queue = &q }

// CheckQueue returns an error if a consumer was built by a queue, and its present settings differ from that queue's.
func CheckQueue(consumer linked, present Queue) error {
	q := consumer.link().queue
	var changed string
	switch {
	case q == nil:
		return nil
	case present.Name != q.Name:
		changed = "Name"
	case cmp.Or(present.Schema, schema.Default) != cmp.Or(q.Schema, schema.Default):
		changed = "Config.Schema"
	case present.HasCodec != q.HasCodec:
		changed = "Config.Codec"
	default:
		return nil
	}
	return fmt.Errorf("the consumer of queue %.64q has another %s than that queue, which adds the jobs: pass the setting to jobs.NewQueue instead", q.Name, changed)
}
