// Package prometheus exports Semel's metrics to Prometheus. They cover consumers, relays, circuit
// breakers, and the backlogs of messages and events in the database.
//
// This package is a separate module. Use the same version of it as of Semel. Its folder also
// contains a Grafana dashboard in dashboard.json, and alerting rules in alerts.yml.
//
//	collector, err := semelprom.New(semelprom.Config{Backlog: pool})
//	prometheus.MustRegister(collector)
//	service, err := semel.New(pool, semel.Config{Consumers: consumers, Relays: relays, Telemetry: collector})
//
// This reports all consumers of the service, the circuit breakers in their Config.Gates, and all
// relays. If your handlers use other breakers, the service cannot find them, so pass them to
// [Collector.AddBreaker] or [Collector.AddBreakers]. For the breakers of an HTTP transport, call
// collector.AddBreakers(transport.Stats).
//
// If you do not use a semel.Service, set the collector as [inbox.Config.Observer], and call
// [Collector.AddConsumer] and [Collector.AddRelay]. Do the same if your service's Telemetry is
// OpenTelemetry, and you want Prometheus metrics in addition to its traces.
//
// With the flag -metrics-listen, the commands "semel console" and "semel relay" serve these
// metrics, together with the standard metrics of Go and of the process.
//
// # Metrics
//
// A metric whose name ends in _total is a counter. The duration is a histogram, and all other
// metrics are gauges.
//
//   - semel_consumer_duration_seconds{consumer,outcome}: Time taken to handle a message, from when a worker first picks it up until its outcome is known.
//   - semel_consumer_messages_total{consumer,outcome}: Number of messages by outcome, such as processed, duplicate or dead.
//   - semel_consumer_failed_attempts_total{consumer}: Failed attempts to handle a message.
//   - semel_consumer_dead_letters_total{consumer,reason}: Dead letters created, by reason.
//   - semel_consumer_reruns_total{consumer}: Handler runs that were repeated after a deadlock or serialization failure.
//   - semel_consumer_running{consumer}: Handlers currently running.
//   - semel_consumer_waiting{consumer}: Messages waiting in memory for a worker, a retry, or an earlier message with the same key.
//   - semel_consumer_stuck{consumer}: Handlers that have failed to return after their context was cancelled.
//   - semel_consumer_paused{cause,consumer}: 1 while the consumer has stopped receiving messages. The cause label gives the reason.
//   - semel_consumer_blocked_keys{consumer}: Keys blocked by a failed message or a dead letter.
//   - semel_consumer_batches_total{consumer}: Batches, which are transactions that handle more than one message.
//   - semel_consumer_batched_messages_total{consumer}: Messages that were included in a batch.
//   - semel_consumer_undone_batches_total{consumer}: Batches that were rolled back.
//   - semel_relay_published_events_total{aggregate_type}: Events confirmed by the broker and recorded as published.
//   - semel_relay_failed_attempts_total{aggregate_type}: Failed publish attempts, excluding those caused by outages.
//   - semel_relay_quarantined_events_total{aggregate_type}: Events that the relay has quarantined.
//   - semel_relay_outages_total: Publish attempts that failed because the broker was unavailable.
//   - semel_relay_lost_leases_total: Leases on outbox shards that this relay lost to another relay.
//   - semel_relay_purge_failing: 1 if the relay's most recent attempt to purge or archive old events failed.
//   - semel_breaker_state{breaker,state}: Number of circuit breakers in each state. If only one breaker has this name, the value is 1 for its current state and 0 for the others.
//   - semel_breaker_calls_total{breaker}: Calls that the breaker let through.
//   - semel_breaker_failed_calls_total{breaker}: Calls that failed after the breaker let them through.
//   - semel_breaker_rejected_calls_total{breaker}: Calls that the breaker rejected.
//   - semel_breaker_rate_limited_calls_total{breaker}: Calls that hit a rate limit after the breaker let them through.
//   - semel_breaker_openings_total{breaker}: Number of times the breaker has opened.
//   - semel_backlog_up{table}: 1 if Semel read this table's backlog metrics successfully, 0 if the read failed.
//   - semel_backlog_truncated{table}: 1 if this table's metrics are incomplete, for example because it has too many rows to count.
//   - semel_backlog_dead_letters{consumer}: Open dead letters, which are waiting to be replayed or discarded.
//   - semel_backlog_stored_messages{consumer,state}: Messages in the inbox, by state.
//   - semel_timers_scheduled{consumer}: Timers that are not yet due, counted up to 100,000. These timers are not included in the backlog.
//   - semel_backlog_stored_age_seconds{consumer}: Age of the oldest message in the inbox. Semel checks all parked messages (dead letters that block their key), but only the first 10,000 ready and the first 10,000 delayed messages.
//   - semel_backlog_ready_age_seconds{consumer}: Longest current wait for a worker among the messages that are ready in the inbox.
//   - semel_backlog_events{state}: Unpublished events in the outbox, by state.
//   - semel_backlog_event_age_seconds{state}: Age of the oldest unpublished event.
//   - semel_backlog_unknown_calls{consumer}: Provider calls whose outcome is unknown.
//   - semel_backlog_losses{consumer}: Incidents of lost database commits that are awaiting an operator's decision.
//   - semel_backlog_deleted_records{consumer,topic}: Records that Kafka deleted before the consumer read them, counted by offset. They are reported until an operator accepts the loss.
//   - semel_concerns{kind,subject}: 1 for each issue that currently requires action from an operator.
//   - semel_backlog_consumer_up{consumer}: 1 if at least one process is running this consumer, 0 if all have stopped.
//   - semel_backlog_broker_lag{consumer}: Messages waiting in the broker, as last reported by a running consumer.
//   - semel_consumer_refused_webhooks_total{consumer,status}: Webhook requests answered with a status other than 200.
//   - semel_api_requests_total{api,outcome}: Requests to your APIs that use idempotency keys, by outcome.
//
// The labels have these values:
//
//   - The cause of a pause is database, dependency, stalled or too_old. There are two further
//     causes, lost_commits and operator, which have a series only while the pause lasts.
//   - The state of a stored message is ready, taken (by a worker), delayed or blocked. A blocked
//     message is either a dead letter that blocks its key, or is waiting behind another message
//     with its key.
//   - The state of an event is pending, waiting (for a retry) or quarantined.
//
// A message with the outcome "stored" is counted a second time when it reaches its final outcome.
// The duration includes the quick attempts in memory and the COMMIT. It is not measured for
// [inbox.Inbox.Store].
//
// When a breaker opens, Semel may refund failed attempts, which means that it stops counting the
// attempts that the outage has caused. A Prometheus counter cannot decrease, so the counter of
// failed attempts then stays at its value until the new failures exceed the refunded ones.
//
// Requests to your API are reported once the Run method of their idempotency.Keys has started as a
// task of the service. The outcome is "ran" if the handler's transaction was committed, whatever
// the status of the response. It is "repeated" if a stored response was sent, and "refused" for any
// other 4xx. It is "failed" for a 5xx, for a panic, and if the work ended because the client
// disconnected.
//
// # Backlogs
//
// Every process that has [Config.Backlog] reports the same backlogs, so combine their series with
// max, and never with sum. One such process for each database is enough.
//
// A scrape uses one database connection, and concurrent scrapes share the same reads. Counting
// stops at 100,000 rows, except for dead letters that can be counted through an index. If a count
// reaches that limit, the counts of its table are lower bounds, and counts of 0 are omitted. If a
// table cannot be read, semel_backlog_up is 0, and the table has no other series.
//
// An event is pending until its row is marked as published. If Debezium publishes your events, you
// must mark them, or the alert SemelEventsNotPublished fires.
//
// # Concerns
//
// A concern is an issue that requires action by an operator. The console shows such issues under
// "Action required", and they make "semel check" fail. The metric semel_concerns has one series for
// each of them, which disappears when the issue is resolved. Its subject label is a consumer's
// name, "outbox" or "database". If semel_backlog_up{table="concerns"} is 0, some concerns may be
// missing.
//
// A consumer has no series in semel_backlog_consumer_up if it is retired, if it records no
// activity, or if it never calls Run or Work. It has a series in semel_backlog_broker_lag only
// while a running process counts the messages in its broker.
//
// # Alerts
//
// If every message fails, an alert from alerts.yml fires within 5 minutes, provided that Prometheus
// scrapes at least once a minute. If a consumer stops, its alerts keep firing until it runs again
// or an operator retires it. The alert SemelOtherConcern covers any kinds of concern that were
// added to Semel after you copied the file.
//
// A second group of rules needs the metrics of your own service's process. Those rules cover stuck
// handlers, open breakers, failing purges, bursts of dead letters, and pauses during an outage of
// the database.
//
// If a value is unknown, Semel omits the series, because a 0 would suggest that all is well. So if
// a table cannot be read, its alerts resolve, and SemelBacklogUnreadable fires after 5 minutes
// instead. If no process reports backlogs, SemelBacklogMissing fires.
//
// # Alerts with many accounts
//
// A circuit breaker can guard one account or a whole provider, so the alerts treat every outage as
// critical. If you call a provider for thousands of accounts, one of them may always be down. For
// such a consumer, you can append the following to the expression of SemelConsumerWaits. The alert
// then fires for an outage only while the consumer is processing no messages at all:
//
//	unless on (job, consumer, kind) label_replace(
//	  sum by (job, consumer) (rate(semel_consumer_messages_total{consumer="billing", outcome="processed"}[5m])) > 0,
//	  "kind", "outage", "", "")
//
// This expression needs the metrics of your own service's process, in the same Prometheus job.
// SemelAccountsWait still warns you after an hour.
//
// # Labels
//
// No label value comes from a consumed message. To limit the number of series, only the first 200
// aggregate types, breakers, and consumers with a backlog are reported under their own names. Any
// further ones share the label value "(others)". For those breakers, only the state is reported,
// and no counters.
package prometheus
