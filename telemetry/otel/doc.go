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
//   - semel.consumer.messages{consumer,outcome}: Messages by outcome.
//   - semel.consumer.failed_attempts{consumer}: Failed attempts.
//   - semel.consumer.dead_letters{consumer,reason}: Dead letters written.
//   - semel.consumer.reruns{consumer}: Runs repeated after a deadlock or a serialization failure.
//   - semel.consumer.running{consumer}: Running handlers.
//   - semel.consumer.waiting{consumer}: Messages in memory that are waiting for their key, a worker or a retry.
//   - semel.consumer.stuck{consumer}: Handlers that are ignoring their cancelled context.
//   - semel.consumer.paused{cause,consumer}: 1 while the consumer has stopped receiving messages for this cause.
//   - semel.consumer.blocked_keys{consumer}: Keys blocked by a failed message or a dead letter.
//   - semel.consumer.batches{consumer}: Transactions of more than one message.
//   - semel.consumer.batched_messages{consumer}: Messages in batches.
//   - semel.consumer.undone_batches{consumer}: Batches that were rolled back.
//   - semel.relay.published_events{aggregate_type}: Events confirmed by the broker and recorded.
//   - semel.relay.failed_attempts{aggregate_type}: Failed attempts to publish, excluding outages.
//   - semel.relay.quarantined_events{aggregate_type}: Events put into quarantine.
//   - semel.relay.outages: Attempts that found the broker unavailable.
//   - semel.relay.lost_leases: Leases that another relay took over.
//   - semel.relay.purge_failing: 1 if the last purge or archiving failed.
//   - semel.breaker.state{breaker,state}: Number of breakers with this name that are in this state. If the name is unique, the value is 1 or 0.
//   - semel.breaker.calls{breaker}: Calls that the breaker allowed.
//   - semel.breaker.failed_calls{breaker}: Calls that the breaker allowed and that failed.
//   - semel.breaker.rejected_calls{breaker}: Calls that the breaker rejected.
//   - semel.breaker.rate_limited_calls{breaker}: Calls that the breaker allowed and that hit a rate limit.
//   - semel.breaker.openings{breaker}: Times that the breaker opened.
//   - semel.backlog.up{table}: 1 if the table was read, 0 if the read failed.
//   - semel.backlog.truncated{table}: 1 if Semel stopped counting this table's rows at its limit.
//   - semel.backlog.dead_letters{consumer}: Open dead letters.
//   - semel.backlog.stored_messages{consumer,state}: Messages in the inbox.
//   - semel.timers.scheduled{consumer}: Timers that are not due yet, up to 100,000. They do not count as backlog.
//   - semel.backlog.stored_age{consumer}: Age of the oldest stored message. Covers all parked messages, and the first 10,000 ready and delayed messages.
//   - semel.backlog.ready_age{consumer}: Longest time that a stored message has waited for a worker.
//   - semel.backlog.events{state}: Unpublished events.
//   - semel.backlog.event_age{state}: Age of the oldest unpublished event.
//   - semel.backlog.unknown_calls{consumer}: Calls with an unknown outcome.
//   - semel.backlog.losses{consumer}: Losses of database commits that are waiting for an operator's decision.
//   - semel.backlog.deleted_records{consumer,topic}: Number of offsets that Kafka deleted before they were read. They are reported until an operator accepts their loss.
//   - semel.concerns{kind,subject}: 1 while this issue requires action.
//   - semel.backlog.consumer_up{consumer}: 1 if a process of the consumer is running, 0 if all have stopped.
//   - semel.backlog.broker_lag{consumer}: Messages waiting in the broker, as a running consumer last counted them.
//   - semel.consumer.refused_webhooks{consumer,status}: Webhook requests that did not get status 200.
//   - semel.api.requests{api,outcome}: Requests to an API with idempotency keys, by outcome.
package otel
