// Package dlq reads dead letters. A dead letter is a message that could not be handled, and that
// Semel keeps until an operator decides what to do with it. It contains the original message and
// the reason for the failure.
//
// This example lists the open dead letters of one consumer, and loads the first:
//
//	var store dlq.Store
//	letters, err := store.List(ctx, pool, dlq.Filter{Consumer: "shipping", State: dlq.Open})
//	...
//	letter, err := store.Load(ctx, pool, letters[0].ID) // with its payload
//
// Package inbox writes the dead letters, and package inbox/repair replays or discards them.
//
// A dead letter can have an owner, who is the person responsible for it. The owner is only a label,
// which you set with inbox.Config.DeadLetterOwner or "semel dlq assign".
//
// # Stored data
//
// The payload, the key and the header values are stored byte for byte, including repeated headers
// and headers without a value. A tombstone, which is a message without a payload, remains distinct
// from a message with an empty payload.
//
// Names and ids are stored as readable text, in which NUL bytes and invalid UTF-8 are escaped.
// [Letter.Altered] reports whether anything was escaped, and [Store.Load] restores the original.
// Times are stored with microsecond precision. Error texts are truncated to 8 KiB.
//
// If the database rejects the content of a dead letter, Semel stores the dead letter without its
// headers, and with at most 1 MB of its payload. The dead letter's first error mentions this. In
// that case, fetch the complete message from the broker, if it is still there.
//
// If the consumer has a codec, for example for encryption, the codec encodes only the payload. To
// decode the payload, use [Store.WithCodec].
//
// # One row for one message
//
// A consumer has at most one dead letter for each message. If the message fails again, the same
// dead letter is reopened. A message that has the same id but a different payload is a [Mismatch],
// and becomes a separate dead letter. After a mismatch has been replayed or discarded, later
// deliveries of both payloads are skipped as duplicates.
//
// A message that has neither an id nor a position in its broker is hard to recognise, because a
// producer may send the same payload twice on purpose. Such a message becomes a separate dead
// letter, unless it matches an open dead letter in all of these ways:
//
//   - Its source has marked it as redelivered.
//   - It has the same type, key, routing key, correlation id, headers and payload. The comparison
//     of the headers ignores their order, RabbitMQ's delivery counters, and the headers that Semel
//     adds for a single delivery.
//   - It has the same MessageId on SQS, the same sequence number on JetStream, or the same
//     partition and offset on Kafka.
//
// RabbitMQ does not assign an id or an offset to a message, so after a crash, one dead letter can
// represent two identical messages. The opposite can happen if your own loop passes a message
// without an id to Semel again after an error. The failed call may already have written a dead
// letter, and the second call then writes another.
//
// # Groups
//
// The command "semel dlq groups" sorts the open dead letters into error groups, which the commands
// also call causes. The dead letters in one error group have the same consumer, reason, message
// type and error pattern. For example, the errors "order 17: status 503" and "order 18: status 503"
// belong to one group, and "order 19: status 404" belongs to another. Groups, lists and counts are
// exact, and remain fast with millions of dead letters.
//
// Different bugs can panic with the same text, so the group of a panic also depends on the function
// that panicked, though not on the line. A panic in the standard library is attributed to the
// function that called it. A panic in any other library is attributed to that library's function.
//
// # Retention
//
// A dead letter is kept until it is purged. For old dead letters that have been resolved or
// discarded, "semel dlq purge" first removes the payload and the header values, and later deletes
// the whole dead letter. By default, it does not change open dead letters. The removed data remains
// on disk until PostgreSQL's next vacuum.
package dlq
