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
package semel
