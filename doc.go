// Package semel is a library for services that may receive a message more than
// once and must act on it once.
//
// Kafka, RabbitMQ and webhook senders redeliver messages after a crash, a
// rebalance or a lost acknowledgement. Semel records a message in the same
// PostgreSQL transaction as its effect, and acknowledges it after the commit.
// Either the effect happens once, or the message becomes a dead letter for an
// operator. These exactly-once effects rest on the patterns known as idempotent
// consumer, inbox and transactional outbox.
//
// # Service
//
// Most programs start with a [Service]. It runs consumers, relays, HTTP servers
// and your own tasks, and shuts them down in order:
//
//	service, err := semel.New(pool, semel.Config{
//		Consumers: []semel.Consumer{{Name: "payments", Handler: markPaid, Source: source}},
//		Relays:    []semel.Relay{{Publisher: publisher}},
//		Migrate:   true,
//	})
//	if err != nil {
//		return err
//	}
//	return service.Run(ctx)
//
// A Service changes no guarantee of its parts. Its shutdown publishes the last
// events if the database and the broker answer in time. Otherwise, and after a
// crash, the next process does so.
//
// # Without a service
//
// A program that calls inbox.New or outbox.NewRelay does the work of a Service itself:
//
//   - Create the tables with "semel migrate up".
//   - Answer health probes with Inbox.Ready and Relay.Ready. Both wait for a connection of the
//     pool.
//   - If consumers share a pool, set their Workers so that together they leave 2 connections free.
//     Otherwise handlers can hold up dead letters, leases and a relay. The command semel doctor
//     warns of that, but can miss consumers that last started in different processes.
//   - For a consumer without a source, some process must call Inbox.Work. Otherwise webhooks are
//     stored, but never handled.
//   - At shutdown, first stop all code that writes events. Then call Relay.Flush with a deadline,
//     and only then end the context of Relay.Run.
//   - Allow Inbox.Run more than 35 seconds before SIGKILL, for DrainTimeout and WatchdogGrace. With
//     Kafka, add 5 seconds for the last write of the offsets.
//
// # Packages
//
// The parts also work without a Service, and without each other.
//
//   - inbox: runs handlers. [github.com/semel-go/semel/inbox.Inbox.Run]
//     consumes a source, [github.com/semel-go/semel/inbox.Inbox.Process]
//     handles one message.
//   - outbox: writes events in your transaction, then publishes and archives
//     them.
//   - transports/sqs: a source and a publisher for Amazon SQS, in a separate module.
//   - transports/kafka, transports/rabbitmq, transports/memory: sources and
//     publishers.
//   - transports/webhook: receives and sends signed webhooks.
//   - transports/transporttest: conformance tests for sources and publishers.
//   - dedup: the claim and the version guard, for your own transactions.
//   - dedup/calls: the ledger of external calls.
//   - idempotency: answers a repeated request to your own HTTP API with its first
//     response.
//   - breaker, breaker/httpbreaker: circuit breakers and retry budgets.
//   - dlq: stores, lists and groups dead letters.
//   - inbox/repair: jobs on many dead letters, and edits of a payload.
//   - audit: the record of operators' decisions.
//   - story: tells what happened to a message, and reads the activity.
//   - handler: messages, handlers, middleware and the transport interfaces.
//   - handler/sqltx: handlers that use database/sql, GORM, ent, bun or sqlx.
//   - schema: migrations and database privileges.
//   - telemetry/prometheus, telemetry/otel: metrics and traces, in separate modules.
//   - console: the operator's web page.
//   - cmd/semel: the command-line tool for operators.
//
// docs/README.md is the index of the manual.
//
// # Terms
//
// Each term has one meaning in Go, SQL, logs and commands. There are two
// exceptions. "Paused" also describes intake that an outage or another fault has
// stopped, and the logs call a checkpoint a "mark".
//
// Running:
//
//   - service: the consumers, relays and servers of one process, which start and
//     stop together
//   - task: a function of yours that runs as long as the service
//   - flush: the wait until stored messages are handled, or events are
//     published
//   - health probe: a request with which Kubernetes asks whether a process is
//     ready or live
//
// Consuming:
//
//   - message: the unit of work, with an id, a type, a key, a version, a
//     payload and headers
//   - key: groups the messages that are handled in order
//   - consumer: the stable name of one logical subscriber; ids are deduplicated
//     per consumer
//   - handler: the function that applies the effect of a message
//   - middleware: a function that wraps a handler
//   - delivery: one arrival of a message
//   - source: supplies deliveries from a broker or from memory
//   - consumer group: the processes that share the partitions of a Kafka topic
//   - claim: the insert of a message id into processed_messages, in the
//     handler's transaction; it detects duplicates
//   - attempt: one run of the handler, in its own transaction
//   - worker: runs one handler at a time
//   - delay: the time between two attempts, polls or outage checks
//   - lane: the queue of one key's messages in a consumer's schedule
//   - line: the stored messages that wait for one breaker, or for its rate limit
//   - inbox: the table of stored messages, inbox_messages; the Go type
//     inbox.Inbox is a consumer
//   - stored message: a message that waits in the inbox
//   - timer: a message that a consumer handles later; it is scheduled until it is due
//   - lease: a time-limited reservation of a stored message, a shard, a call
//     or a purge by one process
//   - outcome: the result of a message: processed, duplicate, mismatch,
//     superseded, skipped, stored or dead
//   - fingerprint: a hash of the type and payload of a message
//   - mismatch: a known id with a different fingerprint
//   - superseded: not run, because a newer version of its entity was already
//     handled
//   - retention: how long the record of a handled message is kept
//   - activity: the recorded counts, starts, outages, pauses and attempts of
//     consumers and relays
//   - story: the history of one id or key at all consumers
//   - purge: the deletion of rows that are older than their retention
//
// Failures:
//
//   - poison: a message that fails every time
//   - dead letter: a message that could not be handled, kept with its reason
//     for an operator
//   - parked: a stored message that blocks its key until its dead letter is
//     replayed or discarded
//   - replay: handling a dead letter again
//   - group of dead letters: the open dead letters with one consumer, reason,
//     type and error pattern; also called a cause
//   - decision: an operator's act, such as a replay or a pause; the audit
//     records it
//   - job: one decision on a fixed list of dead letters, with stored progress
//   - pause: an operator's decision that a consumer starts no handler until it
//     is resumed
//   - outage: a time in which the database, a dependency or a broker is
//     unavailable; messages and events use no attempts
//   - gate: a dependency in inbox Config.Gates; while it is unavailable, intake
//     pauses
//   - outage check: a test whether the database accepts a consumer's writes;
//     the code calls it probe
//   - trial: one message or call that tests an unavailable dependency
//   - crash mark: the record that user code runs for a redelivered message; one
//     that remains counts as a crash
//   - checkpoint: the copy in Kafka of an offset that the database has; it
//     reveals lost commits
//   - bucket: one of a fixed number of sets of messages; each of several
//     databases on one topic owns a range of them
//   - call: a request to an external provider; one step of a message
//   - ledger: the table that records each call before it is sent
//   - rate limit: a provider's request to slow down, usually a 429; the message waits
//     and uses no attempt, until its refusals add up to 5 minutes of waiting
//   - error body: the provider's reason: the beginning of the body of its last
//     error
//   - stored reply: a provider's first answer to an idempotency key, which it
//     sends again for each repeat
//   - scope: the account that owns an idempotency key of your own API
//
// Publishing:
//
//   - event: an outgoing message, written in the transaction of the change that
//     it reports
//   - outbox: the table of events
//   - aggregate: the entity that an event belongs to; its events are published
//     in order
//   - publisher: sends messages to a broker or an HTTP endpoint
//   - relay: reads the outbox and passes the events to a publisher
//   - published: the state of an event that the broker has confirmed
//   - shard: one of 256 sets of aggregates that the relays divide among
//     themselves
//   - start time: the time since which a replication slot is known to exist
//   - quarantine: the state of an event that the relay has stopped retrying
//   - archive: files that keep events after they are purged
//   - codec: encodes stored payloads, for example to encrypt them
package semel
