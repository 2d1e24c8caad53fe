// Package rabbitmq consumes messages from RabbitMQ and publishes messages to it, using AMQP 0.9.1.
//
// A [Source] passes the messages of a queue to a consumer, and a [Publisher] sends the events of an
// outbox relay to an exchange. In this example, in is an inbox.Inbox. You can also use the source
// in a semel.Consumer:
//
//	src := rabbitmq.NewSource(rabbitmq.SourceConfig{
//		URL:   os.Getenv("AMQP_URL"),
//		Queue: "payments",
//	})
//	err := in.Run(ctx, src)
//
// A broker restart, a firewall timeout or a deleted queue can close a channel or a connection, and
// the AMQP client library does not reopen it. This package therefore manages the connection for
// you. It reconnects, and declares your queues and exchanges again.
//
// Read docs/guides/rabbitmq.md first. The sections below are a reference for the details.
//
// # Guarantees
//
// The source acknowledges a delivery only after the consumer has committed its outcome to the
// database. It does so within milliseconds, on the channel on which the delivery arrived. It
// acknowledges several deliveries with one frame only if every earlier delivery has a committed
// outcome or has been returned to the queue. If the channel or the connection closes, the broker
// redelivers all unacknowledged messages.
//
// Publishing a message succeeds when the broker has confirmed the message and has not returned it.
// A message for an exchange that does not exist does not affect other messages. The broker would
// close the shared channel in that case, so the publisher first checks that the exchange exists.
//
// # Not guaranteed
//
//   - Messages can be out of order if several consumers compete for them, or after a redelivery,
//     unless you configure the queue as described under "Order".
//   - A message can be delivered more than once. Semel recognises the duplicates by their id.
//   - If another client sends the same header name several times, only the last value arrives,
//     because the client library stores headers in a map.
//
// # Several nodes
//
// The URL can list several nodes of one cluster, either as hosts or as complete URLs:
//
//	amqp://user:password@a:5672,b:5672,c:5672/vhost
//	amqps://user:password@a/vhost,amqps://user:password@b/vhost
//
// A source or publisher starts with the first node. After each failure it tries the next node, and
// it stays with a node for as long as that node works. The log shows which node is in use. With
// TLS, each node is verified against its own host name, unless your configuration sets a server
// name.
//
// The list must follow these rules, or the configuration is invalid:
//
//   - A host without a port uses the default port, and an IPv6 address must be in brackets.
//   - Complete URLs must all have the same virtual host. Either all of them or none of them must
//     have a user. Each URL has its own query.
//   - Commas separate the nodes. So if a single URL is rejected, percent-encode any commas in its
//     password or virtual host.
//
// A frozen node accepts connections, but never responds. An attempt to connect to such a node fails
// after ConnectTimeout. An existing connection moves to another node after 1.5 times the heartbeat
// interval, which is 15 seconds by default. A publisher that is waiting for a confirmation moves
// after RequestTimeout.
//
// Until the other nodes have declared the frozen node down, they may keep a consumer that was
// connected to it, together with that consumer's messages. This lasts for RabbitMQ's net_ticktime,
// which is about a minute by default.
//
// # Properties and headers
//
// A message's id, type, correlation id, content type and time come from the AMQP properties if
// those are set, and otherwise from the headers. There are no properties for the key and the
// version.
//
// The properties content_type, content_encoding, app_id and reply_to arrive as the headers
// content-type, content-encoding, app-id and reply-to. The publisher turns those headers back into
// properties. The priority, the expiration and the user id are dropped.
//
// The timestamp property must be in seconds. A timestamp outside the years 1971 to 2999 is ignored,
// such as 0 or a value in milliseconds.
//
// Nested tables and arrays in headers arrive as JSON. If you forward a message together with its
// semel-amqp-types header, the publisher restores their original types.
//
// # Two ids
//
// A message can have an id both in a property and in a header. Suppose that its message_id property
// is B, and its message-id header is A. Semel uses B as the id. However, the message could be a
// copy of an earlier message A. So if the consumer has not processed B yet, it also looks up A:
//
//   - If A has not been processed, or was processed with different content, the message is handled.
//   - If A was processed with the same content, the message becomes a dead letter with the reason
//     ambiguous_id. The same happens if the content cannot be compared, because the fingerprint
//     (the hash of the content) of either message is unknown.
//   - The message also becomes such a dead letter if A has no outcome yet, but the call ledger
//     contains a call for A. Check that call before you replay the message, because the replay
//     makes the call again with a new idempotency key. The consumer finds such a call only if the
//     call ledger is in the consumer's schema, and the consumer's role is allowed to read it.
//
// When the message is handled, the consumer also saves A as an alias of B. A process that
// identifies messages by their header can then recognise a redelivery. An alias takes up to two
// deduplication entries, which have the outcome superseded and the text "alias of B".
//
// The message whose own id is A may still arrive later:
//
//   - If its content differs from the content of B, it is handled, and its deduplication entry
//     replaces the alias.
//   - If it has the same content as B, or a fingerprint is unknown, it becomes a dead letter with
//     the reason ambiguous_id.
//   - If a third message has already been processed under the id A, the late message becomes a dead
//     letter with the reason mismatch. If the late message has the same content as B, a replay
//     skips it as a duplicate.
//
// The Store methods of an inbox follow the same rules. dedup.Claim always replaces an alias.
//
// # Large headers
//
// The broker adds headers such as x-death, even if the headers then exceed the frame size. The
// source delivers such a message completely, and logs a warning.
//
// The client library cannot read a table or an array that has more than 8,192 elements, or more
// than 32 levels of nesting. Such a message closes the connection, and the source logs an error.
// The source then reduces its prefetch count to 1, until it receives a message that is not a
// redelivery. Each further reconnection therefore returns only the unreadable message to the queue.
//
// When that message reaches the delivery limit of a quorum queue, the queue drops or dead-letters
// it, and delivers the other messages normally. On a classic queue, the unreadable message blocks
// the queue until an operator removes it.
//
// A source that keeps messages in order does not reduce its prefetch count, because that would
// reorder the returned messages. Each reconnection then counts towards the delivery limit of all
// prefetched messages.
//
// # Delivery limits and streams
//
// A quorum queue drops a message that has been returned to it too often. From RabbitMQ 4.0 on, the
// default limit is 20. Semel protects messages from this limit in two ways:
//
//   - When the consumer pauses, the source keeps its prefetched messages for up to
//     [SourceConfig.HoldTime] instead of returning them. This is called a hold.
//   - After a message has been returned ten times, Semel stores it in the inbox table and
//     acknowledges it. See [SourceConfig.StoreAfter].
//
// Storing a message is impossible while the database is unavailable. So also give such a queue a
// dead letter exchange, or remove its delivery limit.
//
// During a hold, other processes receive the remaining messages of the queue, unless the source is
// ordered. When the hold expires, the source closes its channel, which returns all its messages. A
// classic queue has no delivery limit, so the source returns its messages as soon as the pause
// begins.
//
// Semel stores a message that is close to the limit even while a dependency in inbox.Config.Gates
// is unavailable. Later messages with the same key are then stored too. With BestEffort ordering,
// the stored messages stay in order only within one running process. No message can be stored while
// the inbox is full. A message that was being handled during a crash must first be run on its own.
// Until that has happened, Semel stores neither that message nor the later messages with its key.
//
// The source does not support RabbitMQ streams, and returns [ErrStream] for one. To detect a
// stream, it needs RabbitMQ 3.10 or later and the read permission.
//
// # The consumer timeout
//
// If a message stays unacknowledged for longer than the broker's consumer timeout, RabbitMQ takes
// it back. See [SourceConfig.HoldAge]. From RabbitMQ 4.3 on, only quorum queues have that timeout.
// The source then logs "the broker cancelled the consumer", as it also does when the queue is
// deleted, and subscribes again.
//
// # Order
//
// If a queue has only one consumer at a time, its messages arrive in order, even after a pause, a
// shutdown, a lost connection or a crash. The other processes wait as standbys. There are two ways
// to configure this, and [Source.KeepsOrder] returns nil for both:
//
//   - Declare the queue with x-single-active-consumer, and set [SourceConfig.SingleActiveConsumer].
//     A standby takes over immediately.
//   - Use a classic queue, and set [SourceConfig.Exclusive]. A standby has to keep retrying, and
//     each retry adds a line to the broker's log.
//
// An ordered source never requeues a single message. To return a message, it stops delivering,
// waits for the deliveries in progress, and closes its channel. Closing the channel removes the
// consumer and requeues all its messages in one step. If the source cancelled the consumer first, a
// standby could overtake those messages, and a quorum queue would keep the messages in the order in
// which they were requeued. As a consequence, one returned message delays all other messages until
// the deliveries in progress have ended. On a classic queue, [SourceConfig.HoldTime] limits that
// wait.
//
// When the source begins to consume, it verifies its configuration by inspecting the queue (see
// "Queues that drop messages"). If the inspection fails, the source logs a warning, and assumes
// that the configuration is correct. For a quorum queue, it then counts the active consumers every
// 10 seconds, and "semel check" reports a problem if there is more than one. For a classic queue,
// that count includes the standbys, so only "semel doctor" can check such a queue.
//
// Ordering has these limits:
//
//   - Messages with a higher priority overtake other messages. This applies to a classic queue with
//     x-max-priority, and from RabbitMQ 4.0 on to every quorum queue. The source logs one warning
//     if it sees different priorities.
//   - A quorum queue keeps returned messages in a separate list, and appends each newly returned
//     message to that list. To keep the order, all consumers must have the same Prefetch, and no
//     other client may fetch messages. That includes "Get messages" in the management UI. The
//     source logs an error when it detects that messages were reordered.
//   - From RabbitMQ 4.3 on, the delayed-retry-type of a quorum queue must be unset or disabled.
//     Otherwise later messages overtake returned ones. The source does not check this setting, but
//     "semel doctor" does.
//   - If more than 32 acknowledgements are pending inside the broker when the channel closes, a
//     quorum queue can lose them (rabbitmq-server#10327). Those messages are redelivered in their
//     original order.
//   - With a single active consumer, you cannot tell a standby from an idle consumer, because both
//     report the state Consuming. The standby of an exclusive consumer reports Waiting.
//
// # The only reader of an ordinary queue
//
// If a source happens to be the only reader of an ordinary queue, the messages stay in order across
// pauses and graceful restarts, although KeepsOrder returns an error. The order can change as soon
// as there is a second reader, even briefly during a rolling deploy. It can also change after a
// lost connection.
//
// On a quorum queue, the source prefers changing the order to letting a message reach its delivery
// limit. So on a quorum queue, the order can also change in these cases:
//
//   - The broker is RabbitMQ 4.3 or later. These versions count a closed channel towards the
//     delivery limit, so the source returns its messages with nacks instead.
//   - HoldTime is negative.
//   - A message arrives in an empty queue at the moment when a pause or a shutdown begins.
//   - When a pause or a shutdown begins, the broker refuses to report the queue's length, or takes
//     more than 2 seconds to deliver the messages that are already on their way.
//
// # Queues that drop messages
//
// The source inspects its queue at startup. Run returns an error for a temporary queue, which is
// one that is exclusive, auto-delete or not durable. If the broker is unavailable at startup, Run
// returns that error once the broker is available again. If the queue is replaced by a temporary
// queue while the source is running, the source logs an error, but consumes the new queue.
//
// The source also logs a warning if the queue can discard messages. That is the case if the queue
// has x-expires, or if it has a TTL, a length limit or a delivery limit without a dead letter
// exchange.
//
// AMQP has no request that returns a queue's arguments. So the source declares the queue with
// invalid arguments on purpose, and reads the real arguments from the broker's error messages. This
// adds two or more lines that contain "semel asks" to the broker's log. Each error closes a
// temporary channel, and never the consumer's channel. The inspection has these limits:
//
//   - It needs the configure permission on the queue. To read the delivery limit, it also needs
//     RabbitMQ 3.10 or later. A failed inspection is logged at the level Info.
//   - It sees the declared arguments, but not policies. So it misses a limit that a policy sets,
//     and it still warns if the dead letter exchange comes from a policy.
//   - It does not see a TTL that a producer sets on a message.
//
// # Fatal errors and retries
//
// If the broker rejects the configuration before the source has begun to consume, Run returns an
// error. This applies to the following rejections:
//
//   - The credentials, the virtual host or the permissions are wrong (403, 530).
//   - A queue or an exchange does not exist (404).
//   - A declaration conflicts with an existing one (406).
//   - A request is invalid or not supported (503, 540).
//   - A deprecated feature is not allowed, such as a transient queue (541).
//
// If the password is wrong, the broker simply closes the socket after 3 seconds. The source treats
// that as a rejection when it happens twice in a row. With several nodes, Run returns an error only
// after all nodes have rejected the configuration.
//
// The source retries after all other errors. These include network errors, timeouts, a broker
// shutdown, a limit on connections or channels, another exclusive consumer, and a queue whose node
// has failed. Once the source has consumed successfully, it also retries after the rejections
// above. Retries use backoff with jitter, and continue until the context is cancelled. They are
// reported in the log and in [Source.Stats].
//
// # Concurrency
//
// All exported methods are safe for concurrent use. Each source and each publisher has its own
// connection. The reason is that a broker that is low on memory blocks connections that publish,
// and acknowledgements must still get through.
//
// # Shutdown
//
// When its context is cancelled, a source cancels its consumer, requeues the messages that it has
// not delivered yet, and waits for the deliveries in progress. It then closes the channel and the
// connection, which flushes the acknowledgements, and Run returns nil.
//
// An ordered source waits for the deliveries first. Closing its channel then cancels the consumer
// and requeues the messages. Before RabbitMQ 4.3, the messages of a quorum queue are also returned
// only when the channel closes, even if the source is not ordered.
package rabbitmq
