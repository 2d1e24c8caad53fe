// Package metrics defines and reads the metrics that the command and the modules
// telemetry/prometheus and telemetry/otel have in common. It imports neither vendor.
package metrics

// Metric is an index into [Catalogue].
type Metric int

// The metrics. [Catalogue] describes them.
const (
	Messages Metric = iota
	FailedAttempts
	DeadLetters
	Reruns
	Running
	Waiting
	Stuck
	Paused
	BlockedKeys
	Batches
	Batched
	BatchesUndone

	RelaySent
	RelayFailed
	RelayQuarantined
	RelayOutages
	RelayLeasesLost
	RelayPurgeFailing

	BreakerState
	BreakerCalls
	BreakerFailures
	BreakerRejected
	BreakerOpened

	BacklogUp
	BacklogTruncated
	OpenLetters
	StoredMessages
	StoredAge
	ReadyAge
	Events
	EventAge
	UnknownCalls
	Losses

	Concerns
	ConsumerUp
	BrokerLag

	RefusedWebhooks

	ScheduledTimers

	BreakerRateLimited

	APIRequests

	DeletedRecords
)

// Kind says how a value changes, and how the values of one series combine.
type Kind int

// The kinds.
const (
	// A Counter never decreases. Its values add up.
	Counter Kind = iota

	// The values of a Gauge add up.
	Gauge

	// A Maximum is a gauge of which the largest value counts.
	Maximum

	// An Age is a Maximum in seconds.
	Age
)

// Definition describes a metric. Its Name has dots, and no suffix for unit or kind.
type Definition struct {
	Name string
	Kind Kind

	// Labels has at most two names.
	Labels []string

	Help string
}

