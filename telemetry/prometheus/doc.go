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
//   - semel_consumer_duration_seconds{consumer,outcome}: Time from when a worker first starts a message until the message has an outcome.
//   - semel_consumer_messages_total{consumer,outcome}: Messages by outcome.
//   - semel_consumer_failed_attempts_total{consumer}: Failed attempts.
//   - semel_consumer_dead_letters_total{consumer,reason}: Dead letters written.
//   - semel_consumer_reruns_total{consumer}: Runs repeated after a deadlock or a serialization failure.
//   - semel_consumer_running{consumer}: Running handlers.
//   - semel_consumer_waiting{consumer}: Messages in memory that are waiting for their key, a worker or a retry.
//   - semel_consumer_stuck{consumer}: Handlers that are ignoring their cancelled context.
//   - semel_consumer_paused{cause,consumer}: 1 while the consumer has stopped receiving messages for this cause.
//   - semel_consumer_blocked_keys{consumer}: Keys blocked by a failed message or a dead letter.
//   - semel_consumer_batches_total{consumer}: Transactions of more than one message.
//   - semel_consumer_batched_messages_total{consumer}: Messages in batches.
//   - semel_consumer_undone_batches_total{consumer}: Batches that were rolled back.
//   - semel_relay_published_events_total{aggregate_type}: Events confirmed by the broker and recorded.
//   - semel_relay_failed_attempts_total{aggregate_type}: Failed attempts to publish, excluding outages.
//   - semel_relay_quarantined_events_total{aggregate_type}: Events put into quarantine.
//   - semel_relay_outages_total: Attempts that found the broker unavailable.
//   - semel_relay_lost_leases_total: Leases that another relay took over.
//   - semel_relay_purge_failing: 1 if the last purge or archiving failed.
//   - semel_breaker_state{breaker,state}: Number of breakers with this name that are in this state. If the name is unique, the value is 1 or 0.
//   - semel_breaker_calls_total{breaker}: Calls that the breaker allowed.
//   - semel_breaker_failed_calls_total{breaker}: Calls that the breaker allowed and that failed.
//   - semel_breaker_rejected_calls_total{breaker}: Calls that the breaker rejected.
//   - semel_breaker_rate_limited_calls_total{breaker}: Calls that the breaker allowed and that hit a rate limit.
//   - semel_breaker_openings_total{breaker}: Times that the breaker opened.
//   - semel_backlog_up{table}: 1 if the table was read, 0 if the read failed.
//   - semel_backlog_truncated{table}: 1 if Semel stopped counting this table's rows at its limit.
//   - semel_backlog_dead_letters{consumer}: Open dead letters.
//   - semel_backlog_stored_messages{consumer,state}: Messages in the inbox.
//   - semel_timers_scheduled{consumer}: Timers that are not due yet, up to 100,000. They do not count as backlog.
//   - semel_backlog_stored_age_seconds{consumer}: Age of the oldest stored message. Covers all parked messages, and the first 10,000 ready and delayed messages.
//   - semel_backlog_ready_age_seconds{consumer}: Longest time that a stored message has waited for a worker.
//   - semel_backlog_events{state}: Unpublished events.
//   - semel_backlog_event_age_seconds{state}: Age of the oldest unpublished event.
//   - semel_backlog_unknown_calls{consumer}: Calls with an unknown outcome.
//   - semel_backlog_losses{consumer}: Losses of database commits that are waiting for an operator's decision.
//   - semel_backlog_deleted_records{consumer,topic}: Number of offsets that Kafka deleted before they were read. They are reported until an operator accepts their loss.
//   - semel_concerns{kind,subject}: 1 while this issue requires action.
//   - semel_backlog_consumer_up{consumer}: 1 if a process of the consumer is running, 0 if all have stopped.
//   - semel_backlog_broker_lag{consumer}: Messages waiting in the broker, as a running consumer last counted them.
//   - semel_consumer_refused_webhooks_total{consumer,status}: Webhook requests that did not get status 200.
//   - semel_api_requests_total{api,outcome}: Requests to an API with idempotency keys, by outcome.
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
// each of them, which disappears when the issue is resolved. Its label subject is a consumer's
// name, or "outbox". If semel_backlog_up{table="concerns"} is 0, some concerns may be missing.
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
