package brokers

import (
	"fmt"
	"time"

	"github.com/semel-go/semel/internal/operator/doctor"
)

// A consumer recognises a duplicate only while it keeps the message's id. That time is its retention. This
// file compares the retention with the time for which a broker keeps messages. The checks of Kafka topics
// and of RabbitMQ queues share this comparison.

// margin is the time by which a consumer's retention must exceed the broker's. It allows for long
// transactions and clock skew.
const margin = 24 * time.Hour

// forever stands for unlimited retention.
const forever time.Duration = -1

// history describes how long a topic or queue keeps messages.
type history struct {
	// check is the name of the doctor's check. name is the name of the topic or queue.
	check, name string

	// holds is how long the broker keeps a message. It may be forever.
	holds time.Duration

	// what is the text that starts the finding, such as "the topic keeps records".
	what string

	// lower tells how to shorten holds, such as "lower retention.ms of the topic".
	lower string

	// redeliveryEffect is the consequence of a redelivery after the id was purged.
	redeliveryEffect string

	// unlimited is the level of the finding if holds is forever.
	unlimited doctor.Level
}

// compare checks that the consumer's retention exceeds the broker's. Otherwise
// a late duplicate looks like a new message.
func (h history) compare(c doctor.Consumer) doctor.Finding {
	f := doctor.Finding{Check: h.check, Object: h.name, Consumer: c.Name}
	switch {
	case c.Retention == 0:
		f.Level = doctor.NotChecked
		f.Found = fmt.Sprintf("%s for %s; the consumer's retention is unknown: it has not started with this version", h.what, doctor.Span(h.holds))
		f.Why = "a duplicate that arrives after its id was purged counts as a new message"
		f.Do = "start the consumer, or give -retention"
		return f
	case h.outlastedBy(c):
		f.Level = doctor.OK
		f.Found = fmt.Sprintf("%s for %s, the consumer keeps ids for %s", h.what, doctor.Span(h.holds), doctor.Span(c.Retention))
		return f
	}
	f.Level = doctor.Problem
	f.Found = fmt.Sprintf("%s for %s, the consumer keeps ids for %s", h.what, doctor.Span(h.holds), doctor.Span(c.Retention))
	f.Why = h.redeliveryEffect
	if h.holds < 0 {
		f.Level = h.unlimited
		f.Do = fmt.Sprintf("set Config.Retention to inbox.KeepForever, or %s%s", h.lower, h.atMost(c))
		return f
	}
	f.Do = fmt.Sprintf("raise Config.Retention to %s or more", doctor.Span(h.holds+margin))
	if c.Retention > margin {
		f.Do += fmt.Sprintf(", or %s%s", h.lower, h.atMost(c))
	}
	return f
}

// outlastedBy reports whether c keeps an id for as long as the broker can
// redeliver its message.
func (h history) outlastedBy(c doctor.Consumer) bool {
	if c.Retention < 0 { // c keeps ids forever
		return true
	}
	return h.holds >= 0 && c.Retention >= h.holds+margin
}

// atMost formats the longest broker retention that is safe for c.
func (h history) atMost(c doctor.Consumer) string {
	if c.Retention <= margin {
		return ""
	}
	return fmt.Sprintf(" to at most %s", doctor.Span(c.Retention-margin))
}
