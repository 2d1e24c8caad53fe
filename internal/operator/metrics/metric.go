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
		Messages:       {"semel.consumer.messages", Counter, []string{"consumer", "outcome"}, "Messages by outcome."},
		FailedAttempts: {"semel.consumer.failed_attempts", Counter, consumer, "Failed attempts."},
		DeadLetters:    {"semel.consumer.dead_letters", Counter, []string{"consumer", "reason"}, "Dead letters written."},
		Reruns:         {"semel.consumer.reruns", Counter, consumer, "Runs repeated after a deadlock or a serialization failure."},
		Running:        {"semel.consumer.running", Gauge, consumer, "Running handlers."},
		Waiting:        {"semel.consumer.waiting", Gauge, consumer, "Messages in memory that are waiting for their key, a worker or a retry."},
		Stuck:          {"semel.consumer.stuck", Gauge, consumer, "Handlers that are ignoring their cancelled context."},
		Paused:         {"semel.consumer.paused", Maximum, []string{"consumer", "cause"}, "1 while the consumer has stopped receiving messages for this cause."},
		BlockedKeys:    {"semel.consumer.blocked_keys", Maximum, consumer, "Keys blocked by a failed message or a dead letter."},
		Batches:        {"semel.consumer.batches", Counter, consumer, "Transactions of more than one message."},
		Batched:        {"semel.consumer.batched_messages", Counter, consumer, "Messages in batches."},
		BatchesUndone:  {"semel.consumer.undone_batches", Counter, consumer, "Batches that were rolled back."},

		RelaySent:         {"semel.relay.published_events", Counter, kind, "Events confirmed by the broker and recorded."},
		RelayFailed:       {"semel.relay.failed_attempts", Counter, kind, "Failed attempts to publish, excluding outages."},
		RelayQuarantined:  {"semel.relay.quarantined_events", Counter, kind, "Events put into quarantine."},
		RelayOutages:      {"semel.relay.outages", Counter, nil, "Attempts that found the broker unavailable."},
		RelayLeasesLost:   {"semel.relay.lost_leases", Counter, nil, "Leases that another relay took over."},
		RelayPurgeFailing: {"semel.relay.purge_failing", Maximum, nil, "1 if the last purge or archiving failed."},

		BreakerState:    {"semel.breaker.state", Gauge, []string{"breaker", "state"}, "Number of breakers with this name that are in this state. If the name is unique, the value is 1 or 0."},
		BreakerCalls:    {"semel.breaker.calls", Counter, breaker, "Calls that the breaker allowed."},
		BreakerFailures: {"semel.breaker.failed_calls", Counter, breaker, "Calls that the breaker allowed and that failed."},
		BreakerRejected: {"semel.breaker.rejected_calls", Counter, breaker, "Calls that the breaker rejected."},
		BreakerOpened:   {"semel.breaker.openings", Counter, breaker, "Times that the breaker opened."},

		BacklogUp:        {"semel.backlog.up", Maximum, table, "1 if the table was read, 0 if the read failed."},
		BacklogTruncated: {"semel.backlog.truncated", Maximum, table, "1 if Semel stopped counting this table's rows at its limit."},
		OpenLetters:      {"semel.backlog.dead_letters", Gauge, consumer, "Open dead letters."},
		StoredMessages:   {"semel.backlog.stored_messages", Gauge, []string{"consumer", "state"}, "Messages in the inbox."},
		StoredAge:        {"semel.backlog.stored_age", Age, consumer, "Age of the oldest stored message. Covers all parked messages, and the first 10,000 ready and delayed messages."},
		ReadyAge:         {"semel.backlog.ready_age", Age, consumer, "Longest time that a stored message has waited for a worker."},
		Events:           {"semel.backlog.events", Gauge, []string{"state"}, "Unpublished events."},
		EventAge:         {"semel.backlog.event_age", Age, []string{"state"}, "Age of the oldest unpublished event."},
		UnknownCalls:     {"semel.backlog.unknown_calls", Gauge, consumer, "Calls with an unknown outcome."},
		Losses:           {"semel.backlog.losses", Gauge, consumer, "Losses of database commits that are waiting for an operator's decision."},
		DeletedRecords:   {"semel.backlog.deleted_records", Gauge, []string{"consumer", "topic"}, "Number of offsets that Kafka deleted before they were read. They are reported until an operator accepts their loss."},

		Concerns:   {"semel.concerns", Maximum, []string{"kind", "subject"}, "1 while this issue requires action."},
		ConsumerUp: {"semel.backlog.consumer_up", Maximum, consumer, "1 if a process of the consumer is running, 0 if all have stopped."},
		BrokerLag:  {"semel.backlog.broker_lag", Gauge, consumer, "Messages waiting in the broker, as a running consumer last counted them."},

		RefusedWebhooks: {"semel.consumer.refused_webhooks", Counter, []string{"consumer", "status"}, "Webhook requests that did not get status 200."},

		ScheduledTimers: {"semel.timers.scheduled", Gauge, consumer, "Timers that are not due yet, up to 100,000. They do not count as backlog."},

		BreakerRateLimited: {"semel.breaker.rate_limited_calls", Counter, breaker, "Calls that the breaker allowed and that hit a rate limit."},

		APIRequests: {"semel.api.requests", Counter, []string{"api", "outcome"}, "Requests to an API with idempotency keys, by outcome."},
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
