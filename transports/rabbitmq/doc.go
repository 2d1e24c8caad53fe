// Package rabbitmq is a source and a publisher of messages for RabbitMQ (AMQP
// 0.9.1).
//
// A broker restart, a firewall timeout or a deleted queue can end a channel or
// connection, and the client library does not reopen it. This package therefore
// owns the connection, reconnects, and repeats the declarations.
//
//	src := rabbitmq.NewSource(rabbitmq.SourceConfig{
//		URL:   os.Getenv("AMQP_URL"),
//		Queue: "payments",
//	})
//	err := in.Run(ctx, src)
//
// # Guarantees
//
// The source acknowledges a delivery on its original channel, within
// milliseconds after its outcome is committed. One frame acknowledges several
// deliveries if each earlier one has a committed outcome or was returned to the queue.
// It never acknowledges a delivery whose outcome is not committed. When the channel or
// connection ends, the broker redelivers unacknowledged messages.
//
// A publish succeeds when the broker confirms the message and does not return
// it. A message to a missing exchange does not affect other messages. The
// publisher checks the exchange first, because the broker would close the
// shared channel.
//
// # Not guaranteed
//
//   - Order between competing consumers, or after a redelivery, unless the
//     queue is consumed in order (see below).
//   - Exactly one delivery. The inbox recognises duplicates by their id.
//   - Repeated names in another client's header table. The client library uses
//     a map and keeps only the last value.
//
// # Several nodes
//
// The URL may list the nodes of one cluster, as hosts or as whole URLs:
//
//	amqp://user:password@a:5672,b:5672,c:5672/vhost
//	amqps://user:password@a/vhost,amqps://user:password@b/vhost
//
// A source or publisher starts with the first node. After each failure it tries
// the next one, and it stays with a node that works. A node that accepts a
// connection and never responds costs one ConnectTimeout. TLS verifies each node
// under its own host name, unless the configuration sets a server name.
//
// A host without a port has the default port. Whole URLs need the same virtual
// host, and a user in each or in none. Any other list is an invalid configuration.
//
// Each whole URL has its own query, and an IPv6 address needs brackets. If a single URL is refused,
// percent-encode the commas in its password or virtual host. The log names the node in use.
//
// A frozen node accepts connections and never responds. A connection leaves it after 1.5 times the
// heartbeat, so after 15 s by default. A publisher that waits for a confirm leaves it after
// RequestTimeout. Until the other nodes declare the frozen node down, they may keep a consumer that was
// connected to it, and that consumer's messages. That takes RabbitMQ's net_ticktime, by default about a minute.
//
// # Properties and headers
//
// Id, type, correlation id, content type and time come from the properties first. Key and version
// have no property. The properties content_type, content_encoding, app_id and reply_to arrive as
// the headers content-type, content-encoding, app-id and reply-to, and the publisher turns those back
// into properties. Priority, expiration and user id are dropped.
//
// The property timestamp must be in seconds. One outside the years 1971 to 2999 is ignored, such as
// 0 or a value in milliseconds. Nested tables and arrays arrive as JSON. If you forward the semel-amqp-types
// header, the publisher restores their types.
//
// # Two ids
//
// Suppose that a message has the property message_id B and the header message-id A. If B is not yet
// recorded, the consumer looks up A too:
//
//   - If A is not recorded, or is recorded with other content, the message runs.
//   - If A is recorded with the same content, or a fingerprint is unknown, the message becomes an ambiguous_id
//     dead letter.
//   - The message also becomes such a dead letter if the ledger has a call under A, but A has no outcome
//     yet. Check that call first, because a replay calls again under a new key. The consumer finds the
//     call only if the ledger is in the consumer's schema, and the consumer's role may read the ledger.
//
// When the message runs, the consumer records A as an alias of B. A process that identifies messages
// by the header then recognises a redelivery. An alias takes up to two records, with the outcome
// superseded and the text "alias of B". The message whose own id is A may still arrive later:
//
//   - If its content differs from that of B, it runs, and its record replaces the alias.
//   - If its content is that of B, or a fingerprint is unknown, it becomes an ambiguous_id dead letter.
//   - If a third message is already recorded under A, the late message becomes a mismatch. If the late
//     message has the content of B, its replay is a duplicate.
//
// The inbox's Store methods follow the same rules. dedup.Claim always replaces an alias.
//
// # Large headers
//
// The broker adds headers such as x-death, even beyond the frame size. The source
// delivers such a message whole, and logs a warning.
//
// The client library cannot read a table or array of more than 8,192 elements, or
// more than 32 levels of them. Such a message closes the connection, and the source
// logs that as an error. The source then lowers its prefetch to 1, until a message arrives that
// is not a redelivery. Each further reconnect then returns only the unreadable message. So a quorum
// queue drops or dead-letters only that message at its delivery limit, and delivers the others.
// On a classic queue, the message blocks the queue until an operator removes it.
//
// A source that keeps order does not lower its prefetch, because that would reorder the returned
// messages. Each reconnect then counts against the delivery limit of all prefetched messages.
//
// # Delivery limits and streams
//
// A quorum queue drops a message that was returned too often: 20 times by
// default from RabbitMQ 4.0. A pause therefore holds the prefetched messages
// ([SourceConfig.HoldTime]), and Semel stores a message after ten returns
// ([SourceConfig.StoreAfter]). Storing needs the database, so give such a queue
// a dead letter exchange or no limit. A stream is refused ([ErrStream]).
//
// The check for a stream needs RabbitMQ 3.10 and the read permission.
//
// During a hold, other processes get the rest of the queue, unless the source is ordered. When the
// hold expires, the source closes its channel, which returns all its messages. A classic queue has
// no limit, so it gets its messages back as soon as the pause begins.
//
// Semel stores a message near the limit even during the outage of a dependency in
// inbox.Config.Gates. Later messages of its key follow it into the inbox, where BestEffort keeps their
// order only within one running process. A full inbox prevents the storing. A message that was running
// during a crash must first run alone. Until then, Semel stores neither it nor the later messages
// of its key.
//
// # The consumer timeout
//
// RabbitMQ takes back a message that stays unacknowledged beyond its consumer timeout; see
// [SourceConfig.HoldAge]. From RabbitMQ 4.3, only quorum queues have that timeout. The log then
// says "the broker cancelled the consumer", as it does for a deleted queue, and the source
// subscribes again.
//
// # Order
//
// If the queue has one consumer at a time, messages arrive in queue order, even
// after a pause, drain, lost connection or crash. [Source.KeepsOrder] returns
// nil for these configurations:
//
//   - [SourceConfig.SingleActiveConsumer], on a queue declared with
//     x-single-active-consumer. A standby takes over immediately.
//   - [SourceConfig.Exclusive], on a classic queue. A standby must retry, and
//     each retry adds a line to the broker's log.
//
// An ordered source never requeues a single message. It stops delivering, waits
// for deliveries in flight, and closes its channel. This removes the consumer
// and requeues its messages in one step. Cancelling the consumer first would
// let a standby overtake those messages, and a quorum queue keeps requeued
// messages in requeue order. One returned message therefore delays all others
// until the deliveries in flight have ended. On a classic queue,
// [SourceConfig.HoldTime] limits that wait.
//
// When it starts consuming, the source verifies its configuration with the
// inspection described below. If the inspection fails, it logs a warning and
// trusts the configuration. It then counts the active consumers of a quorum queue
// every 10 s, and semel check reports more than one. The count of a classic queue
// includes the standbys, so only semel doctor can check that queue.
//
// Ordering has these limits:
//
//   - Messages of a higher priority overtake others on a classic queue with
//     x-max-priority, and on each quorum queue from RabbitMQ 4.0. The source warns
//     once if priorities differ.
//   - A quorum queue keeps returned messages in a separate list and appends
//     each new return. To keep the order, all consumers must have the same
//     Prefetch. No other client may fetch messages, including "Get messages" in
//     the management UI. The source logs an error when it detects reordering.
//   - From RabbitMQ 4.3, a quorum queue's delayed-retry-type must be unset or
//     disabled. Otherwise later messages overtake returned ones. The source does
//     not check this setting; semel doctor does.
//   - If more than 32 acknowledgements are pending inside the broker when the
//     channel closes, a quorum queue can lose them (rabbitmq-server#10327).
//     Those messages are redelivered in their original order.
//   - The standby of a single active consumer looks like an idle consumer: both
//     report Consuming. The standby of an exclusive consumer reports Waiting.
//
// # The only reader of an ordinary queue
//
// A source that is the only reader of its queue keeps the order through pauses and graceful
// restarts, although KeepsOrder returns an error. A second reader ends that, also during a rolling
// deploy, and so can a lost connection. On a quorum queue, the source would rather change the order
// than let a message reach its delivery limit. There the order can also change in these cases:
//
//   - The broker is RabbitMQ 4.3 or later. It counts a closed channel against the limit, so the
//     source returns its messages with nacks.
//   - HoldTime is negative.
//   - A message arrives in an empty queue just as a pause or a shutdown begins.
//   - As a pause or a shutdown begins, the broker refuses to report the queue's length, or takes over
//     2 s to deliver the messages that are on their way.
//
// # Queues that drop messages
//
// The source inspects its queue at startup. Run refuses a temporary queue: one that is exclusive,
// auto-delete or not durable. If the broker is unavailable at the start, that refusal comes when it returns.
// If a queue is replaced by a temporary one while the source runs, it logs an error and consumes the queue.
//
// Without a dead letter exchange, a TTL, length limit or delivery limit discards messages. A queue
// with x-expires loses its messages too. The source warns of these.
//
// AMQP cannot query a queue's arguments. The source instead declares the queue
// with invalid arguments and reads the broker's errors. This adds two or more
// lines with "semel asks" to the broker's log. Each error closes a temporary
// channel, never the consumer's. The inspection has these limits:
//
//   - It needs the configure permission on the queue, and RabbitMQ 3.10 or
//     later for the delivery limit. A failed inspection is logged at Info.
//   - It sees declared arguments, not policies. It misses a limit from a
//     policy, and it still warns if a policy sets the dead letter exchange.
//   - It does not see a TTL that a producer sets on a message.
//
// # Fatal errors and retries
//
// Until the source has started consuming, Run returns an error if the broker
// refuses its configuration:
//
//   - wrong credentials, virtual host or permissions (403, 530)
//   - a missing queue or exchange (404)
//   - a conflicting declaration (406)
//   - an invalid or unsupported request (503, 540)
//   - a denied deprecated feature, such as a transient queue (541)
//
// For a wrong password the broker just closes the socket after 3 s. The source
// treats this as a refusal when it happens twice in a row. With several nodes,
// Run returns only after all of them have refused.
//
// All other errors are retried: network errors, timeouts, a broker shutdown, a
// connection or channel limit, and another exclusive consumer. So is a queue on
// a failed node. After the source has consumed once, refusals are retried too.
// Retries use backoff with jitter and continue until the context ends. The log
// and [Source.Stats] report them.
//
// # Concurrency
//
// All exported methods are safe for concurrent use. Each source and each
// publisher has its own connection. A broker that is low on memory blocks
// publishing connections, and acknowledgements must still pass.
//
// # Shutdown
//
// When its context ends, a source cancels its consumer, requeues undelivered
// messages, and waits for deliveries in flight. It then closes the channel and
// the connection, which flushes the acknowledgements, and returns nil. An
// ordered source waits first. Closing its channel then cancels the consumer and
// requeues the messages. Before RabbitMQ 4.3, a quorum queue also gets its
// messages back only when the channel closes.
package rabbitmq
