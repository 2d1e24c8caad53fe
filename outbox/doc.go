// Package outbox writes events in the same transaction as the change that they
// describe, and publishes them afterwards.
//
// A service cannot update its database and notify a broker atomically: the
// second step may never happen. So [Write] stores the event as a row, which
// commits or rolls back with the change. A [Relay] reads the rows and publishes
// each at least once, always under the same id. Events of one aggregate are
// published in the order written.
//
// A sequence number, assigned on insert, defines that order. Writers of one
// aggregate must therefore exclude each other before they write. They can
// update its row, check a version, or call [Lock] if they only insert.
//
// Payloads are stored unchanged unless the [Writer] has a codec
// ([Writer.WithCodec]). Then the relay needs it too ([RelayConfig.Codec]), and
// direct readers of the table, such as Debezium, see encoded payloads.
//
// # Other languages
//
// Writers in other languages call these SQL functions, as docs/guides/outbox.md shows:
//
//   - outbox_write(aggregate_type, aggregate_id, event_type, payload, headers, id, version) writes
//     an event and returns its id. The last three parameters are optional.
//   - outbox_write_bytes is the same with a bytea payload, which is kept byte for byte.
//   - outbox_lock(aggregate_type, aggregate_id) takes the lock of [Lock]. Call it before you read
//     the aggregate.
//   - outbox_new_id() returns a UUID of version 7.
//
// The payload of outbox_write is jsonb, which loses white space and the order of keys. NULL is a
// tombstone. With JDBC, cast JSON as ?::jsonb. The headers map names to text or null. These names
// set the event's fields: content-type, correlation-id, causation-id, source and occurred-at (RFC
// 3339). The content type defaults to application/json.
//
// The functions wake no relay and apply no codec. They run with the caller's privileges. "semel
// migrate grants -writer legacy" prints the privileges that a role named legacy needs for them.
// With only those, the role cannot read or change events.
//
// Unlike [Write], the SQL functions lock the aggregate of each event that they write. By default
// PostgreSQL has room for 6,400 locks in total (max_locks_per_transaction times connections), so
// commit a large import in parts.
//
// A repeated id violates the primary key. These arguments are refused with SQLSTATE 22023:
//
//   - an empty type or id
//   - a name above 255 bytes, or more than 16 MB of payload and headers
//   - nested headers
//   - the headers message-id, message-type, message-key and message-version
//
// # When not to use an outbox
//
//   - If you need the response now, make a call with a timeout.
//   - If losing an event is acceptable, publish after the commit.
//   - If you need an event store, use your own tables, because the outbox is purged.
//   - If the only consumer shares the database, give it the job with inbox.Timers.
//   - To replicate whole tables, use change data capture.
//   - If the change is in another database, there is no atomic way. The outbox must be in the
//     database of the change.
package outbox
