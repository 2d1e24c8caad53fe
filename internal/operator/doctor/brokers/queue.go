package brokers

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/semel-go/semel/internal/operator/doctor"
)

// Broker describes queues. [Management] implements it.
type Broker interface {
	// Queue must return [ErrNoQueue] if the queue does not exist.
	Queue(ctx context.Context, vhost, name string) (Queue, error)
}

// ErrNoQueue is returned for a queue that does not exist.
var ErrNoQueue = errors.New("no such queue")

// Queue holds the effective settings of a queue, from its arguments and
// policies.
type Queue struct {
	Name string

	// Type is "classic", "quorum" or "stream".
	Type string

	// TTL and DeliveryLimit are negative if the queue has no such limit.
	TTL           time.Duration
	DeliveryLimit int64

	// ByDefault is set if DeliveryLimit is RabbitMQ's default.
	ByDefault bool

	// DeadLetters is set if the queue has a dead letter exchange.
	DeadLetters bool

	// SingleActiveConsumer is set if the queue delivers to one consumer at a time.
	SingleActiveConsumer bool

	// Exclusive is set if a classic queue has an exclusive consumer, and Shared if it has
	// an ordinary one. Neither is set while the API lists no consumer.
	Exclusive, Shared bool

	// HasPriorities is set if a classic queue was declared with x-max-priority.
	HasPriorities bool

	// DelaysRetries is set if a quorum queue makes returned messages wait.
	DelaysRetries bool

	// Ready counts the undelivered messages, and Consumers the subscriptions.
	Ready, Consumers int64
}

const (
	queueCheck = "queue"

	// enoughDeliveries is the lowest delivery limit that lets the inbox
	// identify a message that crashes its process.
	enoughDeliveries = 4
)

// Queues compares the TTL of each queue with each consumer's retention, and
// reports queues that can drop unhandled messages or break their order.
func Queues(ctx context.Context, broker Broker, vhost string, names []string, consumers []doctor.Consumer) []doctor.Finding {
	var findings []doctor.Finding
	for _, name := range names {
		q, err := broker.Queue(ctx, vhost, name)
		switch {
		case errors.Is(err, ErrNoQueue):
			findings = append(findings, doctor.Finding{
				Check: queueCheck, Object: name, Level: doctor.Problem,
				Found: fmt.Sprintf("the queue does not exist in vhost %s", vhost),
				Why:   "its consumer cannot start", Do: "declare it, or correct its name or -vhost",
			})
			continue
		case err != nil:
			findings = append(findings, doctor.CheckFailed(queueCheck, name, err, "check that the management API is reachable and that its user may read the queue"))
			continue
		case q.Type == "stream":
			findings = append(findings, doctor.Finding{
				Check: queueCheck, Object: name, Level: doctor.Problem,
				Found: "it is a stream, which keeps no consumer position",
				Why:   "a consumer would skip messages published while it is stopped, so it refuses to start",
				Do:    "use a quorum or classic queue",
			})
			continue
		}
		findings = append(findings, q.drops()...)
		if q.SingleActiveConsumer && q.DelaysRetries {
			findings = append(findings, doctor.Finding{
				Check: queueCheck, Object: name, Level: doctor.Problem,
				Found: "it has a single active consumer, but delayed-retry-type delays returned messages (RabbitMQ 4.3 and newer)",
				Why:   "after a crash, a deploy or a pause, later messages overtake the returned ones",
				Do:    "remove delayed-retry-type from the queue's policy and arguments: Semel delays its own retries",
			})
		}
		for _, c := range consumers {
			findings = append(findings, q.compare(c))
			findings = append(findings, q.order(c)...)
			if q.Consumers > 0 { // without a subscription, a backlog does not show that a consumer is too slow
				findings = append(findings, c.AdviseOnBacklog(q.Ready, "queue "+name)...)
			}
		}
	}
	return findings
}

// drops reports the settings that make the broker remove unhandled messages.
func (q Queue) drops() []doctor.Finding {
	var findings []doctor.Finding
	add := func(level doctor.Level, found, why, do string) {
		findings = append(findings, doctor.Finding{Check: queueCheck, Object: q.Name, Level: level, Found: found, Why: why, Do: do})
	}
	limit := fmt.Sprintf("a message is redelivered at most %d times", q.DeliveryLimit)
	if q.ByDefault {
		limit += " (RabbitMQ's default)"
	}
	switch {
	case q.DeliveryLimit < 0: // the queue has no limit
	case !q.DeadLetters:
		add(doctor.Problem, limit+", then it is dropped: there is no dead letter exchange",
			"a crash redelivers all prefetched messages, so healthy messages also reach the limit and are lost",
			"set dead-letter-exchange by a policy, or delivery-limit to -1 (RabbitMQ 4 and newer)")
	default:
		add(doctor.Warning, limit+", then it goes to the dead letter exchange",
			"crashes, deploys and long pauses count as deliveries, and a message that reaches the limit is missing from Semel's dead letters",
			"monitor the exchange's queue and keep SourceConfig.StoreAfter below the limit, or set delivery-limit to -1 (RabbitMQ 4 and newer)")
	}
	if q.DeliveryLimit >= 0 && q.DeliveryLimit < enoughDeliveries {
		add(doctor.Warning, limit,
			"identifying a message that crashes its process takes three crashes; each redelivers all prefetched messages, so healthy ones reach the limit first",
			fmt.Sprintf("raise delivery-limit to at least %d, preferably 20", enoughDeliveries))
	}
	if q.TTL >= 0 && !q.DeadLetters {
		add(doctor.Warning, fmt.Sprintf("a message that was not handled within %s is dropped: there is no dead letter exchange", doctor.Span(q.TTL)),
			"messages that expire while the consumers are stopped are lost",
			"set dead-letter-exchange by a policy, unless expired messages may be lost")
	}
	if len(findings) == 0 {
		add(doctor.OK, "no delivery limit or TTL silently drops messages", "", "")
	}
	return findings
}

// compare checks that the consumer keeps ids for longer than the queue keeps messages.
func (q Queue) compare(c doctor.Consumer) doctor.Finding {
	return history{
		check: queueCheck, name: q.Name,
		holds: q.TTL, what: "the queue keeps messages", lower: "set message-ttl of the queue by a policy, with a dead letter exchange,",
		unlimited:        doctor.Warning, // messages rarely wait in a queue that long
		redeliveryEffect: "a duplicate that waits longer than Config.Retention is processed again: RabbitMQ provides no broker timestamp to detect its age",
	}.compare(c)
}
