// Package otel reports Semel's traces and metrics to OpenTelemetry.
//
// This package is a separate module. Use the same version of it as of Semel. It follows version
// 1.45 of the semantic conventions for messaging, which are not stable yet. It imports only the
// OpenTelemetry API, so your program must set up the SDK.
//
//	tel, err := semelotel.New(semelotel.Config{System: "kafka"})
//	service, err := semel.New(pool, semel.Config{Consumers: consumers, Relays: relays, Telemetry: tel})
//	err = tel.Writer(outbox.Writer{}).Write(ctx, tx, event)
//
// This reports all consumers of the service, the circuit breakers in their Config.Gates, and all
// relays. If your handlers use other breakers, the service cannot find them, so pass them to
// [Telemetry.AddBreaker] or [Telemetry.AddBreakers].
//
// If you do not use a semel.Service, connect each part yourself:
//
//	in, err := inbox.New(pool, "shipping", ship, inbox.Config{Tracer: tel, Observer: tel})
//	tel.AddConsumer(in)
//	relay, err := outbox.NewRelay(pool, tel.Publisher(publisher), outbox.RelayConfig{})
//	tel.AddRelay(relay)
//
// # Traces
//
// One trace follows an event from its producer through all of its consumers. The following tree
// shows the spans on the left, and what creates them on the right:
//
//	create order              Writer
//	├─ send order             Publisher, for each attempt
//	└─ process orders         each delivery, up to its outcome
//	   ├─ prepare shipping    each run of Config.Prepare
//	   └─ handle shipping     each run of the handler
//	      ├─ prepare shipping the call of a handler.Prepared
//	      └─ create parcel    and so on
//
// A process span always has a link to the producer's span. It is also a child of the producer's
// span, unless the caller of Process or Store has a span of its own, or [Config.NewTraces] is set.
// An event's aggregate type is reported as its destination.
//
//   - The attribute semel.outcome contains the outcome of each message. A duplicate has a process
//     span without children.
//   - A failed attempt adds the span event attempt_failed, and a dead letter adds the span event
//     dead_lettered. For a dead letter, error.type contains the reason.
//   - A message that is handled from the inbox table has a new process span, with the attribute
//     semel.message.stored. This applies to stored webhooks, later retries and replays. If there is
//     no producer's span, or NewTraces is set, the new span is a child of the process span that
//     stored the message. In those two cases, the replay of a message that was never stored starts
//     a new trace.
//   - In a batch, each message keeps its own trace. A [handler.BatchFunc] runs in a batch span,
//     which links to the handle spans of all its messages. To write an event in a message's trace,
//     use the context from [handler.ContextOf]. A [handler.Queued] runs in its handle span, and its
//     statements are sent in a batch span.
//   - If a handler writes an event without a [Writer], the event continues the trace from the
//     handle span.
//   - A trace also continues through timers.
//
// A process span and its metrics have the consumer's name in the attribute semel.consumer.name. For
// a delivery from a kafka.Source, they also have the consumer group in
// messaging.consumer.group.name. That attribute is absent for stored messages, for calls of
// Process, and for other transports.
//
// Only the W3C headers traceparent and tracestate are propagated, regardless of your global
// propagator. If a CloudEvent has its own traceparent, the process span links to it. If the W3C
// header is missing, the CloudEvent's traceparent is used instead.
//
// Spans contain a message's id, type, correlation id and size. They never contain its payload, key
// or headers, or the text of an error. The attribute error.type has one of the values panic,
// permanent, unavailable, timeout, canceled, database and _OTHER.
//
// # Metrics
//
// The following metrics come from the semantic conventions. They are reported only if you use a
// semel.Service, [inbox.Config.Tracer] or [Telemetry.Publisher]:
//
//   - messaging.process.duration
//   - messaging.client.consumed.messages
//   - messaging.client.sent.messages
//   - messaging.client.operation.duration
//
// The remaining metrics are the same as in the module telemetry/prometheus, whose documentation
// explains their labels and limits. The number of distinct destinations is limited in the same way
// as the number of aggregate types.
//
//   - semel.consumer.messages{consumer,outcome}: Number of messages by outcome, such as processed, duplicate or dead.
//   - semel.consumer.failed_attempts{consumer}: Failed attempts to handle a message.
//   - semel.consumer.dead_letters{consumer,reason}: Dead letters created, by reason.
//   - semel.consumer.reruns{consumer}: Handler runs that were repeated after a deadlock or serialization failure.
//   - semel.consumer.running{consumer}: Handlers currently running.
//   - semel.consumer.waiting{consumer}: Messages waiting in memory for a worker, a retry, or an earlier message with the same key.
//   - semel.consumer.stuck{consumer}: Handlers that have failed to return after their context was cancelled.
//   - semel.consumer.paused{cause,consumer}: 1 while the consumer has stopped receiving messages. The cause label gives the reason.
//   - semel.consumer.blocked_keys{consumer}: Keys blocked by a failed message or a dead letter.
//   - semel.consumer.batches{consumer}: Batches, which are transactions that handle more than one message.
//   - semel.consumer.batched_messages{consumer}: Messages that were included in a batch.
//   - semel.consumer.undone_batches{consumer}: Batches that were rolled back.
//   - semel.relay.published_events{aggregate_type}: Events confirmed by the broker and recorded as published.
//   - semel.relay.failed_attempts{aggregate_type}: Failed publish attempts, excluding those caused by outages.
//   - semel.relay.quarantined_events{aggregate_type}: Events that the relay has quarantined.
//   - semel.relay.outages: Publish attempts that failed because the broker was unavailable.
//   - semel.relay.lost_leases: Leases on outbox shards that this relay lost to another relay.
//   - semel.relay.purge_failing: 1 if the relay's most recent attempt to purge or archive old events failed.
//   - semel.breaker.state{breaker,state}: Number of circuit breakers in each state. If only one breaker has this name, the value is 1 for its current state and 0 for the others.
//   - semel.breaker.calls{breaker}: Calls that the breaker let through.
//   - semel.breaker.failed_calls{breaker}: Calls that failed after the breaker let them through.
//   - semel.breaker.rejected_calls{breaker}: Calls that the breaker rejected.
//   - semel.breaker.rate_limited_calls{breaker}: Calls that hit a rate limit after the breaker let them through.
//   - semel.breaker.openings{breaker}: Number of times the breaker has opened.
//   - semel.backlog.up{table}: 1 if Semel read this table's backlog metrics successfully, 0 if the read failed.
//   - semel.backlog.truncated{table}: 1 if this table's metrics are incomplete, for example because it has too many rows to count.
//   - semel.backlog.dead_letters{consumer}: Open dead letters, which are waiting to be replayed or discarded.
//   - semel.backlog.stored_messages{consumer,state}: Messages in the inbox, by state.
//   - semel.timers.scheduled{consumer}: Timers that are not yet due, counted up to 100,000. These timers are not included in the backlog.
//   - semel.backlog.stored_age{consumer}: Age of the oldest message in the inbox. Semel checks all parked messages (dead letters that block their key), but only the first 10,000 ready and the first 10,000 delayed messages.
//   - semel.backlog.ready_age{consumer}: Longest current wait for a worker among the messages that are ready in the inbox.
//   - semel.backlog.events{state}: Unpublished events in the outbox, by state.
//   - semel.backlog.event_age{state}: Age of the oldest unpublished event.
//   - semel.backlog.unknown_calls{consumer}: Provider calls whose outcome is unknown.
//   - semel.backlog.losses{consumer}: Incidents of lost database commits that are awaiting an operator's decision.
//   - semel.backlog.deleted_records{consumer,topic}: Records that Kafka deleted before the consumer read them, counted by offset. They are reported until an operator accepts the loss.
//   - semel.concerns{kind,subject}: 1 for each issue that currently requires action from an operator.
//   - semel.backlog.consumer_up{consumer}: 1 if at least one process is running this consumer, 0 if all have stopped.
//   - semel.backlog.broker_lag{consumer}: Messages waiting in the broker, as last reported by a running consumer.
//   - semel.consumer.refused_webhooks{consumer,status}: Webhook requests answered with a status other than 200.
//   - semel.api.requests{api,outcome}: Requests to your APIs that use idempotency keys, by outcome.
package otel
