package brokers

import (
	"fmt"
	"slices"

	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/control"
	"github.com/semel-go/semel/internal/operator/doctor"
)

// order checks that the queue keeps the order which the consumer's setting needs. If it is unknown whether
// the consumer reads this queue, a finding is at most a warning.
func (q Queue) order(c doctor.Consumer) []doctor.Finding {
	reads := slices.Contains(c.Reads, q.Name)
	hasOtherSource := len(c.Reads) > 0 || len(c.Groups) > 0 || c.HasWebhooks
	// A consumer without any known source may read this queue, so it is examined too.
	if !reads && hasOtherSource {
		return nil
	}
	var f doctor.Finding
	switch ordering := c.Settings.Ordering; {
	case ordering == inbox.Strict.String():
		f = q.strictOrder()
	case ordering == inbox.ViaInbox.String() && !q.SingleActiveConsumer && q.Consumers > 1:
		f = doctor.Finding{
			Level: doctor.Warning,
			Found: fmt.Sprintf("the ordering is ViaInbox, but %d consumers compete for the queue", q.Consumers),
			Why:   "they store the messages of a key in any order, and ViaInbox cannot restore the original one",
			Do:    "if the order matters, " + makeSingleActive,
		}
	case ordering == control.SerialOrdering && !q.SingleActiveConsumer && q.Consumers > 1:
		f = doctor.Finding{
			Level: doctor.Warning,
			Found: fmt.Sprintf("the consumer is serial, but %d consumers compete for the queue", q.Consumers),
			Why:   "their handlers run at the same time, and in any order",
			Do:    makeSingleActive,
		}
	default:
		return nil
	}
	f.Check, f.Object, f.Consumer = queueCheck, q.Name, c.Name
	if !reads && f.Level == doctor.Problem {
		f.Level, f.Do = doctor.Warning, "if the consumer reads this queue, "+f.Do
	}
	return []doctor.Finding{f}
}

const makeSingleActive = "recreate the queue with x-single-active-consumer, and set SourceConfig.SingleActiveConsumer"

// strictOrder checks the queue for [inbox.Strict], which needs the messages of a key to arrive in order. So
// the queue must deliver to one consumer at a time.
func (q Queue) strictOrder() doctor.Finding {
	oneAtATime := q.SingleActiveConsumer || q.Exclusive
	switch {
	case oneAtATime && q.HasPriorities:
		return doctor.Finding{
			Level: doctor.Warning,
			Found: "the ordering is Strict, but the queue has x-max-priority",
			Why:   "a message of a higher priority overtakes earlier ones of its key",
			Do:    "give all messages of a key one priority",
		}
	case oneAtATime:
		return doctor.Finding{Level: doctor.OK, Found: "the queue has one active consumer at a time, as Strict ordering requires"}
	case q.Type == "classic" && !q.Shared && q.Consumers <= 1:
		// The source may be exclusive, although the broker does not list its consumer at the moment. That needs
		// a classic queue, with no ordinary consumer (Shared) and no second consumer.
		return doctor.Finding{
			Level: doctor.NotChecked,
			Found: "the ordering is Strict, and the queue has no x-single-active-consumer",
			Why:   "ordering then depends on SourceConfig.Exclusive, which can be verified only while the consumer is running",
			Do:    "repeat this check while the consumer is running",
		}
	default:
		return doctor.Finding{
			Level: doctor.Problem,
			Found: "the ordering is Strict, but the queue allows competing consumers",
			Why:   "with a second process, even during a deploy, messages with the same key can be processed out of order",
			Do:    makeSingleActive,
		}
	}
}
