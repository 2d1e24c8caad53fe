// Package outbox writes events in the same transaction as the change that they describe, and
// publishes them after the commit.
//
// A service cannot update its database and publish to a broker in one atomic step. For example, if
// it commits an order and then crashes, the event about that order is never published. [Write]
// solves this problem by storing the event in a table, called the outbox, so that the event is
// committed or rolled back together with the order. A [Relay] then reads the outbox, and publishes
// each event at least once, always with the same id.
//
// The entity that an event describes, such as order 42, is called its aggregate. The events of one
// aggregate are published in the order in which they were written. That order comes from a sequence
// number, which each event receives when it is inserted. Two transactions must therefore not write
// events for the same aggregate at the same time. To prevent that, update the aggregate's row or
// check its version before you write the event. If your transaction only inserts rows, call [Lock]
// instead.
//
// Payloads are stored unchanged, unless you give the [Writer] a codec with [Writer.WithCodec], for
// example to encrypt them. In that case, the relay needs the same codec in [RelayConfig.Codec].
// Programs that read the table directly, such as Debezium, see the encoded payloads.
//
// # Other languages
//
// Programs in other languages can write events with the following SQL functions.
// docs/guides/outbox.md has an example.
//
//   - outbox_write(aggregate_type, aggregate_id, event_type, payload, headers, id, version) writes
//     an event and returns its id. The last three parameters are optional.
//   - outbox_write_bytes does the same, but takes a bytea payload, which is stored byte for byte.
//   - outbox_lock(aggregate_type, aggregate_id) takes the same lock as [Lock]. Call it before you
//     read the aggregate.
//   - outbox_new_id() returns a version 7 UUID.
//
// The payload of outbox_write has the type jsonb, which does not preserve white space or the order
// of keys. A NULL payload is a tombstone. With JDBC, cast the JSON with ?::jsonb.
//
// The headers are a JSON object whose values are text or null. The headers content-type,
// correlation-id, causation-id, source and occurred-at (in RFC 3339 format) set the corresponding
// fields of the event. The content type defaults to application/json.
//
// The SQL functions do not wake up a relay, and do not apply a codec. They run with the privileges
// of the caller. For example, "semel migrate grants -writer legacy" prints the privileges that a
// role named legacy needs to call them. A role that has only those privileges cannot read or change
// events.
//
// Unlike [Write], the SQL functions lock the aggregate of each event that they write. By default,
// PostgreSQL has room for 6,400 locks in total (max_locks_per_transaction times the number of
// connections), so split a large import into several transactions.
//
// If you use an id twice, the function fails with a violation of the primary key. It fails with
// SQLSTATE 22023 if you pass any of the following:
//
//   - An empty type or id.
//   - A name that is longer than 255 bytes.
//   - More than 16 MB of payload and headers.
//   - Nested headers.
//   - One of the headers message-id, message-type, message-key and message-version.
//
// # When not to use an outbox
//
//   - If you need the other service's response immediately, send it a request with a timeout.
//   - If it is acceptable to lose an event, simply publish it after the commit.
//   - If you need an event store, use your own tables, because published events are purged from the
//     outbox.
//   - If the only consumer uses the same database, pass the work to it with package jobs or
//     inbox.Timers.
//   - If you want to replicate whole tables, use change data capture.
//   - If the change is made in another database, the event cannot be written atomically with it.
//     The outbox must be in the same database as the change.
package outbox
