// Package inbox runs an idempotent consumer. Messages may arrive more than once, but each message
// changes your PostgreSQL database only once.
//
// A consumer consists of a stable name and a handler, which is your function that processes one
// message in a transaction. The package is named after the inbox, a table in which messages wait
// when they are not handled immediately.
//
// Most programs list their consumers in a [github.com/semel-go/semel.Service], and need only
// [Config] from this package. To run a consumer without a Service, first create Semel's tables with
// "semel migrate up". Then create an [Inbox], and run it with a source of messages, such as the
// source in package transports/kafka:
//
//	type Order struct {
//		ID int64 `json:"id"`
//	}
//
//	h := handler.JSON(func(ctx context.Context, tx pgx.Tx, order Order, msg *handler.Message) error {
//		tag, err := tx.Exec(ctx, `UPDATE orders SET status = 'PAID' WHERE id = $1`, order.ID)
//		if err == nil && tag.RowsAffected() == 0 {
//			return fmt.Errorf("there is no order %d", order.ID) // Semel retries the message
//		}
//		return err
//	})
//	in, err := inbox.New(pool, "shipping", h, inbox.Config{Ordering: inbox.Strict})
//	if err != nil {
//		return err
//	}
//	return in.Run(ctx, source) // blocks until ctx ends
//
// Besides a source, there are three other ways to pass a message to a consumer:
//
//   - [Inbox.Process] handles one message that your own loop has received.
//   - [Inbox.Store] stores a message in the inbox, to be handled later. Use it when the sender
//     needs a quick response.
//   - [Timers] schedules a message for a later time, as part of your transaction. Until the timer
//     is due, you can cancel it or change its time.
//
// If you do not call Run, at least one process must call [Inbox.Work], which handles stored
// messages, their retries, and timers. [New] lists what else a program without a Service must do.
//
// # Guarantees
//
//   - The handler's changes and the message's id are committed in one transaction.
//   - A message is acknowledged only after its outcome has been committed.
//   - A message that cannot be handled becomes a dead letter, which Semel keeps for an operator
//     together with the reason. A message that crashes its process three times also becomes a dead
//     letter.
//   - A failure does not count as an attempt if it is caused by an outage of the database, or of a
//     dependency that has a circuit breaker.
//   - Messages with the same key are handled one at a time, in the order in which they were
//     received. With [Strict] ordering, they stay in order even after a failure.
//
// # Not guaranteed
//
//   - The handler may run more than once for a message, for example after a rollback or a crash.
//   - A duplicate is recognised only during [Config.Retention]. [Config.TooOld] determines what
//     happens to older messages.
//   - With [BestEffort] ordering, messages are in order only within one process. Later messages
//     also overtake a message that has been stored in the inbox or has become a dead letter.
//
// # Retries and dead letters
//
// When the handler fails, Semel first retries the message a few times in memory. The delays between
// these attempts are random (full jitter), and hold up only the messages with the same key.
//
// If the message still fails, Semel stores it in the inbox and acknowledges it, so that the broker
// can continue. [Inbox.Run] or [Inbox.Work] then makes the remaining attempts that [Config.Retry]
// allows. If the last attempt fails, the message becomes a dead letter. You can replay it with
// "semel dlq replay" or with package inbox/repair.
//
// After a serialization failure or a deadlock, Semel repeats the transaction, which does not count
// as an attempt. If the response to a COMMIT is lost, Semel tries the message again. If the commit
// did succeed, Semel then finds the message's id, and does not repeat the changes.
//
// # Stored messages
//
// A process reserves a stored message with a lease, so only one process works on it at a time. The
// message stays in the inbox until its outcome is committed, and therefore survives a crash.
//
// With [Strict] and [ViaInbox] ordering, a process takes only the first stored message of each key.
// If that message becomes a dead letter, it is parked. This means that it keeps its place in the
// inbox, and blocks the later messages of its key until an operator replays or discards it.
//
// # Dependencies
//
// When a service that your handler depends on is down, every message fails, although nothing is
// wrong with the messages. To let Semel detect such an outage, send your requests to that service
// through a [breaker.Breaker].
//
// While the breaker is open or rejects requests, the affected messages wait, which does not count
// as an attempt. One waiting message at a time is let through to test whether the service has
// recovered. When the breaker opens, Semel also refunds the attempts that have failed on that
// service since the breaker last closed, so that those attempts no longer count.
//
// If you list the breaker in [Config.Gates], the whole consumer stops receiving messages while the
// breaker is open. Otherwise the other messages continue, and [Config.Held] determines where the
// affected messages wait.
//
// Each process has its own breakers. The attempts of a stored message can be refunded only by the
// process that stored it.
//
// For the rare cases, see docs/reference/consumers.md. For failovers and restores of the database,
// see docs/operating/failover.md.
//
// # Concurrency and shutdown
//
// An [Inbox] is safe for concurrent use. It runs at most [Config.Workers] handlers at the same
// time, however many callers and sources it has. [Inbox.Run] describes what happens during a
// shutdown.
//
// # Routed dead letters
//
// Semel can also publish each dead letter to your broker. Suppose that you set
// [Config.DeadLetterRoute] to "orders.dead". The transaction that saves a dead letter then also
// writes an outbox event with the aggregate type "orders.dead". A publisher that routes by
// [outbox.AggregateType] sends the event to the topic or exchange of that name.
//
// The event consists of the original message and the headers that [dlq.Letter.WriteHeaders] adds.
// It differs from the original message in these ways:
//
//   - The event has its own id, so a message that becomes a dead letter twice produces two events.
//     The message's id is in the header [dlq.HeaderOriginalID]. If the message has no correlation
//     id, its id also becomes the event's correlation id.
//   - The message's key becomes the event's aggregate id and its key in the broker. If the key is
//     not text, or is longer than 255 bytes, Semel uses a hash of it. If the message has no key,
//     Semel uses the id instead. When the key was replaced, [dlq.HeaderOriginalKey] contains the
//     original.
//   - If the message's type is not valid for an event, the event has the type "dead-letter". See
//     [dlq.HeaderOriginalType].
//   - The event omits content that it cannot carry: a payload whose size is near or above
//     [outbox.MaxPayload], headers with invalid names, trace context that is invalid or too large,
//     and anything that the database rejects. If the headers exceed 112 KiB in total, the largest
//     ones are omitted too. [dlq.HeaderAltered] lists what was omitted, and the dead letter itself
//     still contains that content.
//
// A message that has the header [dlq.HeaderReason] is already a routed dead letter. If such a
// message becomes a dead letter again, Semel writes no further event, so a wrong route cannot cause
// a loop.
//
// A replay that fails produces a new event, which has the new reason, the total number of attempts,
// and the time of the dead letter's first failure. If the response to that COMMIT is lost, the
// replay may produce two events. A duplicate that Semel only counts produces no event. The events
// of one key are published in the order of their commits, even if different processes wrote them.
package inbox
