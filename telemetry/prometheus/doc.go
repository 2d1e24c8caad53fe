// Package prometheus exports the metrics of consumers, relays, breakers and the database's
// backlogs to Prometheus.
//
// It is a module of its own; use it in the same version as Semel. The file dashboard.json is a
// Grafana dashboard, and alerts.yml has alert rules.
//
//	collector, err := semelprom.New(semelprom.Config{Backlog: pool})
//	prometheus.MustRegister(collector)
//	service, err := semel.New(pool, semel.Config{Consumers: consumers, Relays: relays, Telemetry: collector})
//
// That reports all consumers, their gates and all relays. A service does not know the other
// breakers that your handlers use: pass them to [Collector.AddBreaker] or [Collector.AddBreakers].
// For those of an HTTP transport, call collector.AddBreakers(transport.Stats).
//
// Without a service, set the collector as [inbox.Config.Observer], and call
// [Collector.AddConsumer] and [Collector.AddRelay]. Do the same if the service's Telemetry
// is OpenTelemetry, and you want Prometheus beside its traces.
//
// The commands "semel console" and "semel relay" serve these metrics with -metrics-listen,
// together with those of Go and of the process.
//
// # Metrics
//
// A name that ends in _total is a counter. The duration is a histogram. The others are gauges.
//
//   - semel_consumer_duration_seconds{consumer,outcome}: Time from a message's first worker to its outcome.
//   - semel_consumer_messages_total{consumer,outcome}: Messages by outcome.
//   - semel_consumer_failed_attempts_total{consumer}: Failed attempts.
//   - semel_consumer_dead_letters_total{consumer,reason}: Dead letters written.
//   - semel_consumer_reruns_total{consumer}: Runs repeated after a deadlock or a serialization failure.
//   - semel_consumer_running{consumer}: Running handlers.
//   - semel_consumer_waiting{consumer}: Messages in memory that are waiting for their key, a worker or a retry.
//   - semel_consumer_stuck{consumer}: Handlers that are ignoring their cancelled context.
//   - semel_consumer_paused{cause,consumer}: 1 while intake is paused for this cause.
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
//   - semel_breaker_state{breaker,state}: Breakers in this state: 1 or 0 for a unique name.
//   - semel_breaker_calls_total{breaker}: Admitted calls.
//   - semel_breaker_failed_calls_total{breaker}: Admitted calls that failed.
//   - semel_breaker_rejected_calls_total{breaker}: Calls that the breaker rejected.
//   - semel_breaker_rate_limited_calls_total{breaker}: Admitted calls that hit a rate limit.
//   - semel_breaker_openings_total{breaker}: Times that the breaker opened.
//   - semel_backlog_up{table}: 1 if the table was read, 0 if the read failed.
//   - semel_backlog_truncated{table}: 1 if the table's figures are lower bounds.
//   - semel_backlog_dead_letters{consumer}: Open dead letters.
//   - semel_backlog_stored_messages{consumer,state}: Messages in the inbox.
//   - semel_timers_scheduled{consumer}: Timers that are not due yet, up to 100,000. They do not count as backlog.
//   - semel_backlog_stored_age_seconds{consumer}: Age of the oldest among the parked messages and the first 10,000 ready and delayed ones.
//   - semel_backlog_ready_age_seconds{consumer}: Longest time that a stored message has waited for a worker.
//   - semel_backlog_events{state}: Unpublished events.
//   - semel_backlog_event_age_seconds{state}: Age of the oldest unpublished event.
//   - semel_backlog_unknown_calls{consumer}: Calls with an unknown outcome.
//   - semel_backlog_losses{consumer}: Losses of database commits that are waiting for an operator's decision.
//   - semel_backlog_deleted_records{consumer,topic}: Offsets that Kafka has deleted unread, until an operator accepts their loss.
//   - semel_concerns{kind,subject}: 1 while this issue requires action.
//   - semel_backlog_consumer_up{consumer}: 1 if a process of the consumer is running, 0 if all have stopped.
//   - semel_backlog_broker_lag{consumer}: Messages waiting in the broker, as a running consumer last counted them.
//   - semel_consumer_refused_webhooks_total{consumer,status}: Webhook requests that did not get status 200.
//   - semel_api_requests_total{api,outcome}: Requests to an API with idempotency keys, by outcome.
//
// The causes of a pause are database, dependency, stalled and too_old. The causes lost_commits
// and operator have a series only while they last. A stored message is ready, taken (by a
// worker), delayed or blocked (parked, or behind its key). An event is pending, waiting
// (for a retry) or quarantined.
//
// A message with the outcome stored counts again with its final outcome. The duration includes
// quick attempts and COMMIT, and is not measured for [inbox.Inbox.Store]. When a breaker opens, Semel
// may refund failed attempts: it no longer counts those that the outage explains. A counter cannot fall, so
// the counter of failed attempts keeps its value until the new failures exceed the refunded ones.
//
// Requests are reported once the Run of their idempotency.Keys has started as a task of the
// service. The outcome is "ran" for a commit, whatever its status, and "repeated" for a stored
// response. Any other 4xx is "refused". A 5xx, a panic, or work that a disconnect has ended is "failed".
//
// # Backlogs
//
// Every process with [Config.Backlog] reports the same backlogs, so combine them with max,
// never with sum. One such process for each database is enough.
//
// A scrape uses one connection, and concurrent scrapes share its reads. Each count stops at
// 100,000 rows, except that of indexed dead letters. The table's counts are then lower
// bounds, and those of 0 are left out. If a read fails, semel_backlog_up is 0 and the table
// has no other series.
//
// An event is pending until its row is marked as published. If Debezium publishes the events,
// mark them, or the SemelEventsNotPublished alert fires.
//
// # Concerns
//
// The semel_concerns metric has a series for each problem that the console shows as requiring action,
// and that fails "semel check". Its subject is a consumer's name, or "outbox". The series
// ends with the problem. If semel_backlog_up{table="concerns"} is 0, concerns may be missing.
//
// A consumer has no semel_backlog_consumer_up if it is retired, records no activity, or never
// calls Run or Work. It has no semel_backlog_broker_lag unless a running process counts its broker.
//
// # Alerts
//
// If every message fails, the alert of alerts.yml fires within 5 minutes, provided that Prometheus
// scrapes at least once a minute. If a consumer stops, its alerts keep firing until it runs again or
// an operator retires it. SemelOtherConcern covers the kinds of concern that are newer than your
// copy of the file.
//
// A second group of rules needs the metrics of your own process. It covers stuck handlers, open
// breakers, failing purges, bursts of dead letters, and pauses during an outage of the database.
//
// If Semel does not know a value, it omits the series, because a 0 would look like good news. If a
// table cannot be read, its alerts resolve, and SemelBacklogUnreadable fires after 5 minutes. If no
// process reports backlogs, SemelBacklogMissing fires.
//
// # Alerts with many accounts
//
// A circuit breaker can stand for one account or for a whole provider, so the alerts treat each
// outage as critical. If you have thousands of accounts, one of them may always be down. For such a
// consumer, you can append this to the expression of SemelConsumerWaits. An outage then alerts only
// while the consumer handles nothing:
//
//	unless on (job, consumer, kind) label_replace(
//	  sum by (job, consumer) (rate(semel_consumer_messages_total{consumer="billing", outcome="processed"}[5m])) > 0,
//	  "kind", "outage", "", "")
//
// This needs the metrics of your own process, in the same job. SemelAccountsWait still warns after
// an hour.
//
// # Labels
//
// No label comes from a consumed message. The first 200 aggregate types, breakers and
// consumers with a backlog keep their names. Later ones share the value "(others)". Such
// breakers have a state but no counters.
package prometheus
