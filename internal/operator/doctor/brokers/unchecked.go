package brokers

import (
	"slices"
	"strings"

	"github.com/semel-go/semel/internal/operator/doctor"
)

// UncheckedTopics reports each consumer that has recorded a Kafka group. It replaces the checks of
// topics if the operator has given no address of Kafka.
func UncheckedTopics(consumers []doctor.Consumer) []doctor.Finding {
	var findings []doctor.Finding
	for _, c := range consumers {
		if len(c.Groups) > 0 {
			findings = append(findings, doctor.Finding{
				Check: topicCheck, Consumer: c.Name, Level: doctor.NotChecked,
				Found: "the consumer has read Kafka in the group " + c.Groups[0] + ", but no broker was given",
				Why:   "a topic may keep records for longer than the consumer keeps ids",
				Do:    "give -kafka or set $KAFKA_BROKERS",
			})
		}
	}
	return findings
}

// UncheckedQueues reports each queue that a consumer has recorded, and that is not among the named ones.
//
// The record does not name the broker, so the advice is conditional.
func UncheckedQueues(named []string, consumers []doctor.Consumer) []doctor.Finding {
	var findings []doctor.Finding
	for _, c := range consumers {
		for _, name := range c.Reads {
			if !isQueue(name) || slices.Contains(named, name) {
				continue
			}
			findings = append(findings, doctor.Finding{
				Check: queueCheck, Object: name, Consumer: c.Name, Level: doctor.NotChecked,
				Found: "the consumer has read this queue, but -queues does not name it",
				Why:   "a RabbitMQ queue may drop messages, or keep them for longer than the consumer keeps ids",
				Do:    "on RabbitMQ, name it with -queues, and give -amqp-management or set $AMQP_MANAGEMENT_URL; on another broker, nothing",
			})
		}
	}
	return findings
}

// isQueue reports whether a place that a consumer has read is a queue. The sources of Kafka and JetStream
// record "topic/partition" and "stream/consumer".
func isQueue(place string) bool { return !strings.Contains(place, "/") }
