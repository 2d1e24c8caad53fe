// Package inbox runs an idempotent consumer: it handles messages that may arrive
// more than once, so that each takes effect once in PostgreSQL.
//
// A consumer is a stable name and a handler, which writes through the transaction that it
// gets. Most programs list their consumers in a [github.com/semel-go/semel.Service], and
// need only [Config] from this package. To run a consumer yourself, create the tables with
// "semel migrate up", and give it a source, such as that of package transports/kafka:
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
// There are three other ways to give the consumer a message:
//
//   - [Inbox.Process] handles one message from your own loop.
//   - [Inbox.Store] only stores it in the inbox, a table, for a sender that needs a quick response.
//   - [Timers] sets it for a later time, in your transaction. Until it is due, you can
//     cancel or move it.
//
// Without Run, some process must call [Inbox.Work], which handles stored messages, their
// retries and timers. [New] lists the other duties of a program without a Service.
//
// # Guarantees
//
// The handler's writes and the message's record commit in one transaction. No message
// is acknowledged before its outcome is committed. A message that cannot succeed
// becomes a dead letter with its reason. So does a message that crashes its process
// three times. An outage of the database, or of a dependency behind a breaker, does
// not count as an attempt. Messages of one key are handled one at a time, and in the order received;
// with [Strict], also after a failure.
//
// # Not guaranteed
//
// A handler may run again after a rollback or a crash. A duplicate is recognised only
// within [Config.Retention]; for older messages see [Config.TooOld]. With [BestEffort],
// order holds within one process, and later messages pass a stored or dead one.
//
// # Retries and dead letters
//
// A failed message is retried in memory a few times, after delays with full jitter
// that block only its key. Then it is stored in the inbox and acknowledged.
// [Inbox.Run] or [Inbox.Work] makes the further attempts of [Config.Retry]. After the
// last one it becomes a dead letter, which "semel dlq replay" or package inbox/repair can replay.
// Serialization failures and deadlocks are repeated without counting as an attempt. After
// a COMMIT without a response the message runs again, and its claim finds the result.
//
// # Stored messages
//
// One process at a time holds a lease on a stored message. The row stays until the
// outcome commits, so it survives a crash. With [Strict] and [ViaInbox], only the first
// message of a key is taken. A dead one is parked: it keeps its place and blocks its key
// until an operator replays or discards it.
//
// # Dependencies
//
// Make outbound calls through a [breaker.Breaker]. While it is open or rejects calls,
// the affected messages wait, which does not count as an attempt. They take turns to test the
// dependency. When the breaker opens, the attempts that failed on it since it last
// closed are refunded. If it is in [Config.Gates], all intake pauses. Otherwise
// [Config.Held] says where the messages wait.
//
// Each process has its own breakers. Only the process that stored a message can refund
// its attempts.
//
// docs/reference/consumers.md has the rare cases, and docs/operating/failover.md describes
// failovers and restores of the database.
//
// # Concurrency and shutdown
//
// An [Inbox] is safe for concurrent use. At most [Config.Workers] handlers run at once,
// over all callers and sources. [Inbox.Run] describes the shutdown.
//
// # Routed dead letters
//
// With a [Config.DeadLetterRoute] of "orders.dead", a dead letter's transaction writes an
// outbox event of that aggregate type. A publisher that routes by [outbox.AggregateType]
// sends it to the topic or exchange of that name.
//
// The event is the original message plus the headers of [dlq.Letter.WriteHeaders], with
// these differences:
//
//   - It has its own id, so a message that is dead-lettered twice gives two events.
//     [dlq.HeaderOriginalID] has the message's id, which also replaces a missing
//     correlation id.
//   - Its aggregate and broker key is the message's key. A key that is not text of at
//     most 255 bytes is hashed, and the id replaces a missing key.
//     [dlq.HeaderOriginalKey] then has the original.
//   - An unusable type becomes dead-letter; see [dlq.HeaderOriginalType].
//   - It omits a payload near or above [outbox.MaxPayload], headers with unusable names, and
//     invalid or oversized trace context. It also omits the largest headers beyond
//     112 KiB in total, and content that the database rejects. [dlq.HeaderAltered]
//     lists the omissions; the dead letter keeps that content.
//
// A message with [dlq.HeaderReason] is such an event already. If it is dead-lettered, it gives
// no further event, so a wrong route cannot cause a loop.
//
// A failed replay gives a new event, with its reason, the total attempts and the dead
// letter's first failure time. If its COMMIT got no response, it may give two. A duplicate that
// is only counted gives none. Events of one key are published in commit order, across
// processes too.
package inbox
