// Package inbox is Semel's engine: it handles messages that may come twice so
// that each takes effect once.
//
//	in, err := inbox.New(pool, "shipping", h, inbox.Config{})
//	...
//	err = in.Run(ctx, source)              // a whole source
//	outcome, err := in.Process(ctx, msg)   // or one message, from your own loop
//	outcome, err := in.Store(ctx, msg)     // or accept it and handle it later:
//	err = in.Work(ctx)                     // here, or in any other process
//
// # Guarantees
//
// The handler's writes and the message's record commit in one transaction. No message
// is acknowledged before its outcome is committed. A message that cannot succeed
// becomes a dead letter with its reason. So does a message that crashes its process
// three times. An outage of the database, or of a dependency behind a breaker, spends
// no attempt. Messages of one key are handled in the order received; with [Strict],
// also after a failure.
//
// # Not guaranteed
//
// A handler may run again after a rollback or a crash. A duplicate is recognised only
// within [Config.Retention]; for older messages see [Config.TooOld]. With [PerKey],
// order holds within one process, and later messages pass a stored or dead one.
//
// # Timers
//
// [Timers] sets a message for a later time, in the caller's transaction. Until it is due,
// it can be cancelled or moved.
//
// # Attempts
//
// A failed message is retried in memory a few times, after delays with full jitter
// that block only its key. Then it is stored in the inbox and acknowledged.
// [Inbox.Run] or [Inbox.Work] makes the further attempts of [Config.Retry]. After the
// last one it becomes a dead letter, which [Inbox.Replay] or [Store.Replay] can replay.
// Serialization failures and deadlocks are repeated without spending an attempt. After
// a COMMIT without an answer the message runs again, and its claim finds the result.
//
// # Dependencies
//
// Make outbound calls through a [breaker.Breaker]. While it is open or rejects calls,
// the affected messages wait and spend no attempt. They take turns to test the
// dependency. When the breaker opens, the attempts that failed on it since it last
// closed are refunded. If it is in [Config.Gates], all intake pauses. Otherwise
// [Config.Held] says where the messages wait.
//
// A message that fails while others succeed spends its attempts. But suppose that a provider
// answers one message with 500 every time. In light traffic, those failures alone can open the
// breaker, and the message then uses no attempts.
//
// The consumer notices this when other calls succeed and close the breaker, but the message fails
// again. After the second such recovery, its attempts count, so it ends as a dead letter. A restart
// forgets these recoveries. If no other call succeeds, the consumer cannot tell the message from an
// outage. The message then waits, and is tried periodically.
//
// Each process has its own breakers. Only the process that stored a message can refund
// its attempts.
//
// # The inbox
//
// One worker at a time holds a lease on a stored message. The row stays until the
// outcome commits, so it survives a crash. With [Strict] and [ViaInbox], only the first
// message of a key is taken. A dead one is parked: it keeps its place and blocks its key
// until an operator replays or discards it.
//
// # Publishing dead letters
//
// With [Config.DeadLetterRoute], each dead letter commits together with an outbox event.
// The event is the original message plus the headers of [dlq.Letter.WriteHeaders], with
// these differences:
//
//   - It has its own id, so a message that dies twice gives two events.
//     [dlq.HeaderOriginalID] has the message's id, which also replaces a missing
//     correlation id.
//   - Its aggregate and broker key is the message's key. A key that is not text of at
//     most 255 bytes is hashed, and the id replaces a missing key.
//     [dlq.HeaderOriginalKey] then has the original.
//   - An unusable type becomes dead-letter; see [dlq.HeaderOriginalType].
//   - It omits a payload above [outbox.MaxPayload], headers with unusable names, and
//     invalid or oversized trace context. It also omits the largest headers beyond
//     112 KiB in total, and content that the database rejects. [dlq.HeaderAltered]
//     lists the omissions; the dead letter keeps that content.
//
// A message with [dlq.HeaderReason] is such an event already. If it dies, it becomes a
// dead letter but no further event, so a wrong route cannot cause a loop.
//
// A failed replay gives a new event, with its reason, the total attempts and the
// letter's first failure time. If its COMMIT got no answer, it may give two. A copy that
// is only counted gives none. Events of one key are published in commit order, across
// processes too.
//
// # Payloads at rest
//
// [Config.Codec] encodes payloads in the inbox, in dead letters and in their events.
// Handlers, Prepare and [Config.OnDeadLetter] see the plain payload. Ids, keys, headers
// and error texts are not encoded. Neither is the fingerprint, which by default is a
// hash of the plain payload.
//
// If encoding fails, the message stays unacknowledged and spends no attempt. If
// decoding fails, a stored message is postponed with the error in its row. A dead letter
// must be replayed by a process that has its key.
//
// # Failovers
//
// When a consumer, a relay or the ledger has held a connection for a second, it tests the
// server. A test opens up to three more connections, at most every 3 s. If the server is
// silent and another one is the primary, Semel closes its connections to the silent one.
// Their messages run again, and use no attempt. A read-only server counts as unavailable.
//
// With the connection string of docs/operating/failover.md, work resumes within 15 s of
// a promotion. These cases take longer:
//
//   - If the silent host comes first in the string, each new connection waits 2 s.
//   - If a ping or one of your statements times out, pgx blocks that place in the pool for 15 s.
//     If all places are blocked, work resumes up to 20 s after the last answer, or 15 s after those timeouts.
//   - Stored messages wait up to [Config.Lease] if the answer to their lease was lost, or if their
//     consumer shut down during the outage. A call waits for its own lease.
//   - A pooler must itself notice the silent server. After a failed login, PgBouncer waits for
//     server_login_retry, 15 s by default, so lower that setting.
//
// At its start, a consumer refuses a sequence that is behind its table, as after a logical
// replication. In a table without a suitable index, it and the doctor compare at most 200,000 rows.
// Without the privileges of "semel migrate grants", it checks only the sequence of the inbox.
//
// # Lost commits
//
// Package transports/kafka describes how its source notices lost commits. While they pause it,
// other sources and the surviving stored messages keep running, and the consumer purges no records.
//
// For other sources, a process remembers some messages whose records it has committed. When the
// server, the database or the table changes, it checks that those records still exist. It looks
// every second, even while it is paused, and once more at shutdown. This has limits:
//
//   - Replacing the rows with DELETE and INSERT is not noticed, because the table stays the same.
//   - StoreTx, dedup.Claim, duplicates, mismatches and commits in doubt leave no such proof.
//     Neither does a consumer whose earlier records are all purged.
//   - A process that calls neither Run nor Work notices a loss only with its next message,
//     or in [Inbox.FlushActivity].
//
// # Concurrency and shutdown
//
// An [Inbox] is safe for concurrent use. At most [Config.Workers] handlers run at once,
// over all callers and sources. [Inbox.Run] describes the shutdown.
package inbox