// Catalogue returns the definition of each [Metric].
func Catalogue() []Definition {
	consumer, kind, breaker, table := []string{"consumer"}, []string{"aggregate_type"}, []string{"breaker"}, []string{"table"}
	return []Definition{
		Messages:       {"semel.consumer.messages", Counter, []string{"consumer", "outcome"}, "Number of messages by outcome, such as processed, duplicate or dead."},
		FailedAttempts: {"semel.consumer.failed_attempts", Counter, consumer, "Failed attempts to handle a message."},
		DeadLetters:    {"semel.consumer.dead_letters", Counter, []string{"consumer", "reason"}, "Dead letters created, by reason."},
		Reruns:         {"semel.consumer.reruns", Counter, consumer, "Handler runs that were repeated after a deadlock or serialization failure."},
		Running:        {"semel.consumer.running", Gauge, consumer, "Handlers currently running."},
		Waiting:        {"semel.consumer.waiting", Gauge, consumer, "Messages waiting in memory for a worker, a retry, or an earlier message with the same key."},
		Stuck:          {"semel.consumer.stuck", Gauge, consumer, "Handlers that have failed to return after their context was cancelled."},
		Paused:         {"semel.consumer.paused", Maximum, []string{"consumer", "cause"}, "1 while the consumer has stopped receiving messages. The cause label gives the reason."},
		BlockedKeys:    {"semel.consumer.blocked_keys", Maximum, consumer, "Keys blocked by a failed message or a dead letter."},
		Batches:        {"semel.consumer.batches", Counter, consumer, "Batches, which are transactions that handle more than one message."},
		Batched:        {"semel.consumer.batched_messages", Counter, consumer, "Messages that were included in a batch."},
		BatchesUndone:  {"semel.consumer.undone_batches", Counter, consumer, "Batches that were rolled back."},

		RelaySent:         {"semel.relay.published_events", Counter, kind, "Events confirmed by the broker and recorded as published."},
		RelayFailed:       {"semel.relay.failed_attempts", Counter, kind, "Failed publish attempts, excluding those caused by outages."},
		RelayQuarantined:  {"semel.relay.quarantined_events", Counter, kind, "Events that the relay has quarantined."},
		RelayOutages:      {"semel.relay.outages", Counter, nil, "Publish attempts that failed because the broker was unavailable."},
		RelayLeasesLost:   {"semel.relay.lost_leases", Counter, nil, "Leases on outbox shards that this relay lost to another relay."},
		RelayPurgeFailing: {"semel.relay.purge_failing", Maximum, nil, "1 if the relay's most recent attempt to purge or archive old events failed."},

		BreakerState:    {"semel.breaker.state", Gauge, []string{"breaker", "state"}, "Number of circuit breakers in each state. If only one breaker has this name, the value is 1 for its current state and 0 for the others."},
		BreakerCalls:    {"semel.breaker.calls", Counter, breaker, "Calls that the breaker let through."},
		BreakerFailures: {"semel.breaker.failed_calls", Counter, breaker, "Calls that failed after the breaker let them through."},
		BreakerRejected: {"semel.breaker.rejected_calls", Counter, breaker, "Calls that the breaker rejected."},
		BreakerOpened:   {"semel.breaker.openings", Counter, breaker, "Number of times the breaker has opened."},

		BacklogUp:        {"semel.backlog.up", Maximum, table, "1 if Semel read this table's backlog metrics successfully, 0 if the read failed."},
		BacklogTruncated: {"semel.backlog.truncated", Maximum, table, "1 if this table's metrics are incomplete, for example because it has too many rows to count."},
		OpenLetters:      {"semel.backlog.dead_letters", Gauge, consumer, "Open dead letters, which are waiting to be replayed or discarded."},
		StoredMessages:   {"semel.backlog.stored_messages", Gauge, []string{"consumer", "state"}, "Messages in the inbox, by state."},
		StoredAge:        {"semel.backlog.stored_age", Age, consumer, "Age of the oldest message in the inbox. Semel checks all parked messages (dead letters that block their key), but only the first 10,000 ready and the first 10,000 delayed messages."},
		ReadyAge:         {"semel.backlog.ready_age", Age, consumer, "Longest current wait for a worker among the messages that are ready in the inbox."},
		Events:           {"semel.backlog.events", Gauge, []string{"state"}, "Unpublished events in the outbox, by state."},
		EventAge:         {"semel.backlog.event_age", Age, []string{"state"}, "Age of the oldest unpublished event."},
		UnknownCalls:     {"semel.backlog.unknown_calls", Gauge, consumer, "Provider calls whose outcome is unknown."},
		Losses:           {"semel.backlog.losses", Gauge, consumer, "Incidents of lost database commits that are awaiting an operator's decision."},
		DeletedRecords:   {"semel.backlog.deleted_records", Gauge, []string{"consumer", "topic"}, "Records that Kafka deleted before the consumer read them, counted by offset. They are reported until an operator accepts the loss."},

		Concerns:   {"semel.concerns", Maximum, []string{"kind", "subject"}, "1 for each issue that currently requires action from an operator."},
		ConsumerUp: {"semel.backlog.consumer_up", Maximum, consumer, "1 if at least one process is running this consumer, 0 if all have stopped."},
		BrokerLag:  {"semel.backlog.broker_lag", Gauge, consumer, "Messages waiting in the broker, as last reported by a running consumer."},

		RefusedWebhooks: {"semel.consumer.refused_webhooks", Counter, []string{"consumer", "status"}, "Webhook requests answered with a status other than 200."},

		ScheduledTimers: {"semel.timers.scheduled", Gauge, consumer, "Timers that are not yet due, counted up to 100,000. These timers are not included in the backlog."},

		BreakerRateLimited: {"semel.breaker.rate_limited_calls", Counter, breaker, "Calls that hit a rate limit after the breaker let them through."},

		APIRequests: {"semel.api.requests", Counter, []string{"api", "outcome"}, "Requests to your APIs that use idempotency keys, by outcome."},
	}
}

// Series is a metric with the values of its labels.
type Series struct {
	Metric Metric
	Labels [2]string
}

// Snapshot holds the value of each series. It is not safe for concurrent use.
type Snapshot struct {
	Values      map[Series]float64
	definitions []Definition
}

// NewSnapshot returns an empty snapshot.
func NewSnapshot() *Snapshot {
	return &Snapshot{Values: make(map[Series]float64), definitions: Catalogue()}
}

// add sets the value of a series, or combines it with an earlier value as the metric's [Kind] says. A
// registry of metrics would refuse a series that occurs twice.
func (s *Snapshot) add(m Metric, value float64, labels ...string) {
	series := Series{Metric: m}
	copy(series.Labels[:], labels)
	switch s.definitions[m].Kind {
	case Maximum, Age:
		s.Values[series] = max(s.Values[series], value)
	default:
		s.Values[series] += value
	}
}

func flag(set bool) float64 {
	if set {
		return 1
	}
	return 0
}
