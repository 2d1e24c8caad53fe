// Package dlq reads dead letters: messages that could not be handled and need
// an operator's decision. A dead letter holds the original message and the reason.
//
//	var store dlq.Store
//	letters, err := store.List(ctx, pool, dlq.Filter{Consumer: "shipping", State: dlq.Open})
//	...
//	letter, err := store.Load(ctx, pool, letters[0].ID) // with its payload
//
// Package inbox writes the dead letters, and package inbox/repair replays or discards them.
//
// A dead letter's owner is the person responsible for it. It is only a label, which
// inbox.Config.DeadLetterOwner or "semel dlq assign" sets.
//
// # Stored data
//
// Payload, key and header values are kept byte for byte, including repeated
// headers and headers without a value. A tombstone, a message without a payload, stays
// distinct from an empty body. Names and ids are stored as readable text, with NUL and
// invalid UTF-8 escaped. [Letter.Altered] reports the escaping, and [Store.Load] reverses it.
// Times keep microseconds. Error texts are truncated to 8 KiB.
//
// If the database refuses a dead letter's content, package inbox stores the dead letter without
// headers, and with at most 1 MB of its payload. Its first error says so. Take the
// complete message from the broker, if it is still there.
//
// A consumer's codec encodes the payload and no other field. [Store.WithCodec] decodes it.
//
// # One row for one message
//
// A consumer has one dead letter per message. If the message fails again, the
// same row is reopened. A different payload under the same id, a [Mismatch],
// gets its own row.
//
// After the replay or the discard of a mismatch, later deliveries of both payloads are duplicates.
//
// A message with neither an id nor a position in its broker is hard to recognise, because a producer may
// send the same payload twice on purpose. Such a message counts as a duplicate of an open dead letter only if
// its source marks it as redelivered, and if both have the same type, key, routing key, correlation id,
// headers and payload. SQS's MessageId, JetStream's sequence number, or Kafka's partition and offset, must
// match too. Otherwise the message gets its own row. The comparison of the headers ignores their order,
// RabbitMQ's delivery counters, and the headers that Semel has added for one delivery only.
//
// RabbitMQ gives a message neither an id nor an offset, so after a crash one dead letter can stand for two
// equal messages. If your own loop repeats a message without an id after an error, it can get a
// second dead letter, because the failed call may have written the first.
//
// # Groups
//
// "semel dlq groups" sorts the open dead letters by their probable cause. Groups, lists and counts are
// exact, and stay fast with millions of dead letters.
//
// A cause is the same consumer, reason, type and pattern of the error. For example, "order 17: status
// 503" and "order 18: status 503" are one group, and "order 19: status 404" is another.
//
// Different bugs can panic with the same text, so a panic's group also depends on
// the function that panicked, though not on the line. A panic in the standard library
// counts for its caller, and one in another library for that library's function.
//
// # Retention
//
// A dead letter stays until it is purged. "semel dlq purge" removes the payload and
// header values of old resolved or discarded dead letters, and later deletes them.
// By default it leaves open dead letters unchanged. The removed bytes stay on disk until the next vacuum.
package dlq
