// Package semel is a library for services that may receive a message more than
// once and must act on it once.
//
// Kafka, RabbitMQ, JetStream, SQS and webhook senders redeliver messages after a crash, a
// rebalance or a lost acknowledgement. Semel records a message in the same
// PostgreSQL transaction as its effect, and acknowledges it after the commit.
// Either the effect happens once, or the message becomes a dead letter for an
// operator. These exactly-once effects rest on the patterns known as idempotent
// consumer, inbox and transactional outbox.
//
// # Write a handler
//
// A handler applies the effect of one message, through the transaction that Semel
// gives it. This one marks an order as paid, and writes an event about that:
//
//	type Payment struct {
//		OrderID int64 `json:"order_id"`
//	}
//
//	func markPaid(ctx context.Context, tx pgx.Tx, p Payment, msg *handler.Message) error {
//		tag, err := tx.Exec(ctx, `UPDATE orders SET status = 'PAID' WHERE id = $1`, p.OrderID)
//		if err != nil {
//			return err
//		}
//		if tag.RowsAffected() == 0 {
//			return fmt.Errorf("there is no order %d", p.OrderID) // Semel retries the message
//		}
//		return outbox.Write(ctx, tx, outbox.Event{
//			AggregateType: "order", AggregateID: fmt.Sprint(p.OrderID),
//			Type: "order.paid", Payload: msg.Payload,
//		})
//	}
//
// If the handler returns nil, Semel commits the update, the event and the message's
// id together. A later duplicate finds that id, and is skipped.
//
// If it returns an error, Semel rolls back, and retries with backoff for one to four
// hours. The message then becomes a dead letter, which an operator can replay. If no
// retry can help, wrap the error with [handler.Permanent]. [handler.JSON] does so for a
// payload that it cannot decode. The command "semel dlq list" shows the dead letters.
//
// Handlers of different keys run in parallel, and so do those of messages without a key. If a
// handler reads a row and writes it back, read it with FOR UPDATE, or an update can be lost.
//
// [outbox.Write] only stores the event. After the commit, a relay publishes it at least
// once, always with the same id. The events of one aggregate, here an order, are
// published in order. For that, update the aggregate's row before you write its event.
//
// # Run it in a service
//
// A [Service] runs consumers and relays, and also HTTP servers and your own tasks. This
// one passes the records of the Kafka topic "payments" to the handler, and publishes the
// events to the topic "order", their aggregate type. Create both topics first.
//
//	func runOrders(ctx context.Context, pool *pgxpool.Pool, brokers []string) error {
//		seeds := kgo.SeedBrokers(brokers...)
//		source := kafka.NewSource(kafka.SourceConfig{Group: "orders", Topics: []string{"payments"}}, seeds)
//		publisher, err := kafka.OpenPublisher(seeds)
//		if err != nil {
//			return err
//		}
//
//		service, err := semel.New(pool, semel.Config{
//			Consumers: []semel.Consumer{{Name: "orders", Handler: handler.JSON(markPaid), Source: source}},
//			Relays:    []semel.Relay{{Publisher: publisher.Route(outbox.AggregateType)}},
//			Migrate:   true, // creates Semel's tables
//		})
//		if err != nil {
//			return err
//		}
//		return service.Run(ctx)
//	}
//
// The pool is from [github.com/jackc/pgx/v5/pgxpool], and kgo is
// [github.com/twmb/franz-go/pkg/kgo]. A pool of 10 connections lets 8 handlers run at once.
// Any number of processes can run this service. Keep the consumer's Name, because Semel
// records the handled ids under it.
//
// [Service.Run] blocks until ctx ends, so take ctx from [os/signal.NotifyContext]. It then
// lets running handlers finish, and publishes the last events if the database and the
// broker respond in time. Otherwise, and after a crash, the next process does so.
//
// # Limits
//
//   - Only writes through tx happen once. A handler can run again after a rollback or a
//     crash, so make external calls, such as a charge, through package provider.
//   - A producer must send the same id with every delivery, for example in the message-id header.
//     A Kafka record without an id takes effect each time that it is sent. To take the id
//     from the payload, set [inbox.Config.ID].
//   - By default, a duplicate is recognised for 14 days: see [inbox.Config.Retention].
//   - Only messages with the same key are ordered. If the source keeps their order, a message
//     that fails or is dead blocks its key: see [inbox.Config.Ordering].
//   - A restore, or a failover to an asynchronous standby, can lose acknowledged messages.
//
// # Packages
//
// Some jobs can be done in several ways. The table "Which way to use" in docs/start/concepts.md
// recommends one for each job.
//
// Each package is a folder of github.com/semel-go/semel. Most services need these:
//
//   - [handler]: messages, handlers, middleware and the transport interfaces.
//   - [inbox]: the consumer, with its settings for retries and ordering.
//   - jobs: background work that your transaction adds, at once or for later.
//   - provider: calls to other services, such as a charge or a mail, that take effect once.
//   - [outbox]: writes events in your transaction, then publishes and archives them.
//   - transports/kafka, transports/rabbitmq, transports/jetstream, transports/sqs, transports/memory:
//     sources and publishers. NATS JetStream and SQS are in separate modules.
//   - transports/webhook: receives and sends signed webhooks.
//   - inbox/inboxtest: tests your handler under rollbacks and concurrency.
//
// For further tasks:
//
//   - handler/sqltx: handlers that use database/sql, GORM, ent, bun or sqlx.
//   - handler/pgxtx, handler/gormtx, handler/sqlxtx: take the transaction to repositories that use
//     pgx, GORM or sqlx.
//   - inbox/semelmill: a middleware for Watermill's router, in a separate module.
//   - dedup: deduplication and the version guard, for your own transactions.
//   - dedup/calls: the ledger, which repeats an external call only when that is safe.
//   - breaker, breaker/httpbreaker: circuit breakers and retry budgets.
//   - idempotency: responds to a repeated request to your own HTTP API with its first response.
//   - outbox/replication: a relay that uses logical replication instead of polling.
//   - inbox/inboxtest/embedded: a PostgreSQL server for tests, in a separate module.
//   - transports/transporttest: conformance tests for your own sources and publishers.
//
// For operators and their tools:
//
//   - cmd/semel, console: the command-line tool and the web page.
//   - [schema]: migrations and database privileges.
//   - telemetry/prometheus, telemetry/otel: metrics and traces, in separate modules.
//   - dlq: lists and loads dead letters.
//   - inbox/repair: replays or discards a dead letter, and erases a person's data.
//
// A Service changes no guarantee of its parts. They also work without it, and without
// each other; [inbox.New] lists your program's duties in that case.
//
// # Memory
//
// Once a call has returned, you may reuse the memory of the messages, events, timers and requests that it was
// given, including that of their strings. So Semel works behind a server that does so, such as Fiber.
// Semel does keep the settings of a constructor, and the errors that your own functions return. A stuck
// handler also keeps its context, so do not pass one that the server reuses, such as Fiber's RequestCtx.
//
// docs/README.md is the index of the manual, and docs/reference/glossary.md defines the terms.
package semel
